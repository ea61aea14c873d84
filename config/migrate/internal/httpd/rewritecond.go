package httpd

import (
	"cmp"
	"net/textproto"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/regex"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts the conditions of RewriteCond, SetEnvIf and expressions.

// condition compares a variable with a value or a pattern.
type condition struct {
	d        *source.Directive
	variable string // in upper case, such as HTTP_HOST
	pattern  string
	equal    bool // the pattern field is a literal value, not a regular expression
	not      bool
	or       bool // OR flag: either this condition or the next one must hold
	noCase   bool // NC flag
	captures bool // the RewriteRule refers to the groups of the pattern
}

// Special values of condition.variable for conditions that test for a file.
const (
	requestedFile = "whether the requested file exists: for a fallback page, use FallbackResource and convert again; for .br and .gz files, set precompressed: true"
	fixedFile     = "whether a file exists: for maintenance mode, use `quorate hold --context / --page FILE` instead"
)

var fixedFileName = regexp.MustCompile(`^(%\{(CONTEXT_)?DOCUMENT_ROOT\})?[^%$]*$`)

// maxConditionMatches limits the number of rules that the conditions of one directive can produce.
const maxConditionMatches = 100

const cannotMatch = "rules cannot match on "

// matchConditions returns the requests that satisfy all conditions: those in list, except for those
// from the excluded clients. If rules cannot express the conditions, why is the reason, and unmatched the
// condition at fault, if it is a single one.
func (s *server) matchConditions(h *host, all []condition) (list, excluded []match, unmatched condition, why string) {
	list = []match{everything}
	var either []match
	for i, c := range all {
		some, why := s.matchCondition(h, &c)
		if why != "" {
			return nil, nil, c, why
		}
		last := !c.or || i == len(all)-1
		if c.not {
			rest, ok := negate(some...)
			isAlternative := !last || (i > 0 && all[i-1].or)
			if !ok && isAlternative {
				return nil, nil, c, cannotMatch + "a negated client address in combination with OR"
			} else if !ok {
				excluded, rest = append(excluded, some...), []match{everything}
			}
			some = rest
		}
		either = append(either, some...)
		if last {
			list, either = intersectAll(list, either), nil
		}
		if len(list) > maxConditionMatches {
			return nil, nil, condition{}, "the conditions would require too many rules"
		}
	}
	return list, excluded, condition{}, ""
}

// regex returns a regular expression for the value or pattern of the condition.
func (c *condition) regex() string {
	text := c.pattern
	if c.equal {
		text = "^" + regexp.QuoteMeta(text) + "$"
	}
	if c.captures {
		for i, g := range slices.Backward(capturingGroups(text)) {
			text = text[:g[0]+1] + "?P<match_" + strconv.Itoa(i+1) + ">" + text[g[0]+1:]
		}
	}
	if c.noCase {
		return "(?i)" + text
	}
	return text
}

// matchCondition returns the requests that satisfy c, disregarding c.not.
func (s *server) matchCondition(h *host, c *condition) (list []match, why string) {
	text := c.regex()
	if c.variable == "REQUEST_URI" && !c.captures {
		p, problem := readPattern(text)
		return p.matches(), problem
	}
	if problem := checkRegex(text); problem != "" {
		return nil, problem
	}
	is := regexp.MustCompile(text).MatchString
	// byScheme handles a variable that has one value for http and another for https.
	byScheme := func(http, https string) ([]match, string) {
		if is(http) && is(https) {
			return []match{everything}, ""
		}
		if is(http) {
			return []match{{prefix: "/", scheme: "http"}}, ""
		}
		if is(https) {
			return []match{{prefix: "/", scheme: "https"}}, ""
		}
		return nil, ""
	}
	test := predicate{kind: "field", regex: cmp.Or(text, "^"), captures: c.captures}
	switch c.variable {
	case "HTTPS":
		return byScheme("off", "on")
	case "REQUEST_SCHEME":
		if strings.HasPrefix(h.serverName, "https://") {
			return byScheme("https", "https")
		}
		return byScheme("http", "https")
	case "SERVER_PORT":
		if strings.Contains(h.serverName, ":") && !source.OneOf(portOf(h.serverName), strings.Join(s.portsOf(h), " ")) {
			return nil, cannotMatch + "the port or scheme of ServerName"
		}
		ports := s.portsOf(h)
		if isSubset(ports, []string{"80", "443"}) || ports == nil {
			return byScheme("80", "443")
		} else if slices.ContainsFunc(ports, func(p string) bool { return is(p) != is(ports[0]) }) {
			return nil, cannotMatch + "only some of the ports of this virtual host"
		}
		return byScheme(ports[0], ports[0])
	case "ENV:REDIRECT_STATUS": // empty until httpd performs an internal redirect
		return byScheme("", "")
	case "REMOTE_ADDR", "CONN_REMOTE_ADDR":
		if n, ok := networkOf(c); ok && (c.variable == "REMOTE_ADDR" || len(s.trusted) == 0) {
			return []match{{prefix: "/", clients: n}}, ""
		}
		return nil, "the pattern cannot be converted to a network such as 10.0.0.0/8"
	case "HTTP_HOST", "SERVER_NAME", "HTTP:HOST":
		if name := s.canonicalName(h); name != "" && c.variable == "SERVER_NAME" && !c.captures {
			return byScheme(name, name)
		}
		if c.captures || c.variable == "SERVER_NAME" { // only the header has the port and the client's spelling
			test.name = "host"
			if text != strings.ToLower(text) && !c.noCase && !c.captures {
				test.regex = "(?i)" + text
			}
		}
	case "REQUEST_METHOD":
		if words, whole, _ := regex.LiteralPrefixes(text); whole {
			return []match{{prefix: "/", methods: words}}, ""
		}
		test.name = "method"
	case "QUERY_STRING":
		test.name = "query"
	case "REQUEST_URI":
		test.name = "path"
	}
	if test.name != "" {
		return []match{matchWhen(test)}, ""
	}
	header, ok := strings.CutPrefix(c.variable, "HTTP:")
	if name, known := strings.CutPrefix(c.variable, "HTTP_"); known && source.OneOf(name, "USER_AGENT REFERER COOKIE FORWARDED HOST PROXY_CONNECTION ACCEPT") {
		header, ok = strings.ReplaceAll(name, "_", "-"), true
	}
	if !ok {
		return nil, cannotMatch + c.variable
	}
	test.kind, test.name = "header", textproto.CanonicalMIMEHeaderKey(header)
	list = []match{matchWhen(test)}
	if is("") { // for httpd, a missing header is empty
		list = append(list, matchWhen(predicate{kind: test.kind, name: test.name, not: true}))
	}
	return list, ""
}

// portsOf returns the ports of a host. A host without explicit ports uses those of all Listen
// directives.
func (s *server) portsOf(h *host) (all []string) {
	for _, a := range h.addrs {
		if _, port := splitVirtualHostAddress(a); port != "*" {
			all = append(all, port)
		}
	}
	if all == nil {
		for _, l := range s.listens {
			all = append(all, portOf(listenAddress(l.Arg(0))))
		}
	}
	return all
}

// networkOf converts a network, or an address pattern such as "^10\.0\.", to a set of addresses.
func networkOf(c *condition) (n ipset.Set, ok bool) {
	if c.equal {
		return ipset.Parse(c.pattern)
	}
	text := c.pattern
	if !strings.HasSuffix(text, `\.`) {
		// Drop a trailing regex dot: it always matches, because more characters follow a partial IP
		// address.
		text = strings.TrimSuffix(text, ".")
	}
	texts, whole, ok := regex.LiteralPrefixes(text)
	for _, t := range texts {
		one, known := ipset.WithTextPrefix(t)
		if whole {
			one, known = ipset.Parse(t)
			known = known && isIP(t)
		}
		ok = ok && known
		n = n.Union(one)
	}
	return n, ok && len(n) > 0
}

// handleRewriteCond stores a RewriteCond for the next RewriteRule.
func handleRewriteCond(w *walker, d *source.Directive, s scope) outcome {
	w.conditions = append(w.conditions, readRewriteCond(d, s).withFlags(d))
	return reportedElsewhere
}

func readRewriteCond(d *source.Directive, s scope) condition {
	c, text := condition{variable: "this condition"}, d.Arg(0)
	if known, ok := readExpression(d.Arg(1)); ok && strings.EqualFold(text, "expr") {
		return known
	}
	if m := serverVariable.FindStringSubmatch(text); m != nil {
		c.variable = strings.ToUpper(m[1])
	}
	c.pattern, c.not = strings.CutPrefix(d.Arg(1), "!")
	switch {
	case slices.Contains([]string{"-f", "-d", "-s", "-l", "-F", "-U", "-L", "-h", "-x"}, c.pattern):
		c.variable = requestedFile
		if fixedFileName.MatchString(text) {
			c.variable = fixedFile
		}
	case orderComparison.MatchString(c.pattern):
		c.variable = "a less-than, greater-than or integer comparison"
	case c.variable == "REQUEST_FILENAME" && !s.inLocation: // outside a section, REQUEST_FILENAME still holds the URL path
		c.variable = "REQUEST_URI"
	}
	c.pattern, c.equal = strings.CutPrefix(c.pattern, "=")
	if c.equal && c.pattern == `""` {
		c.pattern = ""
	}
	return c
}

var (
	serverVariable  = regexp.MustCompile(`^%\{([^{}]+)\}$`)
	orderComparison = regexp.MustCompile(`^([<>]|-(eq|ne|lt|le|gt|ge)\b)`)
)

// withFlags returns c with its directive and the OR and NC flags.
func (c condition) withFlags(d *source.Directive) condition {
	c.d = d
	for f := range strings.SplitSeq(strings.ToUpper(strings.Trim(d.Arg(2), "[]")), ",") {
		flag := strings.TrimSpace(f)
		c.or = c.or || source.OneOf(flag, "OR ORNEXT")
		c.noCase = c.noCase || source.OneOf(flag, "NC NOCASE")
	}
	return c
}

// comparisonExpr matches an <If> expression that is a single comparison.
var comparisonExpr = regexp.MustCompile(`^\s*(!?)\s*%\{([\w:-]+)\}\s*(==|=|!=|=~|!~|-ipmatch|-strmatch|-eq)\s*(?:'([^']*)'|"([^"]*)"|m#([^#]*)#|/((?:[^/\\]|\\.)*)/|(\w+))(i?)\s*$`)

// remoteAddrExpr matches the shorthand for a client address test: -R '10.0.0.0/8'.
var remoteAddrExpr = regexp.MustCompile(`^\s*(!?)\s*-R\s*['"]?([^'"\s]+)['"]?\s*$`)

// readConditions parses an expression that joins comparisons with either && or ||.
func readConditions(text string) (all []condition, ok bool) {
	parts, or := strings.Split(text, "&&"), !strings.Contains(text, "&&")
	if or {
		parts = strings.Split(text, "||")
	}
	for _, part := range parts {
		c, ok := readExpression(part)
		c.or = or
		if !ok {
			return nil, false
		}
		all = append(all, c)
	}
	return all, true
}

// matchExpression returns the requests for which an expression is true.
func (s *server) matchExpression(h *host, text string) (list []match, ok bool) {
	all, ok := readConditions(text)
	list, excluded, _, why := s.matchConditions(h, all)
	return list, ok && why == "" && excluded == nil
}

// readExpression parses an expression that is a single comparison.
func readExpression(text string) (c condition, ok bool) {
	if m := remoteAddrExpr.FindStringSubmatch(text); m != nil {
		return condition{variable: "REMOTE_ADDR", pattern: m[2], equal: true, not: m[1] != ""}, true
	}
	m := comparisonExpr.FindStringSubmatch(text)
	if m == nil {
		return c, false
	}
	testsOtherAddress := m[3] == "-ipmatch" && !strings.HasSuffix(m[2], "REMOTE_ADDR")
	if m[3] == "-strmatch" || testsOtherAddress {
		return c, false
	}
	last := len(m) - 1
	c = condition{variable: strings.ToUpper(m[2]), pattern: strings.Join(m[4:last], ""), equal: !strings.HasSuffix(m[3], "~"),
		not: (m[1] != "") != (m[3][0] == '!'), noCase: m[last] != ""}
	c.pattern = strings.ReplaceAll(c.pattern, `\/`, "/")
	return c, true
}
