package httpd

import (
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/regex"
)

// pattern is a regular expression for URL paths, reduced to what rules can express.
type pattern struct {
	paths       []string // alternative paths or prefixes; the prefix "/old/" does not match /old
	exact       bool     // the paths must match exactly
	partial     bool     // a prefix can end within a segment: "/adm" also matches /admin
	needsSuffix bool     // at least one character must follow: "^/a/.+" does not match /a/
	except      []match  // requests that negative lookaheads exclude
	re          *regexp.Regexp
}

// readPattern parses a regular expression. It returns false if no list of paths is equivalent.
func readPattern(text string) (p pattern, ok bool) {
	text, noCase := strings.CutPrefix(text, "(?i)")
	if text == "." || text == "^." {
		text = ".*"
	}
	text, p.except = cutLookaheads(text)
	text = regex.LiteralDots(text, regex.InPaths)
	if noCase {
		text = "(?i)" + text
	}
	var err error
	if p.re, err = regexp.Compile(text); err != nil {
		return p, false
	}
	begin, rest, anchored := regex.SplitPrefixes(text)
	var s strings.Builder // the expression after the literal prefix, in canonical form
	for _, part := range rest {
		regex.WriteCanonical(&s, part)
	}
	ok = p.parseTail(&s) && p.parsePrefixes(begin, anchored)
	return p, ok
}

// readRulePattern parses the pattern of a RewriteRule, in which a leading "!" negates the match.
// The noCase argument is the NC flag. If the denies argument is true, the RewriteRule denies
// access, so a pattern that quorate's rules cannot express is widened, and the returned caveat
// describes the difference.
func readRulePattern(text string, noCase, denies bool) (p pattern, caveat string, ok bool) {
	text, not := strings.CutPrefix(text, "!")
	if noCase {
		text = "(?i)" + text
	}
	p, ok = readPattern(text)
	if not {
		ok = ok && p.except == nil && !p.needsSuffix
		p = pattern{paths: []string{"/"}, except: p.matches()}
	}
	switch {
	case ok || !denies:
		return p, "", ok
	case not:
		return pattern{paths: []string{"/"}}, noteWidened, true
	}
	return widenPattern(text)
}

// widenPattern approximates an unsupported pattern by its literal prefixes, so that an access
// restriction can still be applied. The returned caveat describes how the restricted paths differ
// from httpd's.
func widenPattern(text string) (p pattern, caveat string, ok bool) {
	caveat = noteWidened
	if strings.HasPrefix(strings.TrimPrefix(text, "(?i)"), "/") {
		text, caveat = strings.Replace(text, "/", "^/", 1), noteAnchored
		if p, ok = readPattern(text); ok && p.except == nil {
			return p, caveat, true
		}
	}
	begin := literalPrefixes(text)
	return pattern{paths: begin, partial: true}, caveat, begin != nil
}

// literalPrefixes returns prefixes such that every matching path starts with one of them. It
// returns nil if nothing more specific than "/" is known.
func literalPrefixes(text string) []string {
	begin, _, anchored := regex.SplitPrefixes(regex.LiteralDots(text, regex.InPaths))
	if !anchored || slices.ContainsFunc(begin, func(s string) bool { return len(s) < 2 || s[0] != '/' }) {
		return nil
	}
	slices.Sort(begin)
	return slices.Compact(begin)
}

// parseTail interprets the part of a pattern that follows its literal prefix. It reports whether
// that part is supported.
func (p *pattern) parseTail(s *strings.Builder) bool {
	text, ended := strings.CutSuffix(s.String(), "$")
	switch text {
	case "":
		p.exact, p.partial = ended, !ended
	case "+", "(+)":
		p.partial, p.needsSuffix = true, true
	case "*", "(*)", "(.)?":
		p.partial = true
	case "(/*)?":
		p.partial = !ended
	case "(/|$)", "($|/)", "(/|$)*", "($|/)*", "(/*|$)", "($|/*)", "(/|$)(*)", "($|/)(*)":
	default:
		return false
	}
	return true
}

// parsePrefixes sets p.paths from the literal prefixes of a pattern. It reports whether they are
// usable as paths.
func (p *pattern) parsePrefixes(all []string, anchored bool) bool {
	if slices.Contains(all, "") && !p.exact { // a pattern such as "^/?(.*)" matches every path
		p.paths, p.partial, p.needsSuffix = []string{"/"}, false, false
		return true
	}
	part := p.partial
	p.partial = false
	for _, s := range all {
		switch {
		case s == "": // a path is never empty
			continue
		case s[0] != '/' || !anchored && s != "/":
			return false
		case !p.exact && len(s) > 1 && slices.Contains(all, strings.TrimSuffix(s, "/")) && strings.HasSuffix(s, "/"):
			continue // in "/old/?(.*)", the prefix /old already covers /old/
		case !strings.HasSuffix(s, "/"):
			p.partial = p.partial || part
		}
		if !slices.Contains(p.paths, s) {
			p.paths = append(p.paths, s)
		}
	}
	return len(p.paths) > 0
}

// matches returns one match for each path of the pattern.
func (p *pattern) matches() []match {
	var all []match
	for _, s := range p.paths {
		m := match{prefix: s}
		switch {
		case p.exact:
			m = match{path: s}
		case p.partial && !strings.HasSuffix(s, "/"):
			m.prefix += "*"
		}
		all = append(all, m)
	}
	return all
}

// restMarker is a placeholder for the part of a path after the prefix. Supported patterns do not
// depend on the content of that part.
const restMarker = "\x01"

// expand substitutes the backreferences in a template such as https://new.example/$1, for requests
// to the path or prefix of the given match. The keep result reports whether the rest of the request
// path must be appended to the expanded template. The ok result is false if the template depends on
// the request in any other way.
func (p *pattern) expand(template string, at match) (to string, keep, ok bool) {
	sample := at.path
	if sample == "" {
		sample = strings.TrimRight(strings.TrimSuffix(at.prefix, "*"), "/") + "/" + restMarker
	}
	template = strings.ReplaceAll(template, "%{REQUEST_URI}", sample)
	if p.re != nil {
		groups := p.re.FindStringSubmatch(sample)
		template = backreference.ReplaceAllStringFunc(template, func(g string) string {
			if n := int(g[1] - '0'); n < len(groups) {
				return groups[n]
			}
			return ""
		})
	}
	address, query, own := strings.Cut(template, "?")
	if to, keep = strings.CutSuffix(address, restMarker); own {
		to += "?" + query
	}
	return to, keep, !strings.Contains(to, restMarker) && !strings.Contains(to, "$") && !strings.Contains(to, "%{")
}

var backreference = regexp.MustCompile(`\$[0-9]`)

// cutLookaheads removes the negative lookaheads "(?!...)" from a pattern and returns the paths that
// they exclude.
func cutLookaheads(text string) (rest string, not []match) {
	for {
		before, after, ok := strings.Cut(text, "(?!")
		if !ok || before != "" && before[0] != '^' {
			return text, not
		}
		depth, end := 1, -1
		for i := range len(after) {
			switch {
			case i > 0 && after[i-1] == '\\':
			case after[i] == '(':
				depth++
			case after[i] == ')':
				depth--
			}
			if depth == 0 {
				end = i
				break
			}
		}
		if end < 0 {
			return text, not
		}
		inner, known := readPattern("^" + strings.TrimPrefix(before, "^") + "(?:" + after[:end] + ")")
		if !known {
			return text, not // keep the unsupported lookahead, so that compiling the pattern fails
		}
		not = append(not, inner.matches()...)
		text = before + after[end+1:]
	}
}
