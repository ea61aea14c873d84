package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A Rule is an element of shared.rules. It consists of matchers and of keys that specify how a
// matching request is handled. Each key is taken from the first matching rule that sets it.
//
// The first six fields exist in every schema version. The others require schema version 3, and
// RewriteResponse and the fields after it version 4.
type Rule struct {
	Hosts      []string
	PathPrefix string
	Action     string // route, reject, redirect, files or respond; "" if the rule only sets other keys
	Balancer   string
	Status     int
	To         string

	Path     string   // matches only requests with exactly this path
	Ports    []int    // matches the port of the listener that accepted the request
	Methods  []string // HTTP methods, such as POST
	Clients  []string // matches clients in these networks
	Scheme   string   // matches requests with this scheme: http or https
	KeepPath bool     // for a redirect: append the rest of the path after PathPrefix, and the query, to the To URL

	AllowClients      []string // networks that are allowed access, or "all" or "none"
	ClientCertificate string   // "required" or "none"
	RedirectToHTTPS   *bool
	ReplacePrefix     string // replaces PathPrefix in the forwarded request
	BodyBytes         *int64 // request body limit; 0 means unlimited
	ResponseTimeout   int64  // in milliseconds; 0 if not set
	RequestHeaders    HeaderChanges
	ResponseHeaders   HeaderChanges
	ErrorPages        []ErrorPage

	RewriteResponse *bool // whether URLs and cookie paths in responses are rewritten; nil if not set

	Auth      Auth
	RateLimit RateLimit

	Root     string // for the action files: the directory on each replica
	Index    string // for the action files: the file that is served for a directory; "" for the default
	Fallback string // for the action files: "workers", a path below Root, or ""
	Compress *bool  // nil if not set

	HostPatterns bool        // Hosts has a pattern such as www.*, which older versions would take literally
	PathRegex    string      // matches the decoded path
	When         []Condition // matches requests that satisfy all conditions
	RewritePath  string      // template of the forwarded path
	RewriteQuery *string     // template of the forwarded query; nil if not set

	ReplaceWorkerErrors []string // statuses of worker responses that get an error page, or "all" or "none"
	AJPAttributes       []Header // request attributes for AJP workers
	EncodedSlash        string   // "reject", "keep" or "decode"
	UpgradeProtocols    []string // protocols that clients can upgrade to, or "*" or "none"

	RequestHeaderFiles []Header // request headers, each with the file on the replicas that holds its value
	Trace              *bool    // nil if not set

	EncodedBackslash string // "reject" or "keep"; requires schema version 6

	Judge *bool // whether outcomes count for alerts, outliers and deployments; nil if not set; requires schema version 8

	// The following fields, and Auth.RequestHeaders, require schema version 10.
	Body          string // for the action respond; can contain variables and captures
	Precompressed bool   // for the action files: serve a file's compressed siblings
	Log           *bool  // whether successful requests appear in the access log; nil if not set

	Cache Cache // requires schema version 11
}

// HeaderChanges lists a rule's changes to the request or response headers. For rule precedence,
// each header name is a separate key.
type HeaderChanges struct {
	Set, Add []Header
	Remove   []string
	Edit     []HeaderEdit // requires schema version 4
}

