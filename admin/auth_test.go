package admin

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"iter"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/apitest"
	"github.com/quorate/quorate/test/testenv"
)

func tokenOf(name, role string) Token {
	return Token{Name: name, Role: role, Hash: sha256.Sum256([]byte(name))}
}

// A long-running response ends when its token is removed or demoted. Other responses continue.
func TestRevokedTokenCancelsLongResponses(t *testing.T) {
	f := apitest.NewCluster(t)
	f.DrainProgress = func(r fsm.JVMRoute, _ appid.ID) api.Drain { return api.Drain{Route: string(r), InFlight: 1} }
	s := runServer(t, func(c *testConfig) {
		c.Control = f.Control()
		c.Tokens = []Token{tokenOf("gone", "drain"), tokenOf("lowered", "admin"), tokenOf("kept", "drain")}
		c.Events = func(ctx context.Context, _ api.Since) (iter.Seq[api.Event], error) {
			return func(yield func(api.Event) bool) {
				if yield(api.Event{}) {
					<-ctx.Done()
				}
			}, nil
		}
	})
	url := "http://" + s.Addr().String()
	watch := func(token string) *bufio.Reader {
		r, _ := http.NewRequestWithContext(t.Context(), "GET", url+"/api/v1/events", nil)
		r.Close = true
		r.Header.Set("Authorization", "Bearer "+token)
		resp, err := http.DefaultClient.Do(r)
		if err != nil || resp.StatusCode != 200 {
			t.Fatalf("%s: %v %v", token, resp, err)
		}
		t.Cleanup(func() { resp.Body.Close() })
		return bufio.NewReader(resp.Body)
	}
	gone, lowered := watch("gone"), watch("lowered")
	watch("kept")
	drained := make(chan int, 1)
	go func() {
		code, _ := apitest.Send(t, "POST", url+"/api/v1/workers/app-1/drain", `{"timeout":60}`, "Authorization", "Bearer gone")
		drained <- code
	}()
	testenv.Eventually(t, "the drain request is waiting", func() bool { return len(f.Commands()) > 0 })
	if err := s.SetTokens([]Token{tokenOf("lowered", "view"), tokenOf("kept", "admin")}); err != nil {
		t.Fatal(err)
	}
	for name, stream := range map[string]*bufio.Reader{"gone": gone, "lowered": lowered} {
		if rest, err := io.ReadAll(stream); err != nil || string(rest) != ": the token is no longer valid\n\n" {
			t.Errorf("%s: %q, %v", name, rest, err)
		}
	}
	if code := <-drained; code != 401 {
		t.Errorf("the drain was answered with %d", code)
	}
	open := func() int {
		s.active.Lock()
		defer s.active.Unlock()
		return len(s.active.open)
	}
	testenv.Eventually(t, "only the request with the valid token is in flight", func() bool { return open() == 1 })
}

// An authorization error names the required role and the setting that grants it.
func TestAuthErrorsNameTheSetting(t *testing.T) {
	url := startServer(t, func(c *testConfig) { c.Tokens = []Token{tokenOf("ops", "view")} })
	for token, want := range map[string]string{
		"":      "a token with the admin role is required: no token was supplied",
		"wrong": "a token with the admin role is required: the supplied token is not listed in admin.tokens_file or by `quorate tokens list`",
		"ops":   "a token with the admin role is required: token ops has the view role in admin.tokens_file",
	} {
		if code, body := requestWithToken(t, "GET", url+"/api/v1/backup", token); code != 401 || !strings.Contains(body, `"`+want+`"`) {
			t.Errorf("%q: %d %s", token, code, body)
		}
	}
	url = startServer(t, func(c *testConfig) { c.Allowed = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} })
	if _, body := requestWithToken(t, "GET", url+"/api/v1/status", ""); !strings.Contains(body, "127.0.0.1 is not allowed by admin.allowed_cidrs") {
		t.Errorf("%s", body)
	}

	f := apitest.NewCluster(t)
	url = startAPI(t, f, nil) + "/api/v1/workers/app-1/hold"
	for body, want := range map[string]string{
		`{"reason":"a\nb"}`: "the reason must be one line without control characters",
		`{"reason":"` + strings.Repeat("x", 1025) + `"}`:   "the reason is 1025 bytes long; the limit is 1024 bytes",
		`{"reason":"` + strings.Repeat("x", 64<<10) + `"}`: "the request body exceeds this endpoint's limit of 64 KiB",
	} {
		// With Expect, the client does not send a body that the server rejects unread, which would cause a reset.
		if code, got := apitest.Send(t, "POST", url, body, "X-Quorate-Request", "1", "Expect", "100-continue"); code != 400 || got["detail"] != want {
			t.Errorf("%d %v, want %s", code, got, want)
		}
	}
	if len(f.Commands()) != 0 {
		t.Errorf("held: %v", f.Commands())
	}
}

