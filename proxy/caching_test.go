package proxy

import (
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/testenv"
)

const (
	public = "Cache-Control: public, max-age=600"
	// expired is stored, although it is no longer fresh.
	expired = "Cache-Control: max-age=1, stale-while-revalidate=600\r\nAge: 5"
)

func cacheRule(change ...func(*fsm.Rule)) fsm.Rule {
	rule := fsm.Rule{Cache: fsm.Cache{Enabled: new(true), StaleFor: 600_000}}
	for _, f := range change {
		f(&rule)
	}
	return rule
}

func reply(status int, body string, headers ...string) string {
	return fmt.Sprintf("HTTP/1.1 %d X\r\n%sContent-Length: %d\r\n\r\n%s", status, strings.Join(append(headers, ""), "\r\n"), len(body), body)
}

// serveEditions responds with "edition 1.", "edition 2." and so on.
func serveEditions(headers ...string) func(net.Conn, *receivedRequest) bool {
	var made atomic.Int64
	return func(c net.Conn, q *receivedRequest) bool {
		text := reply(200, fmt.Sprintf("edition %d.", made.Add(1)), headers...)
		if strings.HasPrefix(q.line, "HEAD ") {
			text, _, _ = strings.Cut(text, "edition")
		}
		return respondWith(text)(c, q)
	}
}

// serveInTurn sends each reply once, and then repeats the last.
func serveInTurn(replies ...string) func(net.Conn, *receivedRequest) bool {
	var made atomic.Int64
	return func(c net.Conn, q *receivedRequest) bool {
		return respondWith(replies[min(int(made.Add(1)), len(replies))-1])(c, q)
	}
}

func startCache(t *testing.T, handler func(net.Conn, *receivedRequest) bool, change ...func(*fsm.Rule)) (*rig, *worker) {
	r := startProxy(t, func(c *Config) { c.DefaultWait = patience })
	w := startWorker(t, handler)
	r.register("a", w)
	r.setRules(cacheRule(change...))
	return r, w
}

func (r *rig) purge(host, prefix string) {
	r.apply(fsm.PurgeCommand(fsm.Purge{Host: host, Prefix: prefix}))
}

// announce is a CONFIG, or with paths an ENABLE-APP, that changes nothing.
func (r *rig) announce(worker fsm.JVMRoute, paths ...fsm.Path) {
	r.Started(fsm.Command{Route: worker, Aliases: []string{"localhost"}, Contexts: paths})
}

func (r *rig) awaitIdle() {
	r.t.Helper()
	testenv.Eventually(r.t, "nothing is in flight", func() bool { return r.stats.inFlight() == 0 })
}

// lastRequest returns the record of the latest request.
func (r *rig) lastRequest() requestlog.Request {
	r.t.Helper()
	r.awaitIdle()
	var last requestlog.Request
	for _, q := range r.Requests(&requestlog.Query{Limit: 1000}).Requests {
		if q.Time.After(last.Time) {
			last = q
		}
	}
	return last
}

func (r *rig) wantCacheResult(want string) {
	r.t.Helper()
	if q := r.lastRequest(); strings.TrimSpace(q.Cache+" "+q.CacheReason) != want {
		r.t.Errorf("%s %s: the cache says %q %q, want %q", q.Method, q.Path, q.Cache, q.CacheReason, want)
	}
}

