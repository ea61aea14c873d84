package migratetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"go.yaml.in/yaml/v3"
)

// nodeAt returns the value at path in the new configuration, or an empty node.
func nodeAt(t *testing.T, r *migrate.Result, path string) *yaml.Node {
	t.Helper()
	var root yaml.Node
	if err := yaml.Unmarshal(r.Document, &root); err != nil {
		t.Fatal(err)
	}
	at := root.Content[0]
	for key := range strings.SplitSeq(path, ".") {
		at = child(at, key)
		if at == nil {
			return &yaml.Node{}
		}
	}
	return at
}

func child(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return nil
}

// ListItems returns the items of the list at path in the new configuration, one per line.
func ListItems(t *testing.T, r *migrate.Result, path string) string {
	t.Helper()
	var lines []string
	for _, item := range nodeAt(t, r, path).Content {
		lines = append(lines, formatInline(item))
	}
	return strings.Join(lines, "\n")
}

// ValueAt is like ListItems, but also returns a single value.
func ValueAt(t *testing.T, r *migrate.Result, path string) string {
	t.Helper()
	return nodeAt(t, r, path).Value + ListItems(t, r, path)
}

func formatInline(n *yaml.Node) string {
	var all []string
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i < len(n.Content); i += 2 {
			all = append(all, n.Content[i].Value+": "+formatInline(n.Content[i+1]))
		}
		return "{" + strings.Join(all, ", ") + "}"
	case yaml.SequenceNode:
		for _, in := range n.Content {
			all = append(all, formatInline(in))
		}
		return "[" + strings.Join(all, " ") + "]"
	}
	return n.Value
}

// ListenerAddresses returns the traffic and MCMP listen addresses in the new configuration.
func ListenerAddresses(t *testing.T, r *migrate.Result) (users, workers string) {
	t.Helper()
	var doc struct {
		Traffic, MCMP struct{ Listeners []struct{ Address string } }
	}
	if err := yaml.Unmarshal(r.Document, &doc); err != nil {
		t.Fatal(err)
	}
	for _, l := range doc.Traffic.Listeners {
		users += l.Address
	}
	for _, l := range doc.MCMP.Listeners {
		workers += l.Address
	}
	return users, workers
}

// ManualSteps returns the names of the directives that are reported as manual steps.
func ManualSteps(r *migrate.Result) string {
	var all []string
	for _, i := range r.Items {
		if i.Kind == migrate.Manual {
			all = append(all, i.Directive)
		}
	}
	return strings.Join(all, " ")
}

// ReportMentions reports whether one entry of the verbose report contains all of words.
func ReportMentions(r *migrate.Result, words ...string) bool {
	return slices.ContainsFunc(strings.Split(UnwrappedReport(r, true), "\n"), func(l string) bool {
		return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(l, w) })
	})
}

// UnwrappedReport returns the report with each entry on one line.
func UnwrappedReport(r *migrate.Result, all bool) string {
	return strings.NewReplacer("\n       ", " ", "\n    ", " ").Replace(r.Report(all))
}

// Entries returns the report with a line "DIRECTIVE KIND PATH: NOTE" for each entry, and a line "warning: TEXT" for
// each warning.
func Entries(r *migrate.Result) string {
	var b strings.Builder
	for _, i := range r.Items {
		fmt.Fprintf(&b, "%s %c %s: %s\n", i.Directive, i.Kind, i.Path, i.Note)
	}
	for _, warning := range r.Warnings {
		fmt.Fprintf(&b, "warning: %s\n", warning)
	}
	return b.String()
}

// WantEntry checks that a text occurs in Entries.
func WantEntry(t *testing.T, r *migrate.Result, want string) {
	t.Helper()
	if got := Entries(r); !strings.Contains(got, want) {
		t.Errorf("want %q in\n%s", want, got)
	}
}

// WantValue checks the result of ValueAt.
func WantValue(t *testing.T, r *migrate.Result, path, want string) {
	t.Helper()
	if got := ValueAt(t, r, path); got != want {
		t.Errorf("%s is\n%s\nwant\n%s", path, got, want)
	}
}