// Browsers attach the Basic password to cross-site requests too, so a change also requires the
// X-Quorate-Request header, which other sites cannot send.
func TestBasicAuthResistsCrossSiteRequests(t *testing.T) {
	f := apitest.NewCluster(t)
	url := startAPI(t, f, func(c *testConfig) {
		c.Tokens = []Token{tokenOf("ops", "drain"), tokenOf("guest", "view")}
		c.Console = map[string]http.Handler{"GET /{$}": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			name, role := UserOf(r)
			io.WriteString(w, name+" may "+role)
		})}
	})
	password := func(token string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte("whoever:"+token))
	}
	for _, none := range []string{"", password("wrong")} {
		if a := apitest.Get(t, url+"/", "Authorization", none); a.Code != 401 || !strings.HasPrefix(a.Header.Get("WWW-Authenticate"), "Basic ") {
			t.Errorf("%q: %d %v", none, a.Code, a.Header)
		}
	}
	for token, want := range map[string]string{"ops": "ops may drain", "guest": "guest may view"} {
		if a := apitest.Get(t, url+"/", "Authorization", password(token)); a.Code != 200 || a.Body != want {
			t.Errorf("%d %s, want %s", a.Code, a.Body, want)
		}
	}

	hold := url + "/api/v1/workers/app-1/hold"
	for what, c := range map[string]struct {
		token  string
		header []string
		code   int
	}{
		"a form of another site":        {"ops", []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate"}, 403},
		"a script of another site":      {"ops", []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "cors", "X-Quorate-Request", "1"}, 403},
		"a worker's page on this host":  {"ops", []string{"Sec-Fetch-Site", "same-site", "Sec-Fetch-Mode", "no-cors"}, 403},
		"an old browser":                {"ops", nil, 403},
		"the console, without the role": {"guest", []string{"Sec-Fetch-Site", "same-origin", "Sec-Fetch-Mode", "cors", "X-Quorate-Request", "1"}, 401},
	} {
		if code, got := apitest.Send(t, "POST", hold, "{}", append(c.header, "Authorization", password(c.token))...); code != c.code {
			t.Errorf("%s: %d %v, want %d", what, code, got, c.code)
		}
	}
	if len(f.Commands()) != 0 {
		t.Errorf("changed: %v", f.Commands())
	}
	if code, got := apitest.Send(t, "POST", hold, "{}", "Authorization", password("ops"), "X-Quorate-Request", "1"); code != 200 || len(f.Commands()) != 1 || f.Commands()[0].By != "ops" {
		t.Errorf("the console: %d %v, %v", code, got, f.Commands())
	}

	// Another site can link to the console but cannot embed its resources.
	status := url + "/api/v1/status"
	if a := apitest.Get(t, status, "Authorization", password("ops"), "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "no-cors"); a.Code != 403 {
		t.Errorf("a script tag of another site: %d %s", a.Code, a.Body)
	}
	if a := apitest.Get(t, url+"/", "Authorization", password("ops"), "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate"); a.Code != 200 {
		t.Errorf("a link: %d %s", a.Code, a.Body)
	}
	if a := apitest.Do(t, "OPTIONS", hold, "Origin", "http://elsewhere.example", "Access-Control-Request-Headers", "X-Quorate-Request"); a.Code < 400 || a.Header.Get("Access-Control-Allow-Headers") != "" {
		t.Errorf("the question whether another site may send the header: %d %v", a.Code, a.Header)
	}
}

