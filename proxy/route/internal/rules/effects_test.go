package rules

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/reason"
)

// matchRules returns the effect of the rules on a request for a target.
func matchRules(t *testing.T, target string, rules ...fsm.Rule) (*Matched, *Request) {
	t.Helper()
	f, why := requestWithHeaders(target)
	if why != reason.None {
		t.Fatal(target, why)
	}
	m := new(Matched)
	compile(rules...).Match(f, m)
	return m, f
}

var basicAuth = fsm.Auth{Type: "basic", File: "/etc/users"}

func TestSwitchesHaveADefaultAndFollowTheirRule(t *testing.T) {
	for _, c := range []struct {
		value *bool
		want  [4]bool
	}{
		{nil, [4]bool{false, true, true, false}},
		{new(true), [4]bool{true, true, true, true}},
		{new(false), [4]bool{false, false, false, true}},
	} {
		m, _ := matchRules(t, "/", fsm.Rule{Action: "route", Compress: c.value, Trace: c.value, RewriteResponse: c.value, RedirectToHTTPS: c.value})
		compresses, _ := m.Compression()
		if got := [4]bool{compresses, m.Traces(), m.RewritesResponse(), m.SaysHTTPS()}; got != c.want {
			t.Errorf("got %v, want %v", got, c.want)
		}
	}
}

func TestOnlyListedErrorsOfAWorkerAreReplaced(t *testing.T) {
	for list, want := range map[string][]int{"": nil, "none": nil, "all": {400, 503, 599}, "399 503": {503}} {
		m, _ := matchRules(t, "/", fsm.Rule{Action: "route", ReplaceWorkerErrors: strings.Fields(list)})
		got := slices.DeleteFunc([]int{399, 400, 503, 599, 600}, func(status int) bool { return !m.ReplacesWorkerError(status) })
		if !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", list, got, want)
		}
	}
}

func TestUpgradeProtocolsComeFromTheRule(t *testing.T) {
	for list, want := range map[string]string{
		"":              "[] false false",
		"none":          "[] true false",
		"h2c":           "[h2c] true false",
		"h2c WebSocket": "[h2c WebSocket] true true",
		"*":             "[*] true true",
	} {
		m, _ := matchRules(t, "/", fsm.Rule{Action: "route", UpgradeProtocols: strings.Fields(list)})
		protocols, isSet := m.UpgradeProtocols()
		if got := fmt.Sprint(protocols, isSet, m.set.AllowsWebSockets()); got != want {
			t.Errorf("%q: got %s, want %s", list, got, want)
		}
	}
}

func TestFirstRuleProvidesEachValidAJPAttribute(t *testing.T) {
	m, _ := matchRules(t, "/",
		fsm.Rule{AJPAttributes: []fsm.Header{{Name: "a", Value: "1"}, {Name: "javax.servlet.include.path_info", Value: "/x"}, {Name: "c", Value: "${"}}},
		fsm.Rule{AJPAttributes: []fsm.Header{{Name: "b", Value: "2"}, {Name: "a", Value: "2"}}})
	var names []string
	for name := range m.AJPAttributes {
		names = append(names, name)
	}
	if !slices.Equal(names, []string{"a", "b"}) {
		t.Errorf("got %q", names)
	}
	if got := m.appliedAttributes(m.effective[1]); !slices.Equal(got, []string{"ajp_attributes b"}) {
		t.Errorf("the second rule provides %q", got)
	}
}

func TestReplacedPrefixIsReversedOnlyForAPrefixRule(t *testing.T) {
	for _, c := range []struct {
		rule           fsm.Rule
		public, worker string
		files          string // the public paths of /v2/x and /v2x
	}{
		{fsm.Rule{Action: "route"}, "", "", "/v2/x /v2x"},
		{fsm.Rule{PathPrefix: "/a b", ReplacePrefix: "/v2/"}, "/a%20b", "/v2", "/a b/x /v2x"},
		{fsm.Rule{Path: "/a b", ReplacePrefix: "/v2"}, "", "", "/v2/x /v2x"},
		{fsm.Rule{PathPrefix: "/a b", RewritePath: "/v2"}, "", "", "/v2/x /v2x"},
	} {
		m, _ := matchRules(t, "/a%20b", c.rule)
		public, worker := m.Replaced()
		files := m.PublicPath("/v2/x").Match + " " + m.PublicPath("/v2x").Match
		if public != c.public || worker != c.worker || files != c.files {
			t.Errorf("got %q, %q and %q, want %q, %q and %q", public, worker, files, c.public, c.worker, c.files)
		}
	}
}

