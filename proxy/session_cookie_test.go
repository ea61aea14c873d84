package proxy

import (
	"io"
	"net/http"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

// For a static worker that puts no route into its session IDs, quorate sets its own sticky-session
// cookie. It sets the cookie once, and again after a failover.
func TestOwnSessionCookie(t *testing.T) {
	r, secure, client := runTLS(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	fixed := func(c *fsm.NodeConfig) { c.Fixed, c.Cookie = true, "ROUTEID" }
	w1 := startWorker(t, respondWith("HTTP/1.1 200 OK\r\nSet-Cookie: PHPSESSID=1\r\nContent-Length: 2\r\n\r\nw1"))
	r.register("w1", w1, fixed)
	w2 := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("w2"), ajptest.End))
	r.register("w2", w2.worker, isAJP, fixed)
	r.register("w3", startWorker(t, respondWithName("w3")))

	sets := func(a *clientResponse) string {
		cookies := a.Header["Set-Cookie"]
		if len(cookies) == 0 {
			return ""
		}
		return cookies[len(cookies)-1]
	}
	for _, c := range []struct{ cookie, worker, set string }{
		{"ROUTEID=.w1", "w1", "PHPSESSID=1"}, // quorate does not set its cookie again; only the worker's is set
		{"ROUTEID=.w2", "w2", ""},
		{"ROUTEID=.w3", "w3", ""},
		{"JSESSIONID=1.w3", "w3", ""},
		{"JSESSIONID=1.w2", "w2", "ROUTEID=.w2; Path=/; HttpOnly"},
		{"JSESSIONID=1.w3; ROUTEID=.w1", "w1", "PHPSESSID=1"},
	} {
		a := r.get("/", "Cookie: "+c.cookie)
		a.want(t, 200, c.worker)
		if got := sets(a); got != c.set {
			t.Errorf("%s: sets %q, want %q", c.cookie, got, c.set)
		}
	}

	// Repeat over HTTP/2 with TLS.
	ask, _ := http.NewRequest("GET", "https://"+secure+"/", nil)
	ask.Host = "localhost" // static workers serve only their own hosts
	ask.Header.Set("Cookie", "JSESSIONID=1.w1")
	resp, err := client.Do(ask)
	if err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, resp.Body)
	resp.Body.Close()
	want := []string{"PHPSESSID=1", "ROUTEID=.w1|.scope:4; Path=/; Secure; HttpOnly; SameSite=None", "ROUTEID_ALT=.w1|.scope:4; Path=/; HttpOnly"}
	if got := resp.Header["Set-Cookie"]; resp.ProtoMajor != 2 || !slices.Equal(got, want) {
		t.Errorf("%s: sets %q", resp.Proto, got)
	}

	// After the worker dies, the session fails over and the cookie is updated.
	w1.kill()
	a := r.get("/", "Cookie: ROUTEID=.w1")
	if want := "ROUTEID=." + a.text + "; Path=/; HttpOnly"; a.StatusCode != 200 || sets(a) != want {
		t.Errorf("%s %q sets %q", a.Status, a.text, sets(a))
	}

	// A local response sets no cookie.
	for _, name := range []string{"w1", "w2", "w3"} {
		r.apply(fsm.Command{Origin: fsm.FromOperator, Op: fsm.OpDrop, Route: fsm.JVMRoute(name)})
	}
	if a := r.get("/", "Cookie: ROUTEID=.w1"); a.StatusCode != 404 || sets(a) != "" {
		t.Errorf("%s sets %q", a.Status, sets(a))
	}
}

