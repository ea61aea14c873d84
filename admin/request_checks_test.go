package admin

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/apitest"
)

func TestOnlyFetchesOfOtherSitesAreCrossSite(t *testing.T) {
	for _, c := range []struct {
		site, mode string
		want       bool
	}{
		{"cross-site", "cors", true},
		{"same-site", "no-cors", true},
		{"cross-site", "navigate", false},
		{"cross-site", "", false},
		{"same-origin", "cors", false},
		{"", "", false},
	} {
		r := &http.Request{Header: http.Header{"Sec-Fetch-Site": {c.site}, "Sec-Fetch-Mode": {c.mode}}}
		apitest.WantEqual(t, c.site+" "+c.mode, isCrossSiteFetch(r), c.want)
	}
}

func TestOwnHostIsAnAddressOrTheConfiguredName(t *testing.T) {
	for _, c := range []struct {
		address, host string
		want          bool
	}{
		{":7302", "192.0.2.1:7302", true},
		{":7302", "[2001:db8::1]", true},
		{":7302", "LOCALHOST", true},
		{":7302", "lb1.example", false},
		{":7302", "", false},
		{"lb1.example:7302", "LB1.example:7302", true},
		{"lb1.example:7302", "lb2.example:7302", false},
	} {
		s := &Server{cfg: Config{Address: c.address}}
		apitest.WantEqual(t, c.host+" on "+c.address, s.isOwnHost(c.host), c.want)
	}
}

func TestRepeatedTokenHasItsHighestRoleInTheFile(t *testing.T) {
	hash := tokenOf("secret", "").Hash
	a := newTestAPI(t, func(c *testConfig) {
		c.Tokens = []Token{{Name: "a", Role: "view", Hash: hash}, {Name: "b", Role: "drain", Hash: hash},
			{Name: "c", Role: "drain", Hash: hash}, {Name: "d", Role: "view", Hash: hash}, tokenOf("other", "admin")}
	})
	apitest.WantEqual(t, "the entry", a.lookupToken("secret").Name, "b")
}

func TestEmptyTokenCountsOnlyIfItIsListedAndSent(t *testing.T) {
	const emptyPassword = "Basic Og==" // ":"
	unlisted := newTestAPI(t, withTokens)
	apitest.WantContains(t, unlisted.Call("GET /api/v1/status", "", "Authorization", emptyPassword).WantError(401, "").Detail, "no token")

	listed := newTestAPI(t, func(c *testConfig) { c.Tokens = []Token{tokenOf("", "view")} })
	listed.Call("GET /api/v1/status", "").WantStatus(401)
	listed.Call("GET /api/v1/status", "", "Authorization", emptyPassword).WantStatus(200)
}

func TestConsolePromptsForAPasswordOnlyWithTokens(t *testing.T) {
	withConsole := func(c *testConfig) { c.Console = map[string]http.Handler{"GET /{$}": http.NotFoundHandler()} }
	r := newTestAPI(t, withConsole).Call("GET /", "", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "cors").WantStatus(403)
	apitest.WantEqual(t, "the challenge", r.Header().Get("WWW-Authenticate"), "")
}

func TestHealthCheckWithAnUnknownTokenIsNotCanceled(t *testing.T) {
	a := newTestAPI(t, withTokens)
	a.cfg.NotJoined = func(ctx context.Context) []string {
		a.TokensChanged()
		if err := ctx.Err(); err != nil {
			return []string{err.Error()}
		}
		return nil
	}
	a.CallAs("unknown", "GET /health/joined", "").WantStatus(200)
}

func TestRejectionsAreLoggedAtALimitedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		a := newTestAPI(t, func(c *testConfig) {
			withTokens(c)
			logTo(&log)(c)
		})
		for range 15 {
			a.Call("GET /api/v1/status", "").WantStatus(401)
		}
		apitest.WantEqual(t, "logged rejections", strings.Count(log.String(), "admin request rejected"), 10)
		time.Sleep(time.Second)
		a.Call("GET /api/v1/status", "").WantStatus(401)
		apitest.WantContains(t, log.String(), "omitted=5")
	})
}

func TestConsoleUserNameMustFitTheLog(t *testing.T) {
	longest := strings.Repeat("x", 100)
	for header, want := range map[string]string{longest: longest, longest + "x": "", "%20ops%20": "ops", "%zz": "", "%ff": "", "a%09b": ""} {
		r := &http.Request{Header: http.Header{consoleHeader: {header}}}
		apitest.WantEqual(t, header, consoleUserName(r), want)
	}
}

