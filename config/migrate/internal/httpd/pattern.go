package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/regex"
	"github.com/quorate/quorate/internal/ruletext"
)

// pattern is a regular expression for URL paths. Its match has no predicates if a path or a prefix
// is equivalent.
type pattern struct {
	match
	re *ruletext.Pattern // nil if there is no regular expression with groups to refer to
}

const literalText = `(?:[\w/~-]|\\[^\w;])*`

var (
	anyPath       = regexp.MustCompile(`^\^?(/\??)?(\(?\.\*\)?\$?)?$|^\^?\(?\.[+?]?\)?$|^\^?\(?(\.\+|/\.\*)\)?\$?$|^\$$`)
	prefixPattern = regexp.MustCompile(`^\^(/` + literalText + `)(?:(\$)|(\((?:\?:)?(?:/\.\*\)\?\$|(?:/\|\$|\$\|/)\)(?:\(?\.\*\)?\$?)?))|(?:\.\*|\(\.\*\))\$?|)$`)
	literalStart  = regexp.MustCompile(`^\^(/` + literalText + `)([?*{]?)`)
	// fixedStart matches the text before a lookahead whose position in the path is fixed.
	fixedStart     = regexp.MustCompile(`^(\(\?i\))?\^(/\?)?(?:\(\?:|\(|` + literalText + `)*$`)
	characterClass = regexp.MustCompile(`\[[^\]]*\]`)
	unescape       = strings.NewReplacer(`\\`, `\`, `\`, "")
)

// readPattern parses a regular expression for paths. If rules cannot express it, problem is the
// reason, and the pattern matches a superset of the paths.
func readPattern(text string) (p pattern, problem string) {
	rest, excluded := cutLookaheads(text)
	all := append([]predicate{pathPredicate(rest)}, excluded...)
	for _, one := range all {
		problem = cmp.Or(problem, checkRegex(one.regex))
	}
	if strings.Contains(characterClass.ReplaceAllString(text, ""), ";") {
		problem = "rules match the path without its ;parameters"
	} else if wider := regex.Widen(text); problem != "" && len(literalPrefix(text)) <= 1 && checkRegex(wider) == "" {
		p.when = []predicate{pathPredicate(wider)}
	}
	if problem != "" {
		if p.prefix = cmp.Or(literalPrefix(text), "/"); !strings.HasSuffix(p.prefix, "/") {
			p.prefix += "*"
		}
		return p, problem
	}
	p.re, _ = ruletext.CompilePattern(rest) // checkRegex has compiled it
	switch m := prefixPattern.FindStringSubmatch(withRootSlash(rest)); {
	case anyPath.MatchString(rest):
		p.match = matchWhen(excluded...)
	case m == nil || !isLiteralPath(m[1], m[3]):
		p.match = match{prefix: directoryOf(literalPrefix(rest)), when: all}
	case m[2] != "":
		p.match = match{path: unescape.Replace(m[1]), when: excluded}
	case m[3] != "" || strings.HasSuffix(m[1], "/"):
		p.match = match{prefix: unescape.Replace(m[1]), when: excluded}
	default:
		p.match = match{prefix: unescape.Replace(m[1]) + "*", when: excluded}
	}
	return p, ""
}

// isLiteralPath reports whether a rule's path or prefix can express a path that prefixPattern has found,
// and the segment boundary that follows it, if any.
func isLiteralPath(path, boundary string) bool {
	if strings.Contains(path, "*") || strings.Contains(path, "//") {
		return false
	}
	return boundary == "" || !strings.HasSuffix(path, "/")
}

// matches returns the pattern's match as a list. The list is empty if the pattern is anchored at
// something other than a slash, which is common in rules that were copied from an .htaccess file.
func (p *pattern) matches() []match {
	if p.re != nil && p.re.Prefix != "" && p.re.Prefix[0] != '/' {
		return nil
	}
	return []match{p.match}
}

// checkRegex returns why a rule cannot use a regular expression, or "".
func checkRegex(text string) string {
	if _, err := ruletext.CompilePattern(text); err != nil {
		return "the pattern " + err.Error()
	}
	return ""
}

// withRootSlash drops the ? from a leading ^/?, because every path starts with a slash.
func withRootSlash(text string) string {
	text = strings.ReplaceAll(text, `\/`, "/")
	if rest, ok := strings.CutPrefix(text, "^/?"); ok && !strings.HasPrefix(rest, "/") {
		return "^/" + rest
	}
	return text
}

// literalPrefix returns a text that all paths that match a pattern start with, or "".
func literalPrefix(text string) string {
	if groups, _ := regex.Groups(text); strings.HasPrefix(text, "^(/") && groups != nil && strings.TrimSuffix(text[groups[0][1]:], "$") == ")" {
		text = "^" + text[2:groups[0][1]] // one group encloses the whole pattern
	}
	m := literalStart.FindStringSubmatch(text)
	if _, alternates := regex.Groups(text); m == nil || alternates {
		return ""
	}
	prefix, _, _ := strings.Cut(unescape.Replace(m[1]), "*")
	return prefix[:len(prefix)-len(m[2])] // a quantifier makes the last character optional
}

// cutLookaheads replaces the negative lookaheads at a fixed position, as in ^/(?!static/), with
// negated predicates. RE2 has no lookaheads, so a pattern that keeps one does not compile.
func cutLookaheads(text string) (rest string, excluded []predicate) {
	groups, alternates := regex.Groups(text)
	at := slices.IndexFunc(groups, func(g [2]int) bool { return strings.HasPrefix(text[g[0]:], "(?!") && text[g[1]] == ')' })
	if at < 0 || alternates || !fixedStart.MatchString(text[:groups[at][0]]) {
		return text, nil
	}
	from, to := groups[at][0], groups[at][1]
	flags, start, _ := strings.Cut(withRootSlash(text[:from]), "^")
	start = strings.NewReplacer(`\(`, `\(`, "(?:", "", "(", "").Replace(start)
	for _, g := range groups[:at] {
		if _, alternates := regex.Groups(text[g[0]+1 : g[1]]); g[1] > to && (text[to+1:] == ".)*$" || text[to+1:] == ".)+$") {
			start += ".*" // ((?!x).)*$ tests every position
		} else if g[1] > to && (alternates || strings.IndexAny(text[g[1]+1:], "?*+{") == 0) {
			return text, nil
		}
	}
	rest, excluded = cutLookaheads(text[:from] + text[to+1:])
	return rest, append(excluded, pathPredicate(flags+"^"+start+"(?:"+text[from+3:to]+")").negated())
}

// capturingGroups returns the offsets of the parentheses of each capturing group.
func capturingGroups(text string) [][2]int {
	groups, _ := regex.Groups(text)
	return slices.DeleteFunc(groups, func(g [2]int) bool {
		return strings.HasPrefix(text[g[0]:], "(?") && !strings.HasPrefix(text[g[0]:], "(?<") && !strings.HasPrefix(text[g[0]:], "(?P<")
	})
}

// The targets in this file use quorate's template syntax, and wholePath for the request path.
const wholePath = "${match_path}"

// backreference also matches $$, so that $$1 is not mistaken for a reference.
var backreference = regexp.MustCompile(`\$[$0-9]`)

// replaceGroups replaces each backreference with that element of groups.
func replaceGroups(template string, groups []string) string {
	return backreference.ReplaceAllStringFunc(template, func(g string) string {
		if g == "$$" {
			return g
		} else if n := int(g[1] - '0'); n < len(groups) {
			return groups[n]
		}
		return ""
	})
}

// startsWithSlash reports whether a template starts with a reference to text that starts a path.
func (p *pattern) startsWithSlash(template string) bool {
	if p.re == nil || len(template) < 2 {
		return strings.HasPrefix(template, wholePath)
	}
	text, n := p.re.String(), int(template[1]-'1')
	groups := capturingGroups(text)
	groupExists := n >= 0 && n < len(groups)
	groupStartsWithSlash := groupExists && (strings.Trim(text[:groups[n][0]], "^(?i)") == "" || strings.HasPrefix(text[groups[n][0]:], "(/"))
	return strings.HasPrefix(template, wholePath) || template[1] == '0' || groupStartsWithSlash
}

// restoreWholePath replaces backreferences that add up to the request path with wholePath, as for
// the pattern ^/(a|b)/(.*)$ and the target http://app/$1/$2.
func (p *pattern) restoreWholePath(target string) string {
	text := p.re.String()
	body, anchored := strings.CutPrefix(strings.TrimPrefix(text, "(?i)"), "^")
	body, ended := strings.CutSuffix(body, "$")
	groups := []string{body}
	for _, g := range capturingGroups(text) {
		groups = append(groups, text[g[0]:g[1]+1])
	}
	plain := strings.NewReplacer(`\`, "", ")?", ")")
	start, same := strings.CutSuffix(plain.Replace(replaceGroups(target, groups)), plain.Replace(body))
	reachesStart := anchored || strings.HasPrefix(body, "(.*")
	reachesEnd := ended || strings.HasSuffix(body, ".*)")
	spansPath := reachesStart && reachesEnd
	if same && strings.HasPrefix(target, start) && spansPath {
		return start + wholePath
	}
	return target
}

// mapPrefix tries to express a target without a query as a fixed text, for the requests in m. If
// keep is true, the part of the request path after m.base() must be appended to that text. If
// neither form is equivalent, it returns the target unchanged.
func (p *pattern) mapPrefix(target string, m match) (to string, keep bool) {
	const marker = "\x01" // stands for the rest of the path
	template := target
	hasPositiveTest := len(p.when) > 0 && !p.when[0].not
	if p.re != nil && m.path == "" && hasPositiveTest {
		template = p.restoreWholePath(target)
		if replaceGroups(template, nil) != template {
			return target, false
		}
	}
	expand := func(path string) string {
		var groups []string
		path = strings.ReplaceAll(path, "$", "\x02")
		if p.re != nil {
			groups = p.re.FindStringSubmatch(path)
		}
		return strings.ReplaceAll(strings.ReplaceAll(replaceGroups(template, groups), wholePath, path), "\x02", "$$")
	}
	if m.path != "" {
		return expand(m.path), false
	}
	sample, partial := strings.CutSuffix(m.prefix, "*")
	if !partial {
		sample = strings.TrimSuffix(sample, "/") + "/"
	}
	sample += marker
	to, keep = strings.CutSuffix(expand(sample), pathAfterPrefix(sample, m.base()))
	switch {
	case !keep && replaceGroups(template, nil) == template && !strings.Contains(to, marker):
		return to, false
	case !keep || strings.ContainsAny(to, marker+"#"):
	case strings.HasSuffix(m.base(), "/") || expand(m.base()) == to+"/":
		return to + "/", true
	case expand(m.base()) == to:
		return to, true
	}
	return target, false
}

// withCaptures adds the predicates whose groups the templates refer to.
func (p *pattern) withCaptures(m match, templates string) match {
	if strings.Contains(templates, wholePath) {
		m.when = append(slices.Clip(m.when), predicate{kind: "field", name: "path", regex: "(?P<match_path>.*)", captures: true})
	}
	if p.re != nil && replaceGroups(templates, nil) != templates {
		own := predicate{kind: "field", name: "path", regex: p.re.String(), captures: true}
		m.when = append([]predicate{own}, slices.DeleteFunc(slices.Clone(m.when), func(o predicate) bool { return o == pathPredicate(own.regex) })...)
		if m.path == "" && m.prefix == p.prefix {
			m.prefix = m.base()
		}
	}
	return m
}

// targetSyntax matches what has a special meaning in a target, for httpd or for quorate.
var targetSyntax = regexp.MustCompile(`\\.|\$[0-9]?|%[0-9]|%\{[^}]*\}`)

// toTemplate converts the target of a directive to quorate's template syntax. References to groups
// that the pattern lacks become empty. The variable function converts %N and %{NAME}.
func (p *pattern) toTemplate(target string, variable func(string) string) string {
	isLiteral := p.re == nil && variable == nil
	return targetSyntax.ReplaceAllStringFunc(target, func(s string) string {
		switch {
		case s[0] == '%' && variable != nil:
			return variable(s)
		case isLiteral || s[0] != '$' || len(s) == 1:
			return strings.ReplaceAll(strings.TrimPrefix(s, `\`), "$", "$$")
		case p.re == nil || int(s[1]-'0') > p.re.NumSubexp():
			return ""
		}
		return s
	})
}