func TestCacheStoresOnlyWhatIsMeantForOthers(t *testing.T) {
	const lifetime, session = "Cache-Control: max-age=600", "Cookie: JSESSIONID=1.a"
	for _, c := range []struct {
		request, response, want string
		ttl                     int64
	}{
		{"", lifetime, "hit", 0},
		{"", "Expires: Fri, 01 Jan 2100 00:00:00 GMT", "hit", 0},
		{"", "Server: x", "miss no_lifetime", 0},
		{"", "Server: x", "hit", 1e6},
		{"", "Expires: 0", "miss no_lifetime", 1e6},
		{"", "Cache-Control: max-age=0", "miss no_lifetime", 1e6},
		{"", "Pragma: no-cache", "miss forbidden", 1e6},
		{"", lifetime + "\r\nAge: 600", "miss no_lifetime", 0},
		{"Cookie: _ga=1", "Cache-Control: public", "miss not_public", 1e6},
		{"Cookie: _ga=1", lifetime, "miss not_public", 0},
		{"Cookie: _ga=1", public, "hit", 0},
		{"Cookie: QUORATE_VERSION_a=old-1", lifetime, "hit", 0},
		{"Cookie: QUORATE_VERSION_a=1,JSESSIONID=1.a", lifetime, "miss not_public", 0},
		{session, lifetime, "miss not_public", 0},
		{session, "Cache-Control: s-maxage=600", "hit", 0},
		{"Authorization: Bearer a", lifetime, "miss not_public", 0},
		{"X-Tenant-ID: 7", lifetime, "miss not_public", 0},
		{"Remote-User: alice", lifetime, "miss not_public", 0},
		{"Sec-Fetch-User: ?1\r\nUser-Agent: x\r\nCache-Control: no-cache", lifetime, "hit", 0},
		{"", public + ", private", "miss forbidden", 0},
		{"", public + "\r\nCache-Control: No-Store", "miss forbidden", 0},
		{"", public + `, no-cache="Set-Cookie"`, "miss forbidden", 0},
		{"", public + "\r\nSurrogate-Control: no-store", "miss forbidden", 0},
		{"", public + "\r\nSet-Cookie: a=b", "miss set_cookie", 0},
		{"", public + "\r\nX-Auth-Token: 1", "miss credential", 0},
		{"", public + "\r\nLocation: /a;jsessionid=1", "miss session_in_body", 0},
		{"", public + "\r\nVary: Accept, *", "miss vary", 0},
		{"", public + "\r\nVary: X-Forwarded-For", "miss vary", 0},
		{"", public + "\r\nContent-Type: text/event-stream", "miss stream", 0},
		{"", public + "\r\nX-Long: " + strings.Repeat("x", 8<<10), "miss too_large", 0},
		{"Range: bytes=0-1", public, "bypass request_header", 0},
		{"X-HTTP-Method-Override: DELETE", public, "bypass request_header", 0},
		{"Cache-Control: no-store", public, "bypass request_header", 0},
		{"Connection: Accept-Language\r\nAccept-Language: de", public, "bypass request_header", 0},
		{"Authorization: NTLM abcd", public, "bypass connection_login", 0},
	} {
		t.Run(fmt.Sprintf("%s/%.60s", c.request, c.response), func(t *testing.T) {
			r, _ := startCache(t, serveEditions(c.response), func(rule *fsm.Rule) { rule.Cache.TTL = c.ttl })
			headers := strings.FieldsFunc(c.request, func(c rune) bool { return c == '\r' || c == '\n' })
			r.get("/", headers...).want(t, 200, "edition 1.")
			want := "edition 2."
			if c.want == "hit" {
				want = "edition 1."
			}
			r.get("/", headers...).want(t, 200, want)
			r.wantCacheResult(c.want)
		})
	}
}

func TestSessionInLinksIsNotCachedWithoutACookie(t *testing.T) {
	r, w := startCache(t, respondWith(reply(200, `<a href="next;jsessionid=1.a">`, public, "Last-Modified: Sat, 09 Jan 2027 10:00:00 GMT")))
	for _, path := range []string{"/page", "/page", "/library.js", "/library.js"} {
		r.get(path).want(t, 200, "jsessionid")
	}
	if n := len(w.requests()); n != 3 {
		t.Errorf("the worker got %d requests, want two for the page and one for the script", n)
	}
}

func TestSessionInLinksIsFoundInAPageThatTheWorkerHasCompressed(t *testing.T) {
	for link, want := range map[string]string{"next;jsessionid=1.a": "miss session_in_body", "next": "hit"} {
		var page strings.Builder
		w := gzip.NewWriter(&page)
		io.WriteString(w, numberedText(100_000)+link)
		w.Close()
		r, _ := startCache(t, respondWith(reply(200, page.String(), public, "Content-Encoding: gzip")))
		r.get("/", "Accept-Encoding: gzip")
		r.get("/", "Accept-Encoding: gzip").want(t, 200, page.String())
		r.wantCacheResult(want)
	}
}

func TestEntryBelongsToItsApplication(t *testing.T) {
	r, _ := startCache(t, serveEditions(public))
	r.get("/shop/list").want(t, 200, "edition 1.")
	r.tell(fsm.OpEnable, "a", "/shop")
	r.get("/shop/list").want(t, 200, "edition 2.")
}

func TestRulesApplyToEveryHit(t *testing.T) {
	r, _ := startCache(t, serveEditions(public), func(rule *fsm.Rule) {
		rule.RateLimit = perDay(3, "")
		rule.ResponseHeaders.Set = []fsm.Header{{Name: "X-Id", Value: "$request_id"}}
	})
	first, second := r.get("/"), r.get("/")
	second.want(t, 200, "edition 1.")
	if id := second.Header.Get("X-Id"); id == "" || id == first.Header.Get("X-Id") {
		t.Errorf("the hit has the ID %q, and the miss %q", id, first.Header.Get("X-Id"))
	}
	r.apply(fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: "/", By: "ops"})
	r.get("/").want(t, 503, "")
	r.get("/").want(t, 429, "")
}

func TestRulesCanForbidStoringButNotAllowIt(t *testing.T) {
	set := func(value string) func(*fsm.Rule) {
		return func(rule *fsm.Rule) { rule.ResponseHeaders.Set = []fsm.Header{{Name: "Cache-Control", Value: value}} }
	}
	r, _ := startCache(t, serveEditions(public), set("private"))
	r.get("/")
	r.wantCacheResult("miss forbidden_by_rule")
	r.get("/").want(t, 200, "edition 2.")

	r, _ = startCache(t, serveEditions("Cache-Control: private"), set("public, max-age=600"))
	r.get("/")
	r.get("/").want(t, 200, "edition 2.")
}

