package proxy

import (
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/testenv"
)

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
