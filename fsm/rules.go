package fsm

import (
	"slices"
	"strconv"
	"strings"
)

// A Rule is an element of shared.rules. It consists of matchers and of keys that specify how a
// matching request is handled. Each key is taken from the first matching rule that sets it.
//
// The first six fields exist in every schema version. The others require schema version 3, and
// RewriteResponse version 4.
type Rule struct {
	Hosts      []string
	PathPrefix string
	Action     string // route, reject or redirect; "" if the rule only sets other keys
	Balancer   string
	Status     int
	To         string

	Path     string   // matches the path exactly
	Ports    []int    // listener ports
	Methods  []string // HTTP methods, such as POST
	Clients  []string // client networks
	Scheme   string   // http, https
	KeepPath bool     // redirect: append the path after PathPrefix, and the query, to To

	AllowClients      []string // networks, or "all" or "none"
	ClientCertificate string   // required, none
	RedirectToHTTPS   *bool
	ReplacePrefix     string // replaces PathPrefix in the forwarded request
	BodyBytes         *int64 // request body limit; 0 means unlimited
	ResponseTimeout   int64  // ms; 0 if not set
	RequestHeaders    HeaderChanges
	ResponseHeaders   HeaderChanges
	ErrorPages        []ErrorPage

	RewriteResponse *bool // whether URLs and cookie paths in responses are rewritten; nil if not set
}

// HeaderChanges lists a rule's changes to the request or response headers. For rule precedence,
// each header name is a separate key.
type HeaderChanges struct {
	Set, Add []Header
	Remove   []string
}

// A Header is one header field. Value can contain variables such as $client_ip.
type Header struct{ Name, Value string }

// An ErrorPage is the body of an error response that quorate generates. Text can contain variables.
type ErrorPage struct {
	Status int
	Text   string
}

// ruleFields lists the fields of a rule in encoding order: the matchers and the action first, then
// the remaining keys in policyFields.
var ruleFields = table[Rule]{
	field("hosts", func(r *Rule) *[]string { return &r.Hosts }, hostList, nil, nil),
	field("path_prefix", func(r *Rule) *string { return &r.PathPrefix }, contextPath, "", nil),
	field("action", func(r *Rule) *string { return &r.Action }, word, "", must(badAction, in("", "route", "reject", "redirect"))),
	field("balancer", func(r *Rule) *string { return &r.Balancer }, balancerName, "", nil),
	field("status", func(r *Rule) *int { return &r.Status }, number, 0, nil),
	field("to", func(r *Rule) *string { return &r.To }, target, "", nil),
	later(3, table[Rule]{
		field("path", func(r *Rule) *string { return &r.Path }, contextPath, "", nil),
		field("ports", func(r *Rule) *[]int { return &r.Ports }, ports, nil, must("a rule's ports must be 1 to 65535", each(port))),
		field("methods", func(r *Rule) *[]string { return &r.Methods }, words, nil, nil),
		field("clients", func(r *Rule) *[]string { return &r.Clients }, networks, nil, nil),
		field("scheme", func(r *Rule) *string { return &r.Scheme }, word, "", must("a rule's scheme must be http or https", in("", "http", "https"))),
		field("keep_path", func(r *Rule) *bool { return &r.KeepPath }, yesNo, false, nil),
		later(3, policyFields),
	}),
}

const badAction = "a rule's action must be route, reject or redirect"

var policyFields = table[Rule]{
	field("allow_clients", func(r *Rule) *[]string { return &r.AllowClients }, networks, nil, nil),
	field("client_certificate", func(r *Rule) *string { return &r.ClientCertificate }, word, "",
		must("a rule's client_certificate must be required or none", in("", "required", "none"))),
	field("redirect_to_https", func(r *Rule) **bool { return &r.RedirectToHTTPS }, autoBool, nil, nil),
	field("replace_prefix", func(r *Rule) *string { return &r.ReplacePrefix }, contextPath, "", nil),
	field("body_bytes", func(r *Rule) **int64 { return &r.BodyBytes }, autoBytes, nil,
		must("a rule's body_bytes has bad value", func(v *int64) bool { return v == nil || *v >= 0 })),
	field("response_timeout", func(r *Rule) *int64 { return &r.ResponseTimeout }, span, 0, must("a duration has bad value", notNegative[int64])),
	field("request_headers.set", func(r *Rule) *[]Header { return &r.RequestHeaders.Set }, headers, nil, headerFields.checkAll),
	field("request_headers.add", func(r *Rule) *[]Header { return &r.RequestHeaders.Add }, headers, nil, headerFields.checkAll),
	field("request_headers.remove", func(r *Rule) *[]string { return &r.RequestHeaders.Remove }, headerNames, nil, must(badHeader, each(headerName))),
	field("response_headers.set", func(r *Rule) *[]Header { return &r.ResponseHeaders.Set }, headers, nil, headerFields.checkAll),
	field("response_headers.add", func(r *Rule) *[]Header { return &r.ResponseHeaders.Add }, headers, nil, headerFields.checkAll),
	field("response_headers.remove", func(r *Rule) *[]string { return &r.ResponseHeaders.Remove }, headerNames, nil, must(badHeader, each(headerName))),
	field("error_pages", func(r *Rule) *[]ErrorPage { return &r.ErrorPages }, listOf(pageFields), nil, pageFields.checkAll),
	later(4, table[Rule]{
		field("rewrite_response", func(r *Rule) **bool { return &r.RewriteResponse }, autoBool, nil, nil),
	}),
}

