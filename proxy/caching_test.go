package proxy

import (
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route"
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

func TestConditionsAreEvaluatedByTheCache(t *testing.T) {
	const date = "Sat, 09 Jan 2027 10:00:00 GMT"
	r, w := startCache(t, serveEditions(public, `ETag: "1"`, "Last-Modified: "+date))
	for condition, status := range map[string]int{`If-None-Match: "0", W/"1"`: 304, `If-None-Match: "2"`: 200, "If-Modified-Since: " + date: 304,
		"If-Modified-Since: Sun, 10 Jan 2027 10:00:00 GMT": 200} {
		r.get("/", condition).want(t, status, "")
	}
	if got := r.do("HEAD / HTTP/1.1\r\nHost: localhost\r\n\r\n"); got.ContentLength != int64(len("edition 1.")) {
		t.Errorf("HEAD has the length %d", got.ContentLength)
	}
	if got := w.requests(); len(got) != 1 || strings.Contains(got[0].head, "If-") {
		t.Errorf("the worker got %d requests, the first with\n%s", len(got), got[0].head)
	}
}

func TestPersonalResponsesKeepTheirConditions(t *testing.T) {
	r, w := startCache(t, serveEditions("Cache-Control: private"))
	r.get("/orders/7", sessionOfA, `If-None-Match: "1"`)
	r.get("/page")
	r.get("/page", `If-None-Match: "1"`)
	if got := w.requests(); got[0].header("If-None-Match") == "" || got[2].header("If-None-Match") == "" {
		t.Errorf("the worker got\n%s\nand\n%s", got[0].head, got[2].head)
	}
}

func TestExpiredEntryIsRevalidated(t *testing.T) {
	for update, want := range map[string]string{"X-Note: new": "hit", "Set-Cookie: a=b": "miss"} {
		r, w := startCache(t, serveInTurn(
			reply(200, "old body", `ETag: "1"`, "X-Note: old", "Cache-Control: public, max-age=1, stale-while-revalidate=600", "Age: 5"),
			"HTTP/1.1 304 Not Modified\r\n"+public+"\r\n"+update+"\r\n\r\n",
			reply(200, "new body", public)))
		r.get("/", "Cookie: _ga=1")
		got := r.get("/", "Cookie: _ga=1", `If-None-Match: "0"`)
		got.want(t, 200, "old body")
		name, value, _ := strings.Cut(update, ": ")
		if tag := w.requests()[1].header("If-None-Match"); tag != `"1"` || got.Header.Get(name) != value {
			t.Errorf("the worker got the tag %s, and the client %v", tag, got.Header)
		}
		if got := r.get("/", "Cookie: _ga=1").Header.Get("Set-Cookie"); got != "" {
			t.Errorf("the next client got %q", got)
		}
		r.wantCacheResult(want)
	}
}

func TestRevalidatedEntryEndsWithTheWorkerThatMadeItsBody(t *testing.T) {
	handler := serveInTurn(
		reply(200, "old body", `ETag: "1"`, expired+"\r\nCache-Control: public"),
		"HTTP/1.1 304 Not Modified\r\n"+public+"\r\n\r\n",
		reply(200, "new body", public))
	r, _ := startCache(t, handler)
	r.register("b", startWorker(t, handler))
	r.get("/", sessionOfA)
	r.get("/", "Cookie: JSESSIONID=2.b").want(t, 200, "old body")
	r.wantCacheResult("revalidated")
	r.announce("a")
	r.get("/", "Cookie: JSESSIONID=2.b").want(t, 200, "new body")
}

func TestRevalidationDoesNotReplaceAnIgnoredCookie(t *testing.T) {
	r, _ := startCache(t, serveInTurn(
		reply(200, "page", `ETag: "1"`, expired+"\r\nCache-Control: public"),
		"HTTP/1.1 304 Not Modified\r\nSet-Cookie: JSESSIONID=2.a\r\n\r\n",
	), func(rule *fsm.Rule) { rule.Cache.IgnoreCookies = []string{"JSESSIONID"} })
	r.get("/", sessionOfA+"; theme=dark")
	if got := r.get("/", sessionOfA+"; theme=dark").Header.Get("Set-Cookie"); got != "" {
		t.Errorf("the user got %q", got)
	}
	r.wantCacheResult("revalidated set_cookie")
}

func TestRequestOverHTTP2IsRefreshed(t *testing.T) {
	r := runH2(t, nil)
	r.register("a", startWorker(t, serveInTurn(reply(200, "old", expired), reply(200, "new", public))))
	r.setRules(cacheRule())
	c := dialH2(t, r.addr, nil)
	for i, want := range []string{"old", "old", "new"} {
		id := uint32(2*i + 1)
		c.Request(id, true, "GET", "/")
		if got := c.WaitResponse(id); got.Body != want {
			t.Errorf("response %d is %q, want %q", i, got.Body, want)
		}
		r.awaitIdle()
	}
}

func TestStaleRedirectIsRewrittenWithoutAWorker(t *testing.T) {
	for _, op := range []fsm.Op{fsm.OpStop, fsm.OpRemove} {
		r, _ := startCache(t, respondWith(reply(301, "", public, "Location: /app/next")), func(rule *fsm.Rule) {
			rule.PathPrefix = "/shop"
			rule.ReplacePrefix = "/app"
		})
		r.get("/shop/list")
		r.tell(op, "a", "/")
		if got := r.get("/shop/list"); got.Header.Get("Location") != "/shop/next" {
			t.Errorf("after %s: got %s with %v", op, got.Status, got.Header)
		}
	}
}

func TestStaleResponseIsRefreshedInTheBackground(t *testing.T) {
	goOn := make(chan struct{})
	replies := serveInTurn(reply(200, "old", expired), reply(200, "new", public))
	var made atomic.Int64
	r, w := startCache(t, func(c net.Conn, q *receivedRequest) bool {
		if made.Add(1) > 1 {
			<-goOn
		}
		return replies(c, q)
	}, func(rule *fsm.Rule) { rule.RateLimit = perDay(5, "") })
	for range 4 {
		r.get("/").want(t, 200, "old")
	}
	r.awaitParked(1)
	close(goOn)
	r.awaitIdle()
	r.get("/").want(t, 200, "new")
	if n := len(w.requests()); n != 2 {
		t.Errorf("the worker got %d requests", n)
	}
	if n := gatherSeries(t, r.Proxy)["quorate_cache_requests_total{result=refresh}"]; n != 1 {
		t.Errorf("the metric counts %v refreshes", n)
	}
}

func TestEntryEndsWithTheRunOfItsWorker(t *testing.T) {
	order := func(op fsm.Op) func(*rig) {
		return func(r *rig) { r.apply(fsm.Command{Op: op, Origin: fsm.FromOperator, By: "ops", Route: "a"}) }
	}
	for name, c := range map[string]struct {
		change func(*rig)
		ends   bool
	}{
		"new load":            {func(r *rig) { r.setLoad("a", 50) }, false},
		"another application": {func(r *rig) { r.tell(fsm.OpEnable, "a", "/other") }, false},
		"another start":       {func(r *rig) { r.announce("b") }, false},
		"drained":             {order(fsm.OpDrain), true},
		"held":                {order(fsm.OpHold), true},
		"removed":             {func(r *rig) { r.tell(fsm.OpRemove, "a", "/") }, true},
		"standby":             {func(r *rig) { r.setLoad("a", 0) }, true},
		"announced again":     {func(r *rig) { r.announce("a", "/") }, true},
		"returned":            {func(r *rig) { r.Table().Node("a").RespondsSince.Store(new(time.Now())) }, true},
		"drained and released": {func(r *rig) {
			order(fsm.OpDrain)(r)
			order(fsm.OpRelease)(r)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			handler := serveEditions(public, `ETag: "same"`)
			r, a := startCache(t, handler)
			r.get("/").want(t, 200, "edition 1.")
			b := startWorker(t, handler)
			r.register("b", b)
			c.change(r)
			if got := r.get("/").text; (got == "edition 2.") != c.ends {
				t.Errorf("got %q", got)
			}
			for _, q := range append(a.requests(), b.requests()...) {
				if q.header("If-None-Match") != "" {
					t.Error("another version was asked to confirm the entry")
				}
			}
		})
	}
}

func TestSessionOnADrainedWorkerBypassesTheCache(t *testing.T) {
	r, _ := startCache(t, respondWith(reply(200, "unreleased", public)))
	r.register("b", startWorker(t, respondWith(reply(200, "public", public))))
	r.apply(fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, By: "ops", Route: "a"})
	for range 2 {
		r.get("/", sessionOfA).want(t, 200, "unreleased")
		r.wantCacheResult("bypass no_new_sessions")
		r.get("/", "Cookie: JSESSIONID=2.b").want(t, 200, "public")
	}
}

