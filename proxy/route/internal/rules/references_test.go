package rules

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/proxy/route/internal/reason"
)

// storedValues is the ruletext.ValueSource of a Matched.
type storedValues struct{ *Matched }

func (storedValues) FileValue(string) string { return "" }
func (storedValues) ClientSubject() string   { return "CN=alice" }

// headerText returns the lines that a list of changes adds.
func headerText(m *Matched, changes rewrite.Headers) string {
	head, _ := changes.Request(nil, 0, 0, &ruletext.Values{Source: storedValues{m}})
	return strings.TrimSuffix(strings.ReplaceAll(string(head), "\r\n", "|"), "|")
}

func setting(name, value string) fsm.HeaderChanges {
	return fsm.HeaderChanges{Set: []fsm.Header{{Name: name, Value: value}}}
}

func TestHeaderValuesTakeTheOriginalRequestAsText(t *testing.T) {
	s := compile(
		fsm.Rule{PathRegex: "^/path/(.*)", RewritePath: "/new", RequestHeaders: setting("A", "$1")},
		fsm.Rule{PathPrefix: "/uri", ReplacePrefix: "/new", RequestHeaders: setting("A", "$request_uri $query")},
		fsm.Rule{When: []fsm.Condition{{Query: "q", Regex: "(?P<v>.*)"}}, RequestHeaders: setting("A", "${v}")},
		fsm.Rule{When: []fsm.Condition{{Header: "B", Regex: "^x(?P<v>.*)"}}, RequestHeaders: setting("A", "${v}")},
	)
	var m Matched
	for request, want := range map[string]string{
		"/path/a/b;c=1":                  "A: a/b",
		"/path/%0D%0AX:%20%22%3C%3B%25é": "A: %0D%0AX:%20%22%3C%3B%25%C3%A9",
		`/uri/%61;b?c="<'&d=%0A`:         "A: /uri/%61;b?c=%22%3C%27&d=%0A c=%22%3C%27&d=%0A",
		"/?q=a%2Bb/c=%0A%2C+":            "A: a+b/c=%0A%2C%20",
		`/ | B: other | B: x"a, b"`:      `A: "a, b"`,
	} {
		f, _ := requestWithHeaders(request)
		s.Match(f, &m)
		if got := headerText(&m, m.Request); got != want {
			t.Errorf("%s: got %s, want %s", request, got, want)
		}
		m.Reset()
	}
}

func FuzzCapturesInHeaders(f *testing.F) {
	f.Add("/a%0D%0A%22?q=%0A%3C'")
	s := compile(fsm.Rule{PathRegex: "(.*)", RequestHeaders: setting("A", "$1$request_uri")},
		fsm.Rule{When: []fsm.Condition{{Query: "q", Regex: "(?P<v>.*)"}}, ResponseHeaders: setting("A", "${v}$query")})
	f.Fuzz(func(t *testing.T, target string) {
		request, why := requestWithHeaders(target)
		if why != reason.None {
			return
		}
		var m Matched
		s.Match(request, &m)
		v := &ruletext.Values{Source: storedValues{&m}}
		got := m.Request.Value("A", v) + m.Response.Value("A", v)
		if strings.ContainsFunc(got, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune("\"'<>\\`", r) }) {
			t.Errorf("got %q", got)
		}
	})
}

func TestSubjectHeaderIsAnIdentityHeaderAndNeedsACertificate(t *testing.T) {
	s := compile(fsm.Rule{PathPrefix: "/api", RequestHeaders: setting("X-Subject", "$client_subject")},
		fsm.Rule{RequestHeaders: setting("X-Subject", "later")})
	if !s.IdentityHeaders.Drops("x_subject") {
		t.Error("clients can send the header")
	}
	for hasCertificate, want := range map[bool]string{true: "X-Subject: CN=alice", false: ""} {
		f, _ := requestWithHeaders("/api")
		f.Certificate = hasCertificate
		var m Matched
		s.Match(f, &m)
		if got := headerText(&m, m.Request); got != want {
			t.Errorf("certificate %t: got %q, want %q", hasCertificate, got, want)
		}
	}
}

func TestAuthenticationOfARewrittenPathHasItsCaptures(t *testing.T) {
	auth := fsm.Auth{Type: "forward", RequestHeaders: []fsm.Header{{Name: "Tenant", Value: "$1"}}}
	s := compile(fsm.Rule{Path: "/short", RewritePath: "/tenants/blue"}, fsm.Rule{PathRegex: "^/tenants/(.*)", Auth: auth})
	f, _ := requestWithHeaders("/short")
	var m Matched
	s.Match(f, &m)
	if got := headerText(&m, m.Auth(0).ServiceHeaders); got != "Tenant: blue" {
		t.Errorf("got %q", got)
	}
}

func TestResponsesVaryByTheHeaderThatARuleReflects(t *testing.T) {
	reflecting := func(c fsm.Condition) fsm.Rule {
		return fsm.Rule{PathPrefix: "/api", When: []fsm.Condition{c}, ResponseHeaders: setting("A", "${v}")}
	}
	s := compile(
		reflecting(fsm.Condition{Header: "origin", Regex: "^(?P<v>a)$"}),
		reflecting(fsm.Condition{Header: "Origin", Regex: "^(?P<v>b)$"}),
		fsm.Rule{PathPrefix: "/api/own", ResponseHeaders: setting("Vary", "Accept")},
		fsm.Rule{PathPrefix: "/api/files", Action: "files", Root: "/srv", Fallback: "workers", ResponseHeaders: setting("B", "1")},
		fsm.Rule{Path: "/me", When: []fsm.Condition{{Cookie: "user", Regex: "(?P<v>.+)"}}, Action: "respond", Body: "${v}"},
	)
	var m Matched
	for _, c := range [][2]string{
		{"/api | Origin: a", "A: a|Vary: Origin"},
		{"/api | Origin: c", "Vary: Origin"},
		{"/api", "Vary: Origin"},
		{"/other | Origin: a", ""},
		{"/api/own", "Vary: Accept|Vary: Origin"},
		{"/api/files", "Vary: Origin"},
		{"/me", "Vary: Cookie"},
	} {
		f, _ := requestWithHeaders(c[0])
		s.Match(f, &m)
		if m.ServesFiles() {
			m.FallBack()
		}
		if got := headerText(&m, m.Response); got != c[1] || m.Any() != (got != "") {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
		m.Reset()
	}
}

func TestFixedResponseDoesNotHideARejectionOfARewrittenPath(t *testing.T) {
	s := compile(fsm.Rule{Path: "/short", RewritePath: "/manager"}, fsm.Rule{Path: "/manager", Action: "respond"},
		fsm.Rule{PathPrefix: "/manager", Action: "reject"})
	f, _ := requestWithHeaders("/short")
	if got := judge(s, f); got.Why != reason.Rejected {
		t.Errorf("got %s", got.Why)
	}
}