func TestRootsAreSortedWithoutDuplicates(t *testing.T) {
	files := func(root string) fsm.Rule { return fsm.Rule{Action: "files", Root: root} }
	got := compile(files("/b"), fsm.Rule{Action: "reject"}, files("/a"), files("/b")).Roots()
	if !slices.Equal(got, []string{"/a", "/b"}) {
		t.Errorf("got %q", got)
	}
}

func TestAuthHasDefaultsAndADescription(t *testing.T) {
	for _, c := range []struct {
		auth        fsm.Auth
		want        *fsm.Auth
		description string
	}{
		{fsm.Auth{Type: "none"}, nil, "auth none"},
		{basicAuth,
			&fsm.Auth{Type: "basic", File: "/etc/users", Realm: "Restricted", UserHeader: "X-Forwarded-User", IdentityHeaders: []string{"X-Forwarded-User"}, Timeout: 5000},
			"auth basic (401 without a password from /etc/users)"},
		{fsm.Auth{Type: "basic", File: "/f", Realm: "R", Users: []string{"ann"}, UserHeader: "X-Who", Timeout: 1},
			&fsm.Auth{Type: "basic", File: "/f", Realm: "R", Users: []string{"ann"}, UserHeader: "X-Who", IdentityHeaders: []string{"X-Who"}, Timeout: 1},
			"auth basic (401 without the password of ann in /f)"},
		{fsm.Auth{Type: "forward", URL: "http://sso/", IdentityHeaders: []string{"Host", "X-Mail", "x-mail", "X-Username", "X-User"}},
			&fsm.Auth{Type: "forward", URL: "http://sso/", UserHeader: "X-Username", IdentityHeaders: []string{"X-Mail", "X-Username", "X-User"}, Timeout: 5000},
			"auth forward (only if http://sso/ grants access)"},
	} {
		m, f := matchRules(t, "/", fsm.Rule{Auth: c.auth})
		var got *fsm.Auth
		if a := m.Auth(0); a != nil {
			got = &a.Auth
		}
		if !reflect.DeepEqual(got, c.want) || m.Auth(1) != nil {
			t.Errorf("got %+v, want only %+v", got, c.want)
		}
		wantExplanation(t, m.set, f, "shared.rules[0] for all requests: "+c.description)
	}
}

func TestRewrittenRequestPassesBothAuthentications(t *testing.T) {
	m, _ := matchRules(t, "/old", fsm.Rule{PathPrefix: "/old", RewritePath: "/shop", Auth: basicAuth}, fsm.Rule{PathPrefix: "/shop", Auth: basicAuth})
	var got []string
	for n := 0; n < 5 && m.Auth(n) != nil; n++ {
		got = append(got, m.Auth(n).Rule)
	}
	if !slices.Equal(got, []string{"shared.rules[0]", "shared.rules[1]"}) {
		t.Errorf("got %q", got)
	}
}

func TestIdentityHeadersOfAllRulesAreDroppedExceptAuthorization(t *testing.T) {
	forward := func(headers ...string) fsm.Rule {
		return fsm.Rule{Auth: fsm.Auth{Type: "forward", URL: "http://sso/", IdentityHeaders: headers}}
	}
	var got []string
	for _, h := range compile(forward("X-A", "Authorization"), forward("x-a", "X-B")).IdentityHeaders {
		got = append(got, h.Name)
	}
	if !slices.Equal(got, []string{"X-A", "X-B"}) {
		t.Errorf("got %q", got)
	}
	if compile(forward()).IdentityHeaders == nil || compile(fsm.Rule{Action: "route"}).IdentityHeaders != nil {
		t.Error("the result must be nil exactly if no rule requires authentication")
	}
}

func TestAuthURIsListEveryFormOfThePath(t *testing.T) {
	for target, want := range map[string][]string{
		"/%61dmin;x/y?q=1": {"/admin/y?q=1"},
		"/a//b":            {"/a/b"},
		"/a%2Fb":           {"/a%252Fb", "/a/b"},
		"/old":             {"/old", "/shop"},
		"/api/x":           {"/api/x"},
	} {
		original, _ := requestWithHeaders(target)
		m, f := matchRules(t, target, fsm.Rule{PathPrefix: "/old", RewritePath: "/shop"}, fsm.Rule{PathPrefix: "/api", ReplacePrefix: "/v2"})
		if got := m.AuthURIs(&original.Path, &f.Path); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", target, got, want)
		}
	}
}