func TestSessionsBypassTheCacheWhileTheirWorkerHasParallelVersions(t *testing.T) {
	r, w := startCache(t, serveEditions(public), func(rule *fsm.Rule) { rule.Cache.IgnoreCookies = []string{"*"} })
	wantForSession := func(want string) {
		t.Helper()
		r.get("/", sessionOfA)
		r.get("/", sessionOfA)
		r.wantCacheResult(want)
	}
	r.announce("a", "/") // the message that has enabled it
	r.announce("a")      // a reconnection
	r.announce("a", "/")
	wantForSession("hit")

	r.announce("a", "/")
	wantForSession("bypass no_new_sessions")
	if got := w.requests(); got[len(got)-1].header("Cookie") == "" {
		t.Error("Tomcat cannot select the session's version")
	}
	r.get("/")
	r.get("/")
	r.wantCacheResult("hit")

	r.tell(fsm.OpStop, "a", "/") // the old version is undeployed
	r.tell(fsm.OpEnable, "a", "/")
	wantForSession("hit")
}

func TestPageForARemovedSessionDoesNotReachOtherUsers(t *testing.T) {
	r := startProxy(t, nil)
	greet := func(c net.Conn, q *receivedRequest) bool {
		return respondWith(reply(200, "for "+q.header("Cookie")+".", public))(c, q)
	}
	for _, name := range []string{"a", "b"} {
		r.register(name, startWorker(t, greet), func(c *fsm.NodeConfig) { c.StickyDrop = true })
	}
	r.setRules(cacheRule())
	r.setLoad("b", -1)
	r.get("/", "Cookie: JSESSIONID=2.b").want(t, 200, "for .")
	r.wantCacheResult("bypass session_removed")
	r.get("/", sessionOfA).want(t, 200, "for JSESSIONID=1.a.")
}

