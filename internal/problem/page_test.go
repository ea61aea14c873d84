package problem

import (
	"fmt"
	"strings"
)

// referencePage returns the reference of all problem codes for docs/problems.md, with one section per code.
func referencePage() string {
	sections := make([]string, len(kinds))
	for i, k := range kinds {
		class, advice := strings.Join(append([]string{string(k.Severity)}, k.effect.labels()...), ", "), k.fullAdvice()
		if k.Steps != "" {
			advice += " [Details](" + k.Steps + ")"
		}
		sections[i] = fmt.Sprintf("## `%s`\n\n%s *(%s)*\n\n%s\n", k.Code, k.Meaning, class, advice) + causeTable(k.Code)
	}
	return strings.Join(sections, "\n")
}

// labels returns the words for an effect in docs/problems.md.
func (e effect) labels() (list []string) {
	if e != noEffect {
		list = append(list, "unhealthy")
	}
	if e&onClients != 0 {
		list = append(list, "clients")
	}
	if e&onCluster != 0 {
		list = append(list, "cluster")
	}
	return list
}

// causeTable returns the remedies for the causes of a code as a Markdown table, or "" if it has none.
func causeTable(code string) string {
	var rows strings.Builder
	for _, c := range causes {
		if c.code != code {
			continue
		}
		name := "`" + c.cause + "`"
		if c.effect != noEffect {
			name += " *(" + strings.Join(c.effect.labels(), ", ") + ")*"
		}
		fmt.Fprintf(&rows, "| %s | %s |\n", name, For(code, c.cause).fullAdvice())
	}
	if rows.Len() == 0 {
		return ""
	}
	return "\n| Cause | Remedy |\n|---|---|\n" + rows.String()
}
