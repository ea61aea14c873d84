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
	"github.com/quorate/quorate/test/testenv"
)

func tokenOf(name, role string) Token {
	return Token{Name: name, Role: role, Hash: sha256.Sum256([]byte(name))}
}

// A long-running response ends when its token is removed or demoted. Other responses continue.
func TestRevokedTokenCancelsLongResponses(t *testing.T) {
	f := newFakeCluster(t)
	s := runServer(t, func(c *Config) {
		f.wireOperations(c)
		c.Operate.Drained = func(_ context.Context, r fsm.JVMRoute, _ appid.ID) api.Drain {
			return api.Drain{Route: string(r), InFlight: 1}
		}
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
		code, _ := sendChange(t, "POST", url+"/api/v1/workers/app-1/drain", `{"timeout":60}`, "Authorization", "Bearer gone")
		drained <- code
	}()
	testenv.Eventually(t, "the drain request is waiting", func() bool { return len(f.commands()) > 0 })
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
	url := startServer(t, func(c *Config) { c.Tokens = []Token{tokenOf("ops", "view")} })
	for token, want := range map[string]string{
		"":      "a token with the admin role is required: no token was supplied",
		"wrong": "a token with the admin role is required: the supplied token is not listed in admin.tokens_file or by `quorate tokens list`",
		"ops":   "a token with the admin role is required: token ops has the view role in admin.tokens_file",
	} {
		if code, body := requestWithToken(t, "GET", url+"/api/v1/backup", token); code != 401 || !strings.Contains(body, `"`+want+`"`) {
			t.Errorf("%q: %d %s", token, code, body)
		}
	}
	url = startServer(t, func(c *Config) { c.Allowed = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} })
	if _, body := requestWithToken(t, "GET", url+"/api/v1/status", ""); !strings.Contains(body, "127.0.0.1 is not allowed by admin.allowed_cidrs") {
		t.Errorf("%s", body)
	}

	f := newFakeCluster(t)
	url = f.startAPI(t, nil) + "/api/v1/workers/app-1/hold"
	for body, want := range map[string]string{
		`{"reason":"a\nb"}`: "the reason must be one line without control characters",
		`{"reason":"` + strings.Repeat("x", 1025) + `"}`:   "the reason is 1025 bytes long; the limit is 1024 bytes",
		`{"reason":"` + strings.Repeat("x", 64<<10) + `"}`: "the request body exceeds this endpoint's limit of 64 KiB",
	} {
		// With Expect, the client does not send a body that the server rejects unread, which would cause a reset.
		if code, got := sendChange(t, "POST", url, body, "X-Quorate-Request", "1", "Expect", "100-continue"); code != 400 || got["detail"] != want {
			t.Errorf("%d %v, want %s", code, got, want)
		}
	}
	if len(f.commands()) != 0 {
		t.Errorf("held: %v", f.commands())
	}
}

// Browsers attach the Basic password to cross-site requests too, so a change also requires the
// X-Quorate-Request header, which other sites cannot send.
func TestBasicAuthResistsCrossSiteRequests(t *testing.T) {
	f := newFakeCluster(t)
	url := f.startAPI(t, func(c *Config) {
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
		if a := get(t, url+"/", "Authorization", none); a.code != 401 || !strings.HasPrefix(a.header.Get("WWW-Authenticate"), "Basic ") {
			t.Errorf("%q: %d %v", none, a.code, a.header)
		}
	}
	for token, want := range map[string]string{"ops": "ops may drain", "guest": "guest may view"} {
		if a := get(t, url+"/", "Authorization", password(token)); a.code != 200 || a.body != want {
			t.Errorf("%d %s, want %s", a.code, a.body, want)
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
		if code, got := sendChange(t, "POST", hold, "{}", append(c.header, "Authorization", password(c.token))...); code != c.code {
			t.Errorf("%s: %d %v, want %d", what, code, got, c.code)
		}
	}
	if len(f.commands()) != 0 {
		t.Errorf("changed: %v", f.commands())
	}
	if code, got := sendChange(t, "POST", hold, "{}", "Authorization", password("ops"), "X-Quorate-Request", "1"); code != 200 || len(f.commands()) != 1 || f.commands()[0].By != "ops" {
		t.Errorf("the console: %d %v, %v", code, got, f.commands())
	}

	// Another site can link to the console but cannot embed its resources.
	status := url + "/api/v1/status"
	if a := get(t, status, "Authorization", password("ops"), "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "no-cors"); a.code != 403 {
		t.Errorf("a script tag of another site: %d %s", a.code, a.body)
	}
	if a := get(t, url+"/", "Authorization", password("ops"), "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate"); a.code != 200 {
		t.Errorf("a link: %d %s", a.code, a.body)
	}
	if a := do(t, "OPTIONS", hold, "Origin", "http://elsewhere.example", "Access-Control-Request-Headers", "X-Quorate-Request"); a.code < 400 || a.header.Get("Access-Control-Allow-Headers") != "" {
		t.Errorf("the question whether another site may send the header: %d %v", a.code, a.header)
	}
}

// Without the console, / redirects to the manager page or to the status.
func TestRootWithoutConsoleShowsFallbackPage(t *testing.T) {
	f := newFakeCluster(t)
	if a := get(t, startServer(t, func(c *Config) { c.Manager = f.managerConfig() })+"/"); !strings.Contains(a.body, "quorate/0.1.0") {
		t.Errorf("not the manager page: %d %s", a.code, a.body)
	}
	if a := get(t, startServer(t, nil)+"/"); !strings.Contains(a.body, `"problems"`) {
		t.Errorf("not the status: %d %s", a.code, a.body)
	}
}