func TestStaleResponseDoesNotHideTheOutage(t *testing.T) {
	for name, c := range map[string]struct {
		fail func(*rig, *worker)
		want outcome.Kind
	}{
		"errors":     {func(r *rig, _ *worker) { r.announce("a") }, outcome.WorkerError},
		"undeployed": {func(r *rig, _ *worker) { r.tell(fsm.OpRemove, "a", "/") }, outcome.Vanished},
		"stopped":    {func(r *rig, _ *worker) { r.tell(fsm.OpStop, "a", "/") }, outcome.NoWorker},
	} {
		t.Run(name, func(t *testing.T) {
			r, w := startCache(t, serveInTurn(reply(200, "page", public), reply(500, "error")))
			r.get("/")
			r.awaitIdle()
			c.fail(r, w)
			for range 2 {
				r.get("/").want(t, 200, "page")
				r.wantCacheResult("stale outage")
				if got := r.lastRequest().Kind; got != c.want {
					t.Errorf("the outcome is %s, want %s", got, c.want)
				}
			}
		})
	}
}

func TestStaleResponseReplacesAFailedAttempt(t *testing.T) {
	r := startProxy(t, nil)
	w := startWorker(t, serveEditions(public))
	r.register("a", w)
	r.setRules(cacheRule())
	r.get("/", "Cookie: _ga=1")
	r.announce("a")
	w.kill()
	for range 2 {
		r.get("/", "Cookie: _ga=2").want(t, 200, "edition 1.")
		if got := r.get("/", sessionOfA); got.StatusCode < 500 {
			t.Errorf("a user got %s with %q", got.Status, got.text)
		}
	}
	r.purge("", "/")
	if got := r.get("/", "Cookie: _ga=2"); got.StatusCode < 500 {
		t.Errorf("after a purge, got %s", got.Status)
	}
}