func TestEntriesBelongToTheirRulesAndCaptures(t *testing.T) {
	r, _ := startCache(t, serveEditions(public))
	shop := fsm.Rule{When: []fsm.Condition{{Header: "X-Shop", Regex: "^(?P<shop>.+)$"}},
		RequestHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "X-Name", Value: "${shop}"}}}}
	r.setRules(shop, cacheRule())
	for range 2 {
		r.get("/", "X-Shop: a").want(t, 200, "edition 1.")
		r.get("/", "X-Shop: b").want(t, 200, "edition 2.")
		r.get("/").want(t, 200, "edition 3.")
		r.setRules(fsm.Rule{PathPrefix: "/other", Log: new(false)}, shop, cacheRule())
	}
	r.setRules(cacheRule(func(rule *fsm.Rule) { rule.Cache.TTL = 1000 }))
	r.get("/").want(t, 200, "edition 4.")
}

func TestLoginsOfQuorateAreCheckedAndIdentify(t *testing.T) {
	for headers, want := range map[string]string{"Cache-Control: max-age=600": "edition 2.", public: "edition 1.", public + "\r\nVary: X-User": "edition 2."} {
		r := startProxy(t, func(c *Config) { c.Files = new(allowdir.Policy) })
		r.register("w1", startWorker(t, serveEditions(headers)))
		r.setRules(cacheRule(func(rule *fsm.Rule) {
			rule.Auth = r.basicAuth()
			rule.Auth.UserHeader = "X-User"
		}))
		r.get("/", basicLogin("alice:secret")).want(t, 200, "edition 1.")
		r.get("/").want(t, 401, "")
		r.get("/", basicLogin("bob:secret")).want(t, 200, want)
	}
}

func TestIgnoredCookiesDoNotReachTheWorker(t *testing.T) {
	ignore := func(rule *fsm.Rule) { rule.Cache.IgnoreCookies = []string{"_ga*", "JSESSIONID"} }
	r, w := startCache(t, serveEditions("Cache-Control: max-age=600"), ignore)
	r.get("/", "Cookie: _ga_1=x; JSESSIONID=1.a").want(t, 200, "edition 1.")
	r.get("/", "Cookie: _ga=y").want(t, 200, "edition 1.")
	r.get("/", "Cookie: a=1; _ga=y", "Cookie: b=2").want(t, 200, "edition 2.")
	r.do("POST / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=1.a\r\nContent-Length: 0\r\n\r\n")
	var got []string
	for _, q := range w.requests() {
		got = append(got, q.header("Cookie"))
	}
	if want := "|a=1; b=2|JSESSIONID=1.a"; strings.Join(got, "|") != want {
		t.Errorf("the worker got the cookies %q, want %q", got, want)
	}

	// The worker's new session must not replace the session that it has not seen.
	r, _ = startCache(t, serveEditions(public, "Set-Cookie: JSESSIONID=2.a"), ignore)
	if got := r.get("/", "Cookie: JSESSIONID=1.a").Header.Get("Set-Cookie"); got != "" {
		t.Errorf("the user got %q", got)
	}
	if got := r.get("/", "Cookie: _ga=1"); got.text != "edition 2." || got.Header.Get("Set-Cookie") == "" {
		t.Errorf("a visitor got %q and %v", got.text, got.Header)
	}

	// A rule that changes the cookies keeps them in the request, so they still count.
	r, _ = startCache(t, serveEditions("Cache-Control: max-age=600"), ignore, func(rule *fsm.Rule) {
		rule.RequestHeaders.Add = []fsm.Header{{Name: "Cookie", Value: "a=1"}}
	})
	r.get("/", "Cookie: JSESSIONID=1.a")
	r.wantCacheResult("miss not_public")
}

func TestHitsBindClientsToDifferentWorkers(t *testing.T) {
	r, _ := startCache(t, serveEditions(public))
	r.register("b", startWorker(t, serveEditions(public)))
	r.setApplication(fsm.Application{SessionCookie: "ROUTEID"})
	cookies := map[string]int{}
	for range 10 {
		got := r.get("/")
		got.want(t, 200, "edition 1.")
		cookie, _, _ := strings.Cut(got.Header.Get("Set-Cookie"), ";")
		cookies[cookie]++
	}
	if cookies["ROUTEID=.a"] != 5 || cookies["ROUTEID=.b"] != 5 {
		t.Errorf("the clients got %v", cookies)
	}
	r.get("/", "Cookie: ROUTEID=.b").want(t, 200, "edition 1.")
}

func TestHitsDoNotDiluteTheFailuresOfAnApplication(t *testing.T) {
	r, _ := startCache(t, serveInTurn(reply(200, "page", public), reply(500, "error")))
	for range 20 {
		r.get("/")
	}
	r.get("/cart").want(t, 500, "")
	r.awaitIdle()
	if got := r.ApplicationErrors(); len(got) != 1 || got[0].Outcomes[outcome.Served] != 1 || got[0].Outcomes[outcome.WorkerError] != 1 {
		t.Errorf("the status sees %+v", got)
	}
}
