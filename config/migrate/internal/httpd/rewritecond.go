package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/regex"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts the conditions of RewriteCond and <If>, as far as quorate's rules can express
// them.

// condition compares a variable with a value or a pattern.
type condition struct {
	d        *source.Directive
	variable string // in upper case, such as HTTP_HOST
	pattern  string
	equal    bool // the pattern field is a literal value, not a regular expression
	not      bool
	or       bool // OR flag: either this condition or the next one must hold
	noCase   bool // NC flag
	denies   bool // matching requests are denied access
}

// Special values of condition.variable for conditions that test for a file: either the requested
// file, or a file with a fixed name, which typically switches maintenance mode on.
const (
	requestedFile = "files"
	fixedFile     = "a file"
)

var fixedFileName = regexp.MustCompile(`^(%\{(CONTEXT_)?DOCUMENT_ROOT\})?[^%$]*$`)

// conditionMatch is a set of requests that satisfy a list of conditions.
type conditionMatch struct {
	match
	except []match
	groups []string // submatches of the last hostname pattern, for %1 to %9
	never  bool     // no request satisfies the conditions
	caveat string   // how the set differs from httpd's; reported if the rule denies access
}

// maxConditionMatches limits the number of rules that the conditions of one directive can produce.
const maxConditionMatches = 100

// matchConditions returns the requests that satisfy all conditions. The caveat result describes any
// difference from httpd that matters if these requests are denied. If rules cannot express the
// conditions, the last result is the reason.
//
// If byName is set, there is one match for each name of the virtual host, for use with a target
// that contains the hostname.
func (s *server) matchConditions(h *host, all []condition, byName bool) (list []conditionMatch, caveat, why string) {
	list = []conditionMatch{{match: match{prefix: "/"}}}
	for i := 0; i < len(all); i++ {
		either := []condition{all[i]}
		for ; all[i].or && i+1 < len(all); i++ {
			either = append(either, all[i+1])
		}
		var next []conditionMatch
		for _, c := range either {
			for _, before := range list {
				some, why := s.applyCondition(h, &c, before, byName)
				if why != "" {
					return nil, "", why
				}
				next = append(next, some...)
			}
		}
		if list = next; len(list) > maxConditionMatches {
			return nil, "", "the conditions would require too many rules"
		}
	}
	for _, x := range list {
		caveat = cmp.Or(caveat, x.caveat)
	}
	return slices.DeleteFunc(list, func(x conditionMatch) bool { return x.never }), caveat, ""
}

// compileMatcher returns a function that tests a string against the value or pattern of the
// condition.
func (c *condition) compileMatcher() (is func(string) bool, ok bool) {
	text := c.pattern
	if c.equal {
		text = "^" + regexp.QuoteMeta(text) + "$"
	}
	if c.noCase {
		text = "(?i)" + text
	}
	re, err := regexp.Compile(text)
	if err != nil {
		return nil, false
	}
	return re.MatchString, true
}