func TestNothingStaleIsServedIfThatIsForbidden(t *testing.T) {
	r, _ := startCache(t, serveEditions(public))
	r.get("/")
	r.apply(fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, By: "ops", Route: "a"})
	r.get("/").want(t, 503, "")

	r, _ = startCache(t, serveInTurn(reply(200, "page", public), reply(500, "error")), func(rule *fsm.Rule) { rule.Cache.StaleFor = 0 })
	r.get("/")
	r.announce("a")
	r.get("/").want(t, 500, "error")

	for _, directives := range []string{"max-age=1, must-revalidate", "s-maxage=1"} {
		r, _ = startCache(t, serveInTurn(reply(200, "page", "Cache-Control: "+directives), reply(500, "error")))
		r.get("/")
		testenv.Eventually(t, "the error reaches the client", func() bool { return r.get("/").StatusCode == 500 })
	}
}

func TestOldAssetReplacesOnlyThe404OfALaterVersion(t *testing.T) {
	const forever = "Cache-Control: max-age=600, immutable"
	for _, c := range []struct {
		path, headers   string
		refusal, status int
	}{
		{"/app.js", forever, 404, 200},
		{"/app.css", "Cache-Control: max-age=31536000", 404, 200},
		{"/app.js", public, 404, 404},
		{"/photo.jpg", forever, 404, 404},
		{"/app.js", forever, 410, 404},
	} {
		r, _ := startCache(t, serveInTurn(reply(200, "old", c.headers), reply(c.refusal, "refused"), reply(404, "missing")))
		r.get(c.path)
		r.announce("a")
		r.get(c.path)
		r.get(c.path).want(t, c.status, "")
		r.purge("localhost", c.path)
		r.get(c.path).want(t, 404, "missing")
	}
}

func TestLenderGetsNoneOfTheCachesChanges(t *testing.T) {
	r := startProxy(t, nil)
	lender := r.startVersions("v1", "v2")[1]
	r.setRules(cacheRule(func(rule *fsm.Rule) { rule.Cache.IgnoreCookies = []string{"_ga"} }))
	r.get("/v2.js", sessionOfA+"; _ga=1", `If-None-Match: "x"`).want(t, 200, "script")
	r.wantCacheResult("miss lent")
	if q := lender.requests()[0]; q.header("Cookie") != "" || q.header("If-None-Match") != `"x"` {
		t.Errorf("the lender got\n%s", q.head)
	}
}

func TestPurgeCoversTheNamesOfOneApplication(t *testing.T) {
	r, _ := startCache(t, serveEditions(public))
	r.registerAliases("a", "www.example.com", "example.com")
	other := startWorker(t, serveEditions(public))
	r.register("b", other)
	r.tell(fsm.OpRemove, "b", "/")
	r.apply(fsm.Command{Op: fsm.OpEnable, Route: "b", Aliases: []string{"other.example"}, Contexts: []fsm.Path{"/"}})
	r.getHost("www.example.com").want(t, 200, "edition 1.")
	r.getHost("other.example").want(t, 200, "edition 1.")
	r.purge("example.com", "/elsewhere")
	r.getHost("www.example.com").want(t, 200, "edition 1.")
	r.purge("example.com", "/")
	r.getHost("www.example.com").want(t, 200, "edition 2.")
	r.getHost("other.example").want(t, 200, "edition 1.")
}

func TestPurgeAppliesAfterTheLogHasForgottenIt(t *testing.T) {
	r, _ := startCache(t, serveEditions(public))
	r.get("/idle").want(t, 200, "edition 1.")
	r.get("/busy").want(t, 200, "edition 2.")
	r.purge("", "/idle")
	for i := range 300 {
		r.purge("", "/other")
		if i%100 == 0 {
			r.get("/busy").want(t, 200, "edition 2.")
		}
	}
	r.get("/busy").want(t, 200, "edition 2.")
	r.get("/idle").want(t, 200, "edition 3.")
}

