package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// This file proves that a reject rule cannot match the result of a rewrite. Without a proof, the rewrite is
// a manual step.

var (
	// extensionPattern matches a pattern for file name extensions, such as \.(bak|old)$.
	extensionPattern = regexp.MustCompile(`^(\(\?i\))?\\\.(\w+|\((\?:)?[\w|?]+\))\$$`)
	// dotlessPattern matches patterns whose matches contain no dot.
	dotlessPattern = regexp.MustCompile(`^([\w/|()+*?:-]|\\[wd]|\[(\w-\w|[\w/]|\\[wd])+-?\])*$`)
	// finalReference matches a backreference at the end of a template.
	finalReference = regexp.MustCompile(`\$[1-9]$`)
)

// withoutHarmlessRejects returns the rules, except for the rejections that cannot match the result of
// the rewrite at the given position.
func withoutHarmlessRejects(all []rule, rewrite int) (rest []rule) {
	target := newPathOf(all[rewrite])
	for i, r := range all {
		if r.act != nil && r.act.kind == "reject" {
			hasPassed := i < rewrite && target.isJudgedLikeOriginal(r.match)
			if hasPassed || slices.ContainsFunc(r.when, target.neverMatches) {
				continue
			}
		}
		rest = append(rest, r)
	}
	return rest
}

// A newPath is what is known about the result of a rewrite.
type newPath struct {
	fixed          string // the path, if it does not depend on the request
	hasNoExtension bool
	keepsExtension bool // any extension is that of the original path
}

func newPathOf(rewrite rule) (p newPath) {
	template := rewrite.act.path
	if strings.ContainsAny(template, "%;") { // rules match the decoded path, without parameters
		return p
	}
	if !strings.Contains(template, "$") {
		return newPath{fixed: template}
	}
	capturing := slices.DeleteFunc(slices.Clone(rewrite.when), func(p predicate) bool { return !p.captures })
	if len(capturing) != 1 || !capturing[0].isPath() {
		return p
	}
	text := capturing[0].regex
	groups, endsPath := []string{text}, []bool{false}
	for _, g := range capturingGroups(text) {
		groups = append(groups, text[g[0]:g[1]+1])
		endsPath = append(endsPath, text[g[1]+1:] == "$")
	}
	name := template[strings.LastIndex(template, "/")+1:]
	p.hasNoExtension = dotlessPattern.MatchString(replaceGroups(name, groups))
	if reference := finalReference.FindString(name); reference != "" {
		n, start := int(reference[1]-'0'), strings.TrimSuffix(name, reference)
		p.keepsExtension = n < len(groups) && endsPath[n] && dotlessPattern.MatchString(replaceGroups(start, groups))
	}
	return p
}

func (p newPath) neverMatches(test predicate) bool {
	if p.fixed == "" || !test.isPath() || test.regex == "" {
		return p.hasNoExtension && testsExtension(test)
	}
	matches, err := regexp.MatchString(test.regex, p.fixed)
	return err == nil && matches == test.not
}

// isJudgedLikeOriginal reports whether m matches the new request only if it matches the original one.
func (p newPath) isJudgedLikeOriginal(m match) bool {
	mayChange := func(test predicate) bool {
		return test.kind != "header" && !(p.keepsExtension && testsExtension(test))
	}
	return m.path == "" && cmp.Or(m.prefix, "/") == "/" && !slices.ContainsFunc(m.when, mayChange)
}

func testsExtension(test predicate) bool {
	return test.isPath() && !test.not && extensionPattern.MatchString(test.regex)
}