const badHeader = "a header has bad value"

var headerFields = table[Header]{
	field("name", func(h *Header) *string { return &h.Name }, word.named(Names.header), "", must(badHeader, headerName)),
	field("value", func(h *Header) *string { return &h.Value }, anyText, "", must(badHeader, oneLine)),
}

var pageFields = table[ErrorPage]{
	field("status", func(p *ErrorPage) *int { return &p.Status }, number, 0,
		must("the status of an error page must be 400 to 599", func(v int) bool { return v >= 400 && v <= 599 })),
	field("text", func(p *ErrorPage) *string { return &p.Text }, anyText, "", nil),
}

// Codecs for the value types that only rules use.
var (
	ports = kind[[]int]{
		write: func(w *writer, list []int) {
			w.array(len(list))
			for _, port := range list {
				w.int(int64(port))
			}
		},
		read:  func(r *reader) []int { return readList(r, func() int { return int(r.int()) }) },
		same:  slices.Equal[[]int],
		clone: slices.Clone[[]int],
		size:  func(list []int) int { return 3 * len(list) },
	}
	autoBytes = kind[*int64]{
		write: writeOpt[int64],
		read:  readOpt[int64],
		text:  orAuto(func(n int64) string { return strconv.FormatInt(n, 10) }),
		clone: clonePtr[int64],
	}
	networks    = words.named(func(n Names, list []string) []string { return renamed(list, n.network) })
	headers     = listOf(headerFields)
	headerNames = words.named(func(n Names, list []string) []string { return renamed(list, n.header) })
	anyText     = word.named(func(n Names, v string) string { return n("text", v) })
)

func port(v int) bool { return v >= 1 && v <= 65535 }

// isHeaderName reports whether name is non-empty and cannot break the syntax of a header line.
func headerName(name string) bool {
	for i := range len(name) {
		if b := name[i]; b <= ' ' || b >= 0x7f || b == ':' {
			return false
		}
	}
	return name != ""
}

// isHeaderValue reports whether value has no control characters other than tab.
func oneLine(value string) bool { return !control(strings.ReplaceAll(value, "\t", "")) }

func each[T any](be func(T) bool) func([]T) bool {
	return func(list []T) bool { return !slices.ContainsFunc(list, func(v T) bool { return !be(v) }) }
}

// schema1MaxRules is the maximum number of rules in schema versions 1 and 2.
const firstMaxRules = 1000

// checkRules returns the reason why rules are invalid in the given schema version, or "".
func checkRules(rules []Rule, version uint16) string {
	if version < 3 && len(rules) > firstMaxRules {
		return "too many rules"
	}
	if len(rules) > maxRules {
		return "too many rules: there may be " + strconv.Itoa(maxRules)
	}
	silent := new(Rule)
	for i := range rules {
		r := &rules[i]
		if why := newerRule(rules, i, version); why != "" {
			return why
		}
		if r.Action == "" && policyFields.same(r, silent) {
			return badAction
		}
		if mess := ruleFields.check(r); mess != "" {
			return mess
		}
	}
	return ""
}

// unsupportedRuleField describes the first field of rules[i] that the given schema version cannot
// represent. It returns "" if there is none.
func newerRule(rules []Rule, i int, version uint16) string {
	key := ruleFields.newer(&rules[i], version)
	if key == "" {
		return ""
	}
	return isNew(i, key)
}

func isNew(rule int, what string) string {
	return needsUpgrade("rules[" + strconv.Itoa(rule) + "]." + what)
}

// needsUpgrade returns the reason for rejecting a key below `shared` that the cluster's schema
// version does not support.
func needsUpgrade(key string) string { return "shared." + key + " is new: upgrade all replicas first" }

// unsupportedField describes the first setting that the given schema version cannot represent. It
// returns "" if there is none.
func (s *Settings) newer(version uint16) string {
	if key := settings.newer(s, version); key != "" {
		return needsUpgrade(key)
	}
	for i := range s.Rules {
		if why := newerRule(s.Rules, i, version); why != "" {
			return why
		}
	}
	return ""
}

// describeRuleChanges summarises the difference between a and b, for example as " (rules[2]:
// status, to)". Removed rules are identified by their index in a. It returns "" if the lists are
// equal.
func changedRules(a, b []Rule) string {
	first, rest := 0, min(len(a), len(b))
	for first < rest && ruleFields.same(&a[first], &b[first]) {
		first++
	}
	after := 0 // length of the common suffix
	for first+after < rest && ruleFields.same(&a[len(a)-1-after], &b[len(b)-1-after]) {
		after++
	}
	was, is := len(a)-after-first, len(b)-after-first
	many := is
	if is == 0 {
		many = was
	}
	where := "rules[" + strconv.Itoa(first) + "]"
	if many > 1 {
		where += " to [" + strconv.Itoa(first+many-1) + "]"
	}
	switch {
	case was == 0 && is == 0:
		return ""
	case was == 1 && is == 1:
		var keys []string
		for l := range ruleFields.fields() {
			if !l.same(&a[first], &b[first]) {
				keys = append(keys, l.key)
			}
		}
		return " (" + where + ": " + strings.Join(keys, ", ") + ")"
	case was == 0:
		return " (" + where + " added)"
	case is == 0:
		return " (" + where + " removed)"
	}
	return " (" + where + " changed)"
}