// applyCondition narrows x to the requests that satisfy c. If rules cannot express c, it returns
// the reason.
func (s *server) applyCondition(h *host, c *condition, x conditionMatch, byName bool) (list []conditionMatch, why string) {
	const cannot = "rules cannot match on "
	is, ok := c.compileMatcher()
	if !ok {
		return nil, "the pattern cannot be parsed"
	}
	// byScheme handles a variable that has one value for http and another for https.
	byScheme := func(http, https string) ([]conditionMatch, string) {
		plain, secure := is(http) != c.not, is(https) != c.not
		if scheme := map[bool]string{true: "http", false: "https"}[plain]; plain != secure {
			x.never = x.never || x.scheme != "" && x.scheme != scheme
			x.scheme = scheme
		}
		x.never = x.never || !plain && !secure
		return []conditionMatch{x}, ""
	}
	switch c.variable {
	case "HTTPS":
		return byScheme("off", "on")
	case "REQUEST_SCHEME":
		return byScheme("http", "https")
	case "SERVER_PORT":
		ports := s.portsOf(h)
		others := slices.DeleteFunc(slices.Clone(ports), is)
		switch {
		case isSubset(ports, []string{"80", "443"}) || ports == nil:
			return byScheme("80", "443")
		case len(others) > 0 && len(others) < len(ports):
			return nil, cannot + "only some of the ports of this virtual host"
		}
		x.never = x.never || (len(others) == 0) == c.not
		return []conditionMatch{x}, ""
	case "HTTP:X-FORWARDED-PROTO":
		if len(s.trusted) == 0 {
			return nil, "X-Forwarded-Proto is ignored unless the front-end load balancer is trusted: add its network with RemoteIPInternalProxy and convert again"
		}
		return byScheme("http", "https")
	case "HTTP:UPGRADE", "HTTP:CONNECTION", requestedFile:
		// quorate routes WebSocket requests like other requests and has no local files, so these
		// conditions are never true.
		if !c.not {
			x.never, x.caveat = true, result.RestrictionLost+map[bool]string{true: "requests for paths that existed as local files now reach the workers", false: "WebSocket requests now reach the workers"}[c.variable == requestedFile]
		}
		return []conditionMatch{x}, ""
	case "ENV:REDIRECT_STATUS": // empty until httpd performs an internal redirect
		x.never = x.never || (strings.Trim(c.pattern, `^$"`) == "") == c.not
		return []conditionMatch{x}, ""
	case "HTTP_HOST", "SERVER_NAME":
		return s.applyHostCondition(h, c, x, byName)
	case "REQUEST_METHOD":
		words, whole, _ := regex.LiteralPrefixes(c.pattern)
		if c.equal {
			words, whole = []string{c.pattern}, true
		}
		if !whole || c.noCase {
			words = slices.DeleteFunc(slices.Clone(knownMethods), func(m string) bool { return !is(m) })
		}
		if len(words) == 0 {
			x.never = x.never || !c.not
			return []conditionMatch{x}, ""
		}
		return c.narrowTo(x, []match{{prefix: "/", methods: words}})
	case "REQUEST_URI":
		text := c.pattern
		if c.noCase {
			text = "(?i)" + text
		}
		p, ok := readPattern(text)
		if c.equal {
			p, ok = pattern{paths: []string{c.pattern}, exact: true}, true
		}
		if ok = ok && p.except == nil && !(c.not && p.needsSuffix); !ok && c.denies {
			if p, x.caveat, ok = widenPattern(text); c.not {
				x.caveat = noteWidened
				return []conditionMatch{x}, "" // the exception cannot be expressed, so deny those paths as well
			}
		}
		if !ok {
			return nil, notePatternUnsupported
		}
		return c.narrowTo(x, p.matches())
	case "REMOTE_ADDR", "CONN_REMOTE_ADDR":
		n, ok := networkOf(c)
		if !ok {
			return nil, "the pattern cannot be converted to a network such as 10.0.0.0/8"
		}
		return c.narrowTo(x, []match{{prefix: "/", clients: n}})
	}
	return nil, cannot + c.variable
}

// knownMethods are the methods against which an inexact REQUEST_METHOD pattern is tested.
var knownMethods = strings.Fields("GET HEAD POST PUT PATCH DELETE OPTIONS TRACE TRACK CONNECT DEBUG PURGE SEARCH REPORT PROPFIND PROPPATCH MKCOL COPY MOVE LOCK UNLOCK")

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

