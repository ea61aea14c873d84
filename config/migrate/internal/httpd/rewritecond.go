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

// Conditions of RewriteCond and <If>, as far as a rule can match the same requests.

// condition compares a variable with a value or a pattern.
type condition struct {
	d       *source.Directive
	what    string // as in %{HTTP_HOST}, in upper case
	pattern string
	equal   bool // pattern is a value
	not     bool
	or      bool // it or the next one
	folds   bool // NC: upper and lower case are the same
	closes  bool // those who fulfil it may not come in
}

// What conditions ask for that look for files. If it is the same file with each request, people make it to close a site.
const (
	someFiles = "files"
	oneFile   = "a file"
)

var nameOfOneFile = regexp.MustCompile(`^(%\{(CONTEXT_)?DOCUMENT_ROOT\})?[^%$]*$`)

// situation is which requests fulfil some conditions.
type situation struct {
	match
	except []match
	groups []string // what the last pattern for a host has found: %1
	never  bool     // no request does
	doubt  string   // for people, if it closes: with httpd these are others
}

// maxSituations is how many rules the conditions of one directive may make.
const maxSituations = 100

// conditions returns the requests that fulfil all conditions. doubt is what is left to people if these may not come in, and
// why says what a rule cannot say.
//
// With byName there is one situation for each name of the host, for a target that has the name in it.
func (s *server) conditions(h *host, all []condition, byName bool) (list []situation, doubt, why string) {
	list = []situation{{match: match{prefix: "/"}}}
	for i := 0; i < len(all); i++ {
		either := []condition{all[i]}
		for ; all[i].or && i+1 < len(all); i++ {
			either = append(either, all[i+1])
		}
		var next []situation
		for _, c := range either {
			for _, before := range list {
				some, why := s.condition(h, &c, before, byName)
				if why != "" {
					return nil, "", why
				}
				next = append(next, some...)
			}
		}
		if list = next; len(list) > maxSituations {
			return nil, "", "the conditions would require too many rules"
		}
	}
	for _, x := range list {
		doubt = cmp.Or(doubt, x.doubt)
	}
	return slices.DeleteFunc(list, func(x situation) bool { return x.never }), doubt, ""
}

// matcher returns what compares a text with the value or the pattern of a condition.
func (c *condition) matcher() (is func(string) bool, ok bool) {
	text := c.pattern
	if c.equal {
		text = "^" + regexp.QuoteMeta(text) + "$"
	}
	if c.folds {
		text = "(?i)" + text
	}
	re, err := regexp.Compile(text)
	if err != nil {
		return nil, false
	}
	return re.MatchString, true
}