func TestRateLimitIsCompiledAndDescribed(t *testing.T) {
	for _, c := range []struct {
		limit       fsm.RateLimit
		interval    time.Duration
		burst       int
		description string
	}{
		{fsm.RateLimit{Per: 1000}, 0, 0, "none"},
		{fsm.RateLimit{Requests: 4, Per: 2000}, 500 * time.Millisecond, 4, "4 per 2s for each client address (429 after a burst of 4)"},
		{fsm.RateLimit{Requests: 3, Per: 1500, Burst: 9, Header: "X-Key"}, 500 * time.Millisecond, 9, "3 per 1500ms for each X-Key (429 after a burst of 9)"},
	} {
		m, f := matchRules(t, "/", fsm.Rule{RateLimit: c.limit})
		got := m.RateLimit()
		if (got == nil) != (c.burst == 0) || (got != nil && (got.Interval != c.interval || got.Burst != c.burst)) {
			t.Errorf("%+v: got %+v", c.limit, got)
		}
		wantExplanation(t, m.set, f, "shared.rules[0] for all requests: rate_limit "+c.description)
	}
}

func TestLocalResponseKeepsOnlyTheHeadersThatAreMeantForIt(t *testing.T) {
	var headers fsm.HeaderChanges
	for _, name := range []string{"cache-control", "Content-Type", "Content-Encoding", "X-Other"} {
		headers.Set = append(headers.Set, fsm.Header{Name: name, Value: "x"})
	}
	page := []fsm.ErrorPage{{Status: 503, Text: "busy"}}
	namesOf := func(m *Matched) string {
		var names []string
		for _, h := range m.Response {
			names = append(names, h.Name)
		}
		return strings.Join(names, " ")
	}
	for _, c := range []struct {
		name   string
		rules  []fsm.Rule
		status int
		want   string
	}{
		{"error", []fsm.Rule{{ResponseHeaders: headers}}, 503, "X-Other"},
		{"redirect", []fsm.Rule{{ResponseHeaders: headers}, {Action: "redirect", To: "/x"}}, 302, "cache-control X-Other"},
		{"rejecting rule", []fsm.Rule{{ResponseHeaders: headers, Action: "reject"}}, 404, "cache-control Content-Type Content-Encoding X-Other"},
		{"rule with the page", []fsm.Rule{{ResponseHeaders: headers, ErrorPages: page}}, 503, "Content-Type X-Other"},
		{"page of another rule", []fsm.Rule{{ResponseHeaders: headers}, {ErrorPages: page}}, 503, "X-Other"},
		{"files", []fsm.Rule{{ResponseHeaders: headers, ErrorPages: page, Action: "files", Root: "/srv"}}, 503, "X-Other"},
	} {
		m, _ := matchRules(t, "/", c.rules...)
		m.DropContentChanges(c.status)
		if got := namesOf(m); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	m, _ := matchRules(t, "/", fsm.Rule{ResponseHeaders: headers})
	m.DropLifetimeChanges()
	if got := namesOf(m); got != "Content-Type Content-Encoding X-Other" {
		t.Errorf("without the lifetime: got %q", got)
	}
}

func TestLimitsComeFromTheMatchingRule(t *testing.T) {
	for target, want := range map[string]string{"/upload": `9 2s "shared.rules[0]"`, "/": `1 1s ""`} {
		m, _ := matchRules(t, target, fsm.Rule{PathPrefix: "/upload", ResponseTimeout: 2000, BodyBytes: new(int64(9))})
		if got := fmt.Sprintf("%d %s %q", m.BodyBytes(1), m.ResponseTimeout(time.Second), m.ResponseTimeoutRule()); got != want {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
}

func TestActionIsDescribedWithItsBalancer(t *testing.T) {
	for want, rule := range map[string]fsm.Rule{
		"route":              {Action: "route"},
		"only balancer blue": {Action: "route", Balancer: "Blue"},
		"files from /srv with index index.html and fallback workers of balancer blue": {
			Action: "files", Root: "/srv", Fallback: "workers", Balancer: "blue",
		},
	} {
		rule.Hosts = []string{"shop.example", "*.shop.example"}
		m, f := matchRules(t, "/", rule)
		wantExplanation(t, m.set, f, "shared.rules[0] for shop.example, *.shop.example: "+want)
	}
}
