package proxy

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/fsm"
)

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