func TestSuccessfulChangeRevokesItsURLs(t *testing.T) {
	pages := serveEditions(public)
	r, _ := startCache(t, func(c net.Conn, q *receivedRequest) bool {
		switch strings.Fields(q.line)[0] {
		case http.MethodPost:
			return respondWith(reply(303, "", "Location: list?page=1"))(c, q)
		case http.MethodDelete:
			return respondWith(reply(403, ""))(c, q)
		}
		return pages(c, q)
	})
	r.get("/a/item")
	r.get("/a/list?page=1")
	r.do("DELETE /a/item HTTP/1.1\r\nHost: localhost\r\n\r\n")
	r.get("/a/item").want(t, 200, "edition 1.")
	r.do("POST /a/item HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n")
	r.get("/a/item").want(t, 200, "edition 3.")
	r.get("/a/list?page=1").want(t, 200, "edition 4.")
}

func TestSnapshotEmptiesTheCache(t *testing.T) {
	r, _ := startCache(t, serveEditions(public))
	r.get("/")
	r.Reset(uint64(r.clock), r.state)
	r.get("/").want(t, 200, "edition 2.")
	r.get("/").want(t, 200, "edition 2.")
}

func TestReplacedProcessBypassesTheCache(t *testing.T) {
	r, _ := startCache(t, serveEditions(public))
	r.get("/")
	r.shutdown.released.Store(true)
	r.get("/").want(t, 200, "edition 2.")
	r.shutdown.released.Store(false)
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

func TestExplainCacheNamesTheObstacle(t *testing.T) {
	r, _ := startCache(t, func(c net.Conn, q *receivedRequest) bool {
		headers := map[string]string{"/login": "Set-Cookie: JSESSIONID=secret"}[q.target()]
		_, err := io.WriteString(c, reply(200, "page", strings.TrimSpace("Cache-Control: max-age=600\r\n"+headers)))
		return err == nil
	})
	r.get("/login", "Accept: text/html")
	r.get("/home", "Accept: text/html")
	r.get("/home", "Cookie: _ga=secret")
	for _, c := range []struct{ target, header, want string }{
		{"/login", "Accept: */*", "without cookies was not stored: it sets the cookie JSESSIONID;"},
		{"/home", "Accept: */*", "without cookies was stored from a, is "},
		{"/home", "Accept: */*", "with cookies was not stored: it is not public, and the request has the cookie _ga;"},
		{"/new", "Cookie: theme=secret", "the request has the cookie theme, so"},
		{"/new", "Accept: */*", "remembers no response"},
		{"/home", "Range: bytes=0-", "bypassed: the request has the header Range"},
	} {
		e := r.explainCache(c.target, c.header)
		if got := strings.Join(e.Lines, "\n"); e.Rule != "shared.rules[0]" || !strings.Contains(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%s: %s says\n%s\nwant %q", c.target, e.Rule, got, c.want)
		}
	}
}

func (r *rig) explainCache(target string, headers ...string) CacheExplanation {
	in := r.Settings().Inspect(r.Table(), route.Request{Method: "GET"}, "localhost", target, headers)
	f := in.Headers.(inspectedRequest).Facts()
	d := route.Explain(r.Table(), &f).Decision
	return in.ExplainCache(r.Table(), &d)
}

func TestExplainCacheKnowsWhenAStaleResponseCoversAnOutage(t *testing.T) {
	for _, op := range []fsm.Op{fsm.OpStop, fsm.OpRemove} {
		r, _ := startCache(t, serveEditions(public))
		r.get("/")
		r.awaitIdle()
		r.tell(op, "a", "/")
		if e := r.explainCache("/"); !e.HasResponse || !strings.Contains(e.Lines[0], "still replaces a failure") {
			t.Errorf("after %s: got %+v", op, e)
		}
		if r.explainCache("/", sessionOfA).HasResponse || r.explainCache("/other").HasResponse {
			t.Errorf("after %s, a response is promised that the cache lacks", op)
		}
	}
}