func TestRequestThatMayHideItsCookieIsNotBound(t *testing.T) {
	const (
		navigation = "Sec-Fetch-Mode: navigate\r\n"
		script     = "Sec-Fetch-Mode: cors\r\n"
		otherSite  = "Sec-Fetch-Site: cross-site\r\n"
		plainHTTP  = "Upgrade-Insecure-Requests: 1\r\n"
		leftWorker = "Cookie: ROUTEID=.gone\r\n"

		cacheable = "Last-Modified: Mon, 02 Jan 2006 15:04:05 GMT\r\n"
		session   = "Set-Cookie: SESSION=1\r\n"
	)
	for name, c := range map[string]struct {
		request, headers, responseHeaders string
		wantBound                         bool
	}{
		"another site's form":            {"POST /return", navigation + otherSite, "", false},
		"a form over plain HTTP":         {"POST /return", plainHTTP, "", false},
		"a style sheet from a cache":     {"GET /site.css", "", "", false},
		"a browser's cacheable file":     {"GET /prices.json", script, cacheable, false},
		"another site's link":            {"GET /page", navigation + otherSite, "", true},
		"the site's own form":            {"POST /order", navigation + "Sec-Fetch-Site: same-origin\r\n", "", true},
		"a subdomain's form":             {"POST /order", navigation + "Sec-Fetch-Site: same-site\r\n", "", true},
		"an upload of an image":          {"PUT /photos/a.png", "", "", true},
		"a script's call with a token":   {"GET /prices", script + "Authorization: Bearer a\r\n", cacheable, true},
		"a link to an image":             {"GET /map.png", navigation, cacheable, true},
		"a single-page application":      {"GET /index.html", navigation, cacheable, true},
		"the same over plain HTTP":       {"GET /index.html", plainHTTP, cacheable, true},
		"a script's call":                {"POST /login", script, "", true},
		"an API client's POST":           {"POST /orders", "", "", true},
		"an API client's cacheable call": {"GET /prices", "", cacheable, true},
		"a form that starts a session":   {"POST /return", navigation + otherSite, session, true},
		"an image that starts a session": {"GET /captcha.png", script, session, true},
		"a form after the worker left":   {"POST /return", navigation + leftWorker, "", true},
		"an image after the worker left": {"GET /logo.png", script + leftWorker, cacheable, true},
	} {
		t.Run(name, func(t *testing.T) {
			r, _, _ := runTLS(t, nil)
			r.setApplicationList(fsm.Application{Context: "/", SessionCookie: "ROUTEID"})
			r.register("w1", startWorker(t, respondWith("HTTP/1.1 200 OK\r\n"+c.responseHeaders+"Content-Length: 2\r\n\r\nw1")))

			response := r.do(c.request + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n" + c.headers + "\r\n")
			response.want(t, 200, "w1")
			cookies := response.Header["Set-Cookie"]
			isBound := slices.Contains(cookies, "ROUTEID=.w1; Path=/; HttpOnly")
			if isBound != c.wantBound {
				t.Errorf("the response sets %q", cookies)
			}
		})
	}
}

func TestResponseWithOwnCookieIsPrivate(t *testing.T) {
	for _, c := range []struct {
		name, headers, cookie string
		rule                  []fsm.Header
		want                  []string
	}{
		{name: "public page", headers: "Cache-Control: public, max-age=60\r\n", want: []string{"public, max-age=60", "private"}},
		{name: "validated page", headers: "Cache-Control: no-cache\r\n", want: []string{"no-cache", "private"}},
		{name: "no lifetime", want: []string{"private"}},
		{name: "private page", headers: "Cache-Control: max-age=60, Private\r\n", want: []string{"max-age=60, Private"}},
		{name: "unstored page", headers: "Cache-Control: no-store\r\n", want: []string{"no-store"}},
		{name: "lifetime from a rule", headers: "Cache-Control: private\r\n", rule: []fsm.Header{{Name: "Cache-Control", Value: "max-age=9"}},
			want: []string{"max-age=9", "private"}},
		{name: "bound client", headers: "Cache-Control: max-age=60\r\n", cookie: "ROUTEID=.w1", want: []string{"max-age=60"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, secure, client := runTLS(t, nil)
			r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
			w := startWorker(t, respondWith("HTTP/1.1 200 OK\r\n"+c.headers+"Content-Length: 0\r\n\r\n"))
			r.register("w1", w, func(c *fsm.NodeConfig) { c.Fixed, c.Cookie = true, "ROUTEID" })
			if c.rule != nil {
				r.setRules(fsm.Rule{ResponseHeaders: fsm.HeaderChanges{Set: c.rule}})
			}
			if got := r.get("/", "Cookie: "+c.cookie).Header["Cache-Control"]; !slices.Equal(got, c.want) {
				t.Errorf("HTTP/1.1: got %q, want %q", got, c.want)
			}
			request, _ := http.NewRequest("GET", "https://"+secure+"/", nil)
			request.Host = "localhost"
			request.Header.Set("Cookie", c.cookie)
			response, err := client.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if got := response.Header["Cache-Control"]; response.ProtoMajor != 2 || !slices.Equal(got, c.want) {
				t.Errorf("%s: got %q, want %q", response.Proto, got, c.want)
			}
		})
	}
}