func TestQueryErrorSaysWhatIsAccepted(t *testing.T) {
	some := parameters{"to": textParameter, "replace": boolParameter}
	for _, c := range []struct {
		accepted    parameters
		query, want string
	}{
		{nil, "x=1", "accepts none"},
		{nil, "dry_run=true", "does not support dry_run"},
		{some, "x=1", "accepts replace, to"},
		{some, "to=a&to=b", "given 2 times"},
		{some, "replace=1", "must be true or false"},
	} {
		err := c.accepted.validate(c.query)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.query, err, c.want)
		}
	}
}

func TestViewRoleLearnsThatItsDryRunIsMalformed(t *testing.T) {
	a := newTestAPI(t, withTokens)
	a.CallAs("view", "POST /api/v1/workers/app-1/drain?dry_run=yes", "").WantRejected(400, "dry_run")
}

func TestURLHasAQueryOnlyIfNeeded(t *testing.T) {
	apitest.WantEqual(t, "a plain name", endpoint.URL("/workers/{route}", "a b", nil), "/workers/a%20b")
	apitest.WantEqual(t, "a dot segment", endpoint.URL("/workers/{route}", "..", nil), "/workers/-?route=..")
}

func TestBodyErrorNamesTheExpectedType(t *testing.T) {
	for body, want := range map[string]string{
		`[]`:            "must be a JSON object",
		`{"idle": "5"}`: "must be a number, got string",
		`{"reason": 5}`: "must be a string, got number",
	} {
		err := decodeJSON([]byte(body), new(api.IntentRequest))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", body, err, want)
		}
	}
}

func TestBodyCanBeAsLargeAsItsLimit(t *testing.T) {
	a := newTestAPI(t, nil)
	largest := strings.Repeat(" ", endpoint.DefaultMaxBody)
	a.Call("POST /api/v1/workers/app-1/hold", largest).WantStatus(200)
	a.Call("POST /api/v1/workers/app-1/hold", largest+" ").WantRejected(400, "")
	a.Call("GET /api/v1/status", "ignored").WantStatus(200)
}

func TestBodyLimitIsGivenInItsLargestUnit(t *testing.T) {
	for limit, want := range map[int64]string{64 << 10: "64 KiB", 1536 << 10: "1536 KiB", 4 << 20: "4 MiB"} {
		w := httptest.NewRecorder()
		WriteError(w, &http.MaxBytesError{Limit: limit})
		apitest.WantContains(t, w.Body.String(), "limit of "+want)
	}
}

func TestHeaderOfAWhyRequestIsOneLineOtherThanHost(t *testing.T) {
	for line, invalid := range map[string]string{
		"X-Key: a b": "", "X-Key:": "", "X-Key": "header", ": a": "header", "X Key: a": "header", "X-Key: a\nb": "header", "host: a": "header",
	} {
		_, err := api.ReadQuestion(url.Values{"header": {line}})
		apitest.WantEqual(t, line, apitest.InvalidFieldOf(t, err), invalid)
	}
}

func TestURLOfAWhyRequestSuppliesTheDefaultScheme(t *testing.T) {
	for _, c := range []struct{ url, scheme, want string }{
		{"http://shop.example/a", "", "http"},
		{"http://shop.example/a", "https", "https"},
		{"ws://shop.example/a", "", ""},
	} {
		got, err := api.ReadQuestion(url.Values{"url": {c.url}, "scheme": {c.scheme}})
		if err != nil {
			t.Fatal(err)
		}
		apitest.WantEqual(t, c.url, got, api.WhyRequest{Host: "shop.example", Path: "/a", Scheme: c.want})
	}
}

// Without these limits, a client that stops sending would keep its connection forever.
func TestListenersLimitSlowClients(t *testing.T) {
	api, metrics := newTestAPI(t, nil).http, NewMetricsListener(nil, Config{}).http
	for name, limit := range map[string]time.Duration{
		"headers on the admin port": api.ReadHeaderTimeout, "request on the admin port": api.ReadTimeout, "idle admin connection": api.IdleTimeout,
		"request for metrics": metrics.ReadTimeout, "response with metrics": metrics.WriteTimeout, "idle metrics connection": metrics.IdleTimeout,
	} {
		if limit < time.Second {
			t.Errorf("%s: the limit is %v", name, limit)
		}
	}
}

func TestClosedListenerEndsTheServer(t *testing.T) {
	s := openServer(t, nil)
	s.Close()
	if err := s.Run(t.Context()); err == nil || errors.Is(err, http.ErrServerClosed) {
		t.Errorf("Run returned %v, want the error of the listener", err)
	}
}