// condition narrows a situation.
func (s *server) condition(h *host, c *condition, x situation, byName bool) (list []situation, why string) {
	const cannot = "rules cannot match on "
	is, ok := c.matcher()
	if !ok {
		return nil, "the pattern cannot be parsed"
	}
	byScheme := func(http, https string) ([]situation, string) { // the variable has one of two texts
		plain, secure := is(http) != c.not, is(https) != c.not
		if scheme := map[bool]string{true: "http", false: "https"}[plain]; plain != secure {
			x.never = x.never || x.scheme != "" && x.scheme != scheme
			x.scheme = scheme
		}
		x.never = x.never || !plain && !secure
		return []situation{x}, ""
	}
	switch c.what {
	case "HTTPS":
		return byScheme("off", "on")
	case "REQUEST_SCHEME":
		return byScheme("http", "https")
	case "SERVER_PORT":
		ports := s.portsOf(h)
		others := slices.DeleteFunc(slices.Clone(ports), is)
		switch {
		case within(ports, []string{"80", "443"}) || ports == nil:
			return byScheme("80", "443")
		case len(others) > 0 && len(others) < len(ports):
			return nil, cannot + "the port within this virtual host"
		}
		x.never = x.never || (len(others) == 0) == c.not
		return []situation{x}, ""
	case "HTTP:X-FORWARDED-PROTO":
		if len(s.trusted) == 0 {
			return nil, "X-Forwarded-Proto is ignored unless the front-end load balancer is trusted: add its network with RemoteIPInternalProxy and convert again"
		}
		return byScheme("http", "https")
	case "HTTP:UPGRADE", "HTTP:CONNECTION", someFiles:
		// WebSockets go where the other requests of a path go, and there are no local files.
		if !c.not {
			x.never, x.doubt = true, result.NowOpen+map[bool]string{true: "requests for paths that existed as local files now reach the workers", false: "WebSocket requests now reach the workers"}[c.what == someFiles]
		}
		return []situation{x}, ""
	case "ENV:REDIRECT_STATUS": // it is empty until httpd begins again with another path
		x.never = x.never || (strings.Trim(c.pattern, `^$"`) == "") == c.not
		return []situation{x}, ""
	case "HTTP_HOST", "SERVER_NAME":
		return s.hostCondition(h, c, x, byName)
	case "REQUEST_METHOD":
		words, whole, _ := regex.Begins(c.pattern)
		if c.equal {
			words, whole = []string{c.pattern}, true
		}
		if !whole || c.folds {
			words = slices.DeleteFunc(slices.Clone(methods), func(m string) bool { return !is(m) })
		}
		if len(words) == 0 {
			x.never = x.never || !c.not
			return []situation{x}, ""
		}
		return c.areas(x, []match{{prefix: "/", methods: words}})
	case "REQUEST_URI":
		text := c.pattern
		if c.folds {
			text = "(?i)" + text
		}
		p, ok := readPattern(text)
		if c.equal {
			p, ok = pattern{paths: []string{c.pattern}, whole: true}, true
		}
		if ok = ok && p.except == nil && !(c.not && p.more); !ok && c.closes {
			if p, x.doubt, ok = outer(text); c.not {
				x.doubt = wider
				return []situation{x}, "" // without an exception
			}
		}
		if !ok {
			return nil, aPattern
		}
		return c.areas(x, p.matches())
	case "REMOTE_ADDR", "CONN_REMOTE_ADDR":
		n, ok := networkOf(c)
		if !ok {
			return nil, "the pattern cannot be converted to a network such as 10.0.0.0/8"
		}
		return c.areas(x, []match{{prefix: "/", clients: n}})
	}
	return nil, cannot + c.what
}

// methods are those that the begin of a name, or a part of it, may stand for.
var methods = strings.Fields("GET HEAD POST PUT PATCH DELETE OPTIONS TRACE TRACK CONNECT DEBUG PURGE SEARCH REPORT PROPFIND PROPPATCH MKCOL COPY MOVE LOCK UNLOCK")