// narrowTo restricts x to the given areas, or excludes those areas from x if the condition is
// negated.
func (c *condition) narrowTo(x conditionMatch, areas []match) (list []conditionMatch, why string) {
	if c.not {
		x.except = append(slices.Clone(x.except), areas...)
		return []conditionMatch{x}, ""
	}
	for _, a := range areas {
		y := x
		var ok bool
		y.match, ok = x.intersect(a)
		y.never = x.never || !ok
		list = append(list, y)
	}
	return list, ""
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

// applyHostCondition evaluates a hostname condition against each name of the virtual host.
func (s *server) applyHostCondition(h *host, c *condition, x conditionMatch, byName bool) (list []conditionMatch, why string) {
	texts, whole, known := regex.LiteralPrefixes(c.pattern)
	if c.equal {
		texts, whole, known = []string{c.pattern}, true, true
	}
	if known && whole && !c.not {
		for _, t := range texts {
			s.adoptName(h, strings.ToLower(t))
		}
	}
	unwritten := func(t string) bool { return !slices.Contains(h.names, strings.ToLower(t)) }
	if !c.not && !(known && whole) && (!known || slices.ContainsFunc(texts, unwritten)) && s.receivesUnlistedNames(h) {
		x.caveat = result.RestrictionLost + "the restriction applies only to the hostnames listed for this virtual host, not to others that match the pattern"
	}
	pattern := c.pattern
	if c.equal {
		pattern = "^" + regexp.QuoteMeta(c.pattern) + "$"
	}
	re, err := regexp.Compile("(?i)" + pattern)
	if err != nil {
		return nil, "the pattern cannot be parsed"
	}
	var others []string // names that do not match
	for _, n := range h.names {
		groups := re.FindStringSubmatch(n)
		if strings.HasPrefix(n, "*") {
			continue
		}
		if (groups != nil) == c.not {
			others = append(others, n)
			continue
		}
		y := x
		var ok bool
		y.match, ok = x.intersect(match{prefix: "/", hosts: []string{n}})
		y.never, y.groups = x.never || !ok, groups
		list = append(list, y)
	}
	switch {
	case c.not && !byName: // a negated condition also matches unlisted names
		if len(others) > 0 {
			x.except = append(slices.Clone(x.except), match{prefix: "/", hosts: others})
		}
		return []conditionMatch{x}, ""
	case list == nil && !known:
		return nil, "rules match hostnames, not hostname patterns"
	case list == nil:
		x.never = true
		return []conditionMatch{x}, ""
	}
	return list, ""
}

// receivesUnlistedNames reports whether a host receives requests for names that its configuration
// does not list: it has a *.DOMAIN alias, or it is the default host of an address.
func (s *server) receivesUnlistedNames(h *host) bool {
	first := slices.IndexFunc(s.hosts, func(o *host) bool {
		return !o.mcmp && slices.ContainsFunc(o.addrs, func(a string) bool { return slices.Contains(h.addrs, a) })
	})
	return h == s.main || first >= 0 && s.hosts[first] == h || slices.ContainsFunc(h.names, func(n string) bool { return strings.HasPrefix(n, "*") })
}

// handleRewriteCond stores a RewriteCond for the next RewriteRule.
func handleRewriteCond(w *walker, d *source.Directive, s scope) {
	text := d.Arg(0)
	if strings.EqualFold(text, "expr") {
		c, ok := readExpression(d.Arg(1))
		if !ok {
			c.variable = "this condition"
		}
		c.d = d
		w.conditions = append(w.conditions, c.withFlags(d.Arg(2)))
		return
	}
	c := condition{d: d, variable: "this condition"}
	if m := serverVariable.FindStringSubmatch(text); m != nil {
		c.variable = strings.ToUpper(m[1])
	}
	c.pattern, c.not = strings.CutPrefix(d.Arg(1), "!")
	switch {
	case slices.Contains([]string{"-f", "-d", "-s", "-l", "-F", "-U", "-L", "-h", "-x"}, c.pattern):
		if c.variable = requestedFile; fixedFileName.MatchString(text) {
			c.variable = fixedFile
		}
	case orderComparison.MatchString(c.pattern):
		c.variable = "a less-than, greater-than or integer comparison"
	case c.variable == "REQUEST_FILENAME" && !s.inLocation: // outside a section, REQUEST_FILENAME still holds the URL path
		c.variable = "REQUEST_URI"
	}
	c.pattern, c.equal = strings.CutPrefix(c.pattern, "=")
	w.conditions = append(w.conditions, c.withFlags(d.Arg(2)))
}

var (
	serverVariable  = regexp.MustCompile(`^%\{([^{}]+)\}$`)
	orderComparison = regexp.MustCompile(`^([<>]|-(eq|ne|lt|le|gt|ge)\b)`)
)

// withFlags returns c with the OR and NC flags applied.
func (c condition) withFlags(flags string) condition {
	for f := range strings.SplitSeq(strings.ToUpper(strings.Trim(flags, "[]")), ",") {
		c.or = c.or || slices.Contains([]string{"OR", "ORNEXT"}, strings.TrimSpace(f))
		c.noCase = c.noCase || slices.Contains([]string{"NC", "NOCASE"}, strings.TrimSpace(f))
	}
	return c
}

// comparisonExpr matches an <If> expression that is a single comparison.
var comparisonExpr = regexp.MustCompile(`^\s*(!?)\s*%\{([\w:-]+)\}\s*(==|=|!=|=~|!~|-ipmatch|-strmatch|-eq)\s*(?:'([^']*)'|"([^"]*)"|m#([^#]*)#|/((?:[^/\\]|\\.)*)/|(\w+))(i?)\s*$`)

// remoteAddrExpr matches the shorthand for a client address test: -R '10.0.0.0/8'.
var remoteAddrExpr = regexp.MustCompile(`^\s*(!?)\s*-R\s*['"]?([^'"\s]+)['"]?\s*$`)

// readExpression parses the expression of an <If>. It returns false unless the expression is a
// single comparison.
func readExpression(text string) (c condition, ok bool) {
	if m := remoteAddrExpr.FindStringSubmatch(text); m != nil {
		return condition{variable: "REMOTE_ADDR", pattern: m[2], equal: true, not: m[1] != ""}, true
	}
	m := comparisonExpr.FindStringSubmatch(text)
	if m == nil || m[3] == "-strmatch" {
		return c, false
	}
	last := len(m) - 1
	c = condition{variable: strings.ToUpper(m[2]), pattern: strings.Join(m[4:last], ""), equal: !strings.HasSuffix(m[3], "~"),
		not: (m[1] != "") != (m[3][0] == '!'), noCase: m[last] != ""}
	c.pattern = strings.ReplaceAll(c.pattern, `\/`, "/")
	return c, true
}