// Without tokens, other sites must not be able to abuse an operator's browser.
func TestCrossSiteRequestsAreRejected(t *testing.T) {
	f := apitest.NewCluster(t)
	wide := func(c *testConfig) { c.Address = "0.0.0.0:0" }
	loop := startAPI(t, f, nil)
	open := strings.Replace(startAPI(t, f, wide), "[::]", "127.0.0.1", 1)
	const change, look = "/api/v1/workers/app-1/drain", "/api/v1/workers"
	for _, c := range []struct {
		what, method, url string
		header            []string
		code              int
	}{
		{"a form elsewhere", "POST", loop + change, []string{"Origin", "http://evil.example"}, 403},
		{"a change by rebinding", "POST", loop + change, []string{"Host", "evil.example:7302", "X-Quorate-Request", "1"}, 421},
		{"a look by rebinding", "GET", loop + look, []string{"Host", "evil.example:7302"}, 421},
		{"a preflight", "OPTIONS", loop + change, []string{"Origin", "http://evil.example", "Access-Control-Request-Method", "POST"}, 405},
		{"localhost", "POST", loop + change, []string{"Host", "localhost:7302", "X-Quorate-Request", "1"}, 200},
		{"an address", "GET", loop + look, []string{"Host", "[::1]:7302"}, 200},
		{"the command line, by any name", "POST", loop + change, []string{"Host", "lb1:7302", "X-Quorate-Request", "1", userHeader, "ops"}, 200},
		{"a form elsewhere, open listener", "POST", open + change, nil, 403},
		{"a change by rebinding, open listener", "POST", open + change, []string{"Host", "evil.example:7302", "X-Quorate-Request", "1"}, 421},
		{"Prometheus by name, open listener", "GET", open + look, []string{"Host", "lb1:7302"}, 200},
	} {
		if code, got := apitest.Send(t, c.method, c.url, "", c.header...); code != c.code {
			t.Errorf("%s: %d %v, want %d", c.what, code, got, c.code)
		}
	}
}

func TestChangesRequireTheirRole(t *testing.T) {
	f := apitest.NewCluster(t)
	var tokens []Token
	for _, role := range []string{"view", "drain", "admin"} {
		tokens = append(tokens, Token{Name: role, Role: role, Hash: sha256.Sum256([]byte(role))})
	}
	url := startAPI(t, f, func(c *testConfig) {
		c.Tokens, c.Allowed = tokens, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	}) + "/api/v1/workers/app-1"
	for _, c := range []struct {
		method, path string
		codes        [3]int // expected status for the view, drain and admin roles
	}{
		{"GET", "/drain", [3]int{200, 200, 200}},
		{"POST", "/drain", [3]int{401, 200, 200}},
		{"POST", "/release", [3]int{401, 200, 200}},
		{"DELETE", "", [3]int{401, 401, 200}},
	} {
		for i, token := range tokens {
			code, got := apitest.Send(t, c.method, url+c.path, "", "Authorization", "Bearer "+token.Name, userHeader, "somebody else")
			if code != c.codes[i] {
				t.Errorf("%s %s with the role %s: %d %v, want %d", c.method, c.path, token.Role, code, got, c.codes[i])
			}
		}
	}
	if c := f.Commands()[0]; c.By != "drain" {
		t.Errorf("by %q, want the token's name", c.By)
	}
}

// The history records the user, and whether a change came from the API, the command line or the
// console.
func TestChangeSourceIsRecorded(t *testing.T) {
	f := apitest.NewCluster(t)
	url := startAPI(t, f, nil) + "/api/v1/workers/app-1/drain"
	for _, c := range []struct {
		header     []string
		by, source string
	}{
		{nil, "127.0.0.1", "api:127.0.0.1"},
		{[]string{userHeader, "ops"}, "ops", "cli:ops"},
		{[]string{consoleHeader, ""}, "127.0.0.1", "console:127.0.0.1"},
		{[]string{consoleHeader, "%C3%84nne%20B."}, "Änne B.", "console:Änne B."},
		{[]string{consoleHeader, "a%0Ab"}, "127.0.0.1", "console:127.0.0.1"},
		{[]string{consoleHeader, strings.Repeat("x", 101)}, "127.0.0.1", "console:127.0.0.1"},
	} {
		if code, got := apitest.Send(t, "POST", url, `{"reason":"x"}`, append(c.header, "X-Quorate-Request", "1")...); code != 200 {
			t.Errorf("%q: %d %v", c.header, code, got)
		}
		if last := f.Commands()[len(f.Commands())-1]; last.By != c.by || last.Source != c.source {
			t.Errorf("%q: by %q, source %q", c.header, last.By, last.Source)
		}
	}
}

// With tokens, the history records the token name and ignores the name that the user entered.
func TestChangeSourceUsesTokenName(t *testing.T) {
	f := apitest.NewCluster(t)
	url := startAPI(t, f, func(c *testConfig) {
		c.Tokens = []Token{{Name: "ops", Role: "drain", Hash: sha256.Sum256([]byte("secret"))}}
	})
	code, got := apitest.Send(t, "POST", url+"/api/v1/workers/app-1/drain", "", "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(":secret")),
		"X-Quorate-Request", "1", consoleHeader, "somebody%20else")
	if code != 200 || f.Commands()[0].By != "ops" || f.Commands()[0].Source != "console:ops" {
		t.Errorf("%d %v, made %+v", code, got, f.Commands())
	}
}