// portsOf returns the ports of a host. One without a port of its own has those of all Listen.
func (s *server) portsOf(h *host) (all []string) {
	for _, a := range h.addrs {
		if _, port := virtual(a); port != "*" {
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

// areas narrows a situation to some requests, or excepts them.
func (c *condition) areas(x situation, areas []match) (list []situation, why string) {
	if c.not {
		x.except = append(slices.Clone(x.except), areas...)
		return []situation{x}, ""
	}
	for _, a := range areas {
		y := x
		var ok bool
		y.match, ok = x.and(a)
		y.never = x.never || !ok
		list = append(list, y)
	}
	return list, ""
}

// networkOf reads a pattern for addresses, such as "^10\.0\.", or a network.
func networkOf(c *condition) (n ipset.Set, ok bool) {
	if c.equal {
		return ipset.Read(c.pattern)
	}
	text := c.pattern
	if !strings.HasSuffix(text, `\.`) {
		text = strings.TrimSuffix(text, ".") // any character: there is always one
	}
	texts, whole, ok := regex.Begins(text)
	for _, t := range texts {
		one, known := ipset.Beginning(t)
		if whole {
			one, known = ipset.Read(t)
			known = known && isIP(t)
		}
		ok = ok && known
		n = n.Or(one)
	}
	return n, ok && len(n) > 0
}

// hostCondition compares the names of a host.
func (s *server) hostCondition(h *host, c *condition, x situation, byName bool) (list []situation, why string) {
	texts, whole, known := regex.Begins(c.pattern)
	if c.equal {
		texts, whole, known = []string{c.pattern}, true, true
	}
	if known && whole && !c.not {
		for _, t := range texts {
			s.adopt(h, strings.ToLower(t))
		}
	}
	unwritten := func(t string) bool { return !slices.Contains(h.names, strings.ToLower(t)) }
	if !c.not && !(known && whole) && (!known || slices.ContainsFunc(texts, unwritten)) && s.catches(h) {
		x.doubt = result.NowOpen + "the restriction applies only to the hostnames listed for this virtual host, not to others that match the pattern"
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
		y.match, ok = x.and(match{prefix: "/", hosts: []string{n}})
		y.never, y.groups = x.never || !ok, groups
		list = append(list, y)
	}
	switch {
	case c.not && !byName: // also for names that nobody knows
		if len(others) > 0 {
			x.except = append(slices.Clone(x.except), match{prefix: "/", hosts: others})
		}
		return []situation{x}, ""
	case list == nil && !known:
		return nil, "rules match hostnames, not hostname patterns"
	case list == nil:
		x.never = true
		return []situation{x}, ""
	}
	return list, ""
}

// catches says whether a host gets requests for names that its file does not have: it has *.DOMAIN, or is the first one of
// an address.
func (s *server) catches(h *host) bool {
	first := slices.IndexFunc(s.hosts, func(o *host) bool {
		return !o.mcmp && slices.ContainsFunc(o.addrs, func(a string) bool { return slices.Contains(h.addrs, a) })
	})
	return h == s.main || first >= 0 && s.hosts[first] == h || slices.ContainsFunc(h.names, func(n string) bool { return strings.HasPrefix(n, "*") })
}

// rewriteCondition collects a RewriteCond for the next RewriteRule.
func rewriteCondition(w *walk, d *source.Directive, s scope) {
	text := d.Arg(0)
	if strings.EqualFold(text, "expr") {
		c, ok := readExpression(d.Arg(1))
		if !ok {
			c.what = "this condition"
		}
		c.d = d
		w.conditions = append(w.conditions, c.flagged(d.Arg(2)))
		return
	}
	c := condition{d: d, what: "this condition"}
	if m := aVariable.FindStringSubmatch(text); m != nil {
		c.what = strings.ToUpper(m[1])
	}
	c.pattern, c.not = strings.CutPrefix(d.Arg(1), "!")
	switch {
	case slices.Contains([]string{"-f", "-d", "-s", "-l", "-F", "-U", "-L", "-h", "-x"}, c.pattern):
		if c.what = someFiles; nameOfOneFile.MatchString(text) {
			c.what = oneFile
		}
	case aComparison.MatchString(c.pattern):
		c.what = "a less-than, greater-than or integer comparison"
	case c.what == "REQUEST_FILENAME" && !s.located: // httpd knows no file yet
		c.what = "REQUEST_URI"
	}
	c.pattern, c.equal = strings.CutPrefix(c.pattern, "=")
	w.conditions = append(w.conditions, c.flagged(d.Arg(2)))
}

var (
	aVariable   = regexp.MustCompile(`^%\{([^{}]+)\}$`)
	aComparison = regexp.MustCompile(`^([<>]|-(eq|ne|lt|le|gt|ge)\b)`)
)

// flagged returns a condition with its flags.
func (c condition) flagged(flags string) condition {
	for f := range strings.SplitSeq(strings.ToUpper(strings.Trim(flags, "[]")), ",") {
		c.or = c.or || slices.Contains([]string{"OR", "ORNEXT"}, strings.TrimSpace(f))
		c.folds = c.folds || slices.Contains([]string{"NC", "NOCASE"}, strings.TrimSpace(f))
	}
	return c
}

// expression matches a comparison of <If>.
var expression = regexp.MustCompile(`^\s*(!?)\s*%\{([\w:-]+)\}\s*(==|=|!=|=~|!~|-ipmatch|-strmatch|-eq)\s*(?:'([^']*)'|"([^"]*)"|m#([^#]*)#|/((?:[^/\\]|\\.)*)/|(\w+))(i?)\s*$`)

// ofAddress matches the short form for the address of a client: -R '10.0.0.0/8'.
var ofAddress = regexp.MustCompile(`^\s*(!?)\s*-R\s*['"]?([^'"\s]+)['"]?\s*$`)

// readExpression reads the condition of an <If>, if it is one comparison.
func readExpression(text string) (c condition, ok bool) {
	if m := ofAddress.FindStringSubmatch(text); m != nil {
		return condition{what: "REMOTE_ADDR", pattern: m[2], equal: true, not: m[1] != ""}, true
	}
	m := expression.FindStringSubmatch(text)
	if m == nil || m[3] == "-strmatch" {
		return c, false
	}
	last := len(m) - 1
	c = condition{what: strings.ToUpper(m[2]), pattern: strings.Join(m[4:last], ""), equal: !strings.HasSuffix(m[3], "~"),
		not: (m[1] != "") != (m[3][0] == '!'), folds: m[last] != ""}
	c.pattern = strings.ReplaceAll(c.pattern, `\/`, "/")
	return c, true
}