// A HeaderEdit replaces the first match of Regex, or all matches, in each header with the given name.
type HeaderEdit struct {
	Name, Regex, Replacement string
	All                      bool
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
var ruleFields = fieldTable[Rule]{
	newField("hosts", func(r *Rule) *[]string { return &r.Hosts }, hostsCodec, nil, nil),
	newField("path_prefix", func(r *Rule) *string { return &r.PathPrefix }, pathCodec, "", nil),
	newField("action", func(r *Rule) *string { return &r.Action }, stringCodec, "", validator(badAction, oneOf("", "route", "reject", "redirect", "files", "respond"))),
	newField("balancer", func(r *Rule) *string { return &r.Balancer }, balancerCodec, "", nil),
	newField("status", func(r *Rule) *int { return &r.Status }, intCodec, 0, nil),
	newField("to", func(r *Rule) *string { return &r.To }, targetCodec, "", nil),
	sinceSchema(3, fieldTable[Rule]{
		newField("path", func(r *Rule) *string { return &r.Path }, pathCodec, "", nil),
		newField("ports", func(r *Rule) *[]int { return &r.Ports }, portsCodec, nil, validator("a rule's ports must be 1 to 65535", allSatisfy(isPort))),
		newField("methods", func(r *Rule) *[]string { return &r.Methods }, stringsCodec, nil, nil),
		newField("clients", func(r *Rule) *[]string { return &r.Clients }, networksCodec, nil, nil),
		newField("scheme", func(r *Rule) *string { return &r.Scheme }, stringCodec, "", validator("a rule's scheme must be http or https", oneOf("", "http", "https"))),
		newField("keep_path", func(r *Rule) *bool { return &r.KeepPath }, boolCodec, false, nil),
		sinceSchema(3, policyFields),
	}),
}

const badAction = "a rule's action must be route, reject or redirect"

var policyFields = fieldTable[Rule]{
	newField("allow_clients", func(r *Rule) *[]string { return &r.AllowClients }, networksCodec, nil, nil),
	newField("client_certificate", func(r *Rule) *string { return &r.ClientCertificate }, stringCodec, "",
		validator("a rule's client_certificate must be required or none", oneOf("", "required", "none"))),
	newField("redirect_to_https", func(r *Rule) **bool { return &r.RedirectToHTTPS }, autoBoolCodec, nil, nil),
	newField("replace_prefix", func(r *Rule) *string { return &r.ReplacePrefix }, pathCodec, "", nil),
	newField("body_bytes", func(r *Rule) **int64 { return &r.BodyBytes }, autoBytesCodec, nil,
		validator("a rule's body_bytes has bad value", func(v *int64) bool { return v == nil || *v >= 0 })),
	newField("response_timeout", func(r *Rule) *int64 { return &r.ResponseTimeout }, millisCodec, 0, validator("a duration has bad value", notNegative[int64])),
	newField("request_headers.set", func(r *Rule) *[]Header { return &r.RequestHeaders.Set }, headersCodec, nil, headerFields.checkAll),
	newField("request_headers.add", func(r *Rule) *[]Header { return &r.RequestHeaders.Add }, headersCodec, nil, headerFields.checkAll),
	newField("request_headers.remove", func(r *Rule) *[]string { return &r.RequestHeaders.Remove }, headerNamesCodec, nil, validator(badHeader, allSatisfy(isHeaderName))),
	newField("response_headers.set", func(r *Rule) *[]Header { return &r.ResponseHeaders.Set }, headersCodec, nil, headerFields.checkAll),
	newField("response_headers.add", func(r *Rule) *[]Header { return &r.ResponseHeaders.Add }, headersCodec, nil, headerFields.checkAll),
	newField("response_headers.remove", func(r *Rule) *[]string { return &r.ResponseHeaders.Remove }, headerNamesCodec, nil, validator(badHeader, allSatisfy(isHeaderName))),
	newField("error_pages", func(r *Rule) *[]ErrorPage { return &r.ErrorPages }, listCodec(pageFields), nil, pageFields.checkAll),
	sinceSchema(4, fieldTable[Rule]{
		newField("rewrite_response", func(r *Rule) **bool { return &r.RewriteResponse }, autoBoolCodec, nil, nil),
		{group: authFields},
		newField("root", func(r *Rule) *string { return &r.Root }, pathCodec, "", nil),
		newField("index", func(r *Rule) *string { return &r.Index }, pathCodec, "", nil),
		newField("fallback", func(r *Rule) *string { return &r.Fallback }, fallbackCodec, "", nil),
		newField("compress", func(r *Rule) **bool { return &r.Compress }, autoBoolCodec, nil, nil),
		newField("hosts pattern", func(r *Rule) *bool { return &r.HostPatterns }, boolCodec, false, nil),
		newField("path_regex", func(r *Rule) *string { return &r.PathRegex }, textCodec, "", nil),
		newField("when", func(r *Rule) *[]Condition { return &r.When }, listCodec(conditionFields), nil, conditionFields.checkAll),
		newField("rewrite_path", func(r *Rule) *string { return &r.RewritePath }, targetCodec, "", nil),
		newField("rewrite_query", func(r *Rule) **string { return &r.RewriteQuery }, optionalTextCodec, nil, nil),
		newField("request_headers.edit", func(r *Rule) *[]HeaderEdit { return &r.RequestHeaders.Edit }, listCodec(editFields), nil, editFields.checkAll),
		newField("response_headers.edit", func(r *Rule) *[]HeaderEdit { return &r.ResponseHeaders.Edit }, listCodec(editFields), nil, editFields.checkAll),
		newField("replace_worker_errors", func(r *Rule) *[]string { return &r.ReplaceWorkerErrors }, stringsCodec, nil, nil),
		newField("ajp_attributes", func(r *Rule) *[]Header { return &r.AJPAttributes }, headersCodec, nil, headerFields.checkAll),
		newField("encoded_slash", func(r *Rule) *string { return &r.EncodedSlash }, stringCodec, "",
			validator("a rule's encoded_slash must be reject, keep or decode", oneOf("", "reject", "keep", "decode"))),
		newField("upgrade_protocols", func(r *Rule) *[]string { return &r.UpgradeProtocols }, stringsCodec, nil, nil),
		sinceSchema(5, fieldTable[Rule]{
			newField("request_header_files", func(r *Rule) *[]Header { return &r.RequestHeaderFiles }, headersCodec, nil, headerFields.checkAll),
			newField("trace", func(r *Rule) **bool { return &r.Trace }, autoBoolCodec, nil, nil),
			sinceSchema(6, fieldTable[Rule]{
				newField("encoded_backslash", func(r *Rule) *string { return &r.EncodedBackslash }, stringCodec, "",
					validator("a rule's encoded_backslash must be reject or keep", oneOf("", "reject", "keep"))),
				sinceSchema(8, fieldTable[Rule]{
					newField("judge", func(r *Rule) **bool { return &r.Judge }, autoBoolCodec, nil, nil),
					sinceSchema(10, fieldTable[Rule]{
						newField("body", func(r *Rule) *string { return &r.Body }, textCodec, "", nil),
						newField("auth.request_headers", func(r *Rule) *[]Header { return &r.Auth.RequestHeaders }, headersCodec, nil, headerFields.checkAll),
						newField("precompressed", func(r *Rule) *bool { return &r.Precompressed }, boolCodec, false, nil),
						newField("log", func(r *Rule) **bool { return &r.Log }, autoBoolCodec, nil, nil),
						sinceSchema(cacheSchema, cacheFields),
					}),
				}),
			}),
		}),
	}),
}

const badHeader = "a header has bad value"

var headerFields = fieldTable[Header]{
	newField("name", func(h *Header) *string { return &h.Name }, stringCodec.withRename(Names.renameHeader), "", validator(badHeader, isHeaderName)),
	newField("value", func(h *Header) *string { return &h.Value }, textCodec, "", validator(badHeader, isHeaderValue)),
}

var editFields = fieldTable[HeaderEdit]{
	newField("name", func(e *HeaderEdit) *string { return &e.Name }, stringCodec.withRename(Names.renameHeader), "", validator(badHeader, isHeaderName)),
	newField("regex", func(e *HeaderEdit) *string { return &e.Regex }, textCodec, "", nil),
	newField("replacement", func(e *HeaderEdit) *string { return &e.Replacement }, textCodec, "", validator(badHeader, isHeaderValue)),
	newField("all", func(e *HeaderEdit) *bool { return &e.All }, boolCodec, false, nil),
}

var pageFields = fieldTable[ErrorPage]{
	newField("status", func(p *ErrorPage) *int { return &p.Status }, intCodec, 0,
		validator("the status of an error page must be 400 to 599", func(v int) bool { return v >= 400 && v <= 599 })),
	newField("text", func(p *ErrorPage) *string { return &p.Text }, textCodec, "", nil),
}

// Codecs for the value types that only rules use.
var (
	portsCodec = fieldCodec[[]int]{
		write: func(w *canonical.Writer, list []int) {
			w.Array(len(list))
			for _, port := range list {
				w.Int(int64(port))
			}
		},
		read:  func(r *canonical.Reader) []int { return canonical.ReadList(r, func() int { return int(r.Int()) }) },
		same:  slices.Equal[[]int],
		clone: slices.Clone[[]int],
		size:  func(list []int) int { return 3 * len(list) },
	}
	autoBytesCodec = fieldCodec[*int64]{
		write: canonical.WriteOpt[int64],
		read:  canonical.ReadOpt[int64],
		text:  orAuto(func(n int64) string { return strconv.FormatInt(n, 10) }),
		clone: clonePtr[int64],
	}
	networksCodec    = stringsCodec.withRename(func(n Names, list []string) []string { return mapSlice(list, n.renameNetwork) })
	headersCodec     = listCodec(headerFields)
	headerNamesCodec = stringsCodec.withRename(func(n Names, list []string) []string { return mapSlice(list, n.renameHeader) })
	textCodec        = stringCodec.withRename(func(n Names, v string) string { return n("text", v) })
	fallbackCodec    = stringCodec.withRename(func(n Names, v string) string {
		if v == "workers" {
			return v
		}
		return pathCodec.rename(n, v)
	})
)

func isPort(v int) bool { return v >= 1 && v <= 65535 }

// isHeaderName reports whether name is non-empty and cannot break the syntax of a header line.
func isHeaderName(name string) bool {
	for i := range len(name) {
		if b := name[i]; b <= ' ' || b >= 0x7f || b == ':' {
			return false
		}
	}
	return name != ""
}

// isHeaderValue reports whether value has no control characters other than tab.
func isHeaderValue(value string) bool { return !hasControlChars(strings.ReplaceAll(value, "\t", "")) }

func allSatisfy[T any](be func(T) bool) func([]T) bool {
	return func(list []T) bool { return !slices.ContainsFunc(list, func(v T) bool { return !be(v) }) }
}

// schema1MaxRules is the maximum number of rules in schema versions 1 and 2.
const schema1MaxRules = 1000

// checkRules returns the reason why rules are invalid in the given schema version, or "".
func checkRules(rules []Rule, version uint16) string {
	if version < 3 && len(rules) > schema1MaxRules {
		return "too many rules"
	}
	if len(rules) > MaxRules {
		return "too many rules: there may be " + strconv.Itoa(MaxRules)
	}
	silent := new(Rule)
	for i := range rules {
		r := &rules[i]
		if why := unsupportedRuleField(rules, i, version); why != "" {
			return why
		}
		if r.Action == "" && policyFields.same(r, silent) {
			return badAction
		}
		// Without a root, files is an unknown action, as it is in the schema versions before 4.
		if r.Action == "files" && r.Root == "" {
			return badAction
		}
		if r.Action == "respond" && version < respondSchema {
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
func unsupportedRuleField(rules []Rule, i int, version uint16) string {
	key := ruleFields.unsupportedField(&rules[i], version)
	if key != "" {
		return ruleNeedsUpgrade(i, key)
	}
	if version < 8 && slices.ContainsFunc(rules[i].When, func(c Condition) bool { return c.Field == registeredBalancerField }) {
		return ruleNeedsUpgrade(i, "when with "+registeredBalancerField)
	}
	return ""
}

func ruleNeedsUpgrade(rule int, what string) string {
	return needsUpgrade("rules[" + strconv.Itoa(rule) + "]." + what)
}

// needsUpgrade returns the reason for rejecting a key below `shared` that the cluster's schema
// version does not support.
func needsUpgrade(key string) string { return "shared." + key + " is new: upgrade all replicas first" }

// unsupportedField describes the first setting that the given schema version cannot represent. It
// returns "" if there is none.
func (s *Settings) unsupportedField(version uint16) string {
	if key := settingsFields.unsupportedField(s, version); key != "" {
		return needsUpgrade(key)
	}
	if version < dnsChallengeSchema && s.ACME.UsesDNS() {
		return needsUpgrade("acme with a wildcard or dns-01")
	}
	for i := range s.Rules {
		if why := unsupportedRuleField(s.Rules, i, version); why != "" {
			return why
		}
	}
	return unsupportedApplicationField(s.Applications, version)
}

// describeListChanges summarises the difference between a and b, for example as " (rules[2]:
// status, to)". Removed items are identified by their index in a. It returns "" if the lists are
// equal.
func describeListChanges[R any](key string, fields fieldTable[R], a, b []R) string {
	first, rest := 0, min(len(a), len(b))
	for first < rest && fields.same(&a[first], &b[first]) {
		first++
	}
	after := 0 // number of unchanged items at the end of both lists
	for first+after < rest && fields.same(&a[len(a)-1-after], &b[len(b)-1-after]) {
		after++
	}
	was, is := len(a)-after-first, len(b)-after-first
	many := is
	if is == 0 {
		many = was
	}
	where := key + "[" + strconv.Itoa(first) + "]"
	if many > 1 {
		where += " to [" + strconv.Itoa(first+many-1) + "]"
	}
	switch {
	case was == 0 && is == 0:
		return ""
	case was == 1 && is == 1:
		var keys []string
		for l := range fields.fields() {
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
