package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

const (
	lacksFile   = "HTTP/1.1 404 Not Found\r\nContent-Length: 7\r\n\r\nmissing"
	sessionOfA  = "Cookie: JSESSIONID=1.a"
	scriptReply = "HTTP/1.1 200 OK\r\nSet-Cookie: JSESSIONID=2.b\r\nContent-Length: 6\r\n\r\nscript"
)

// serveVersion responds with the script to the paths that contain a text, and with 404 to others.
func serveVersion(text string) func(net.Conn, *receivedRequest) bool {
	return func(c net.Conn, q *receivedRequest) bool {
		if strings.Contains(q.target(), text) {
			return respondWith(scriptReply)(c, q)
		}
		return respondWith(lacksFile)(c, q)
	}
}

// startVersions registers the workers a, b, c and so on. Each has the files whose names contain its version.
func (r *rig) startVersions(versions ...string) (workers []*worker) {
	r.clock = time.Now().UnixMilli() // a recent start is a sign of a deployment
	for i, version := range versions {
		workers = append(workers, startWorker(r.t, serveVersion(version)))
		r.register(string(rune('a'+i)), workers[i])
	}
	return workers
}

func countRequests(workers []*worker) (n int) {
	for _, w := range workers {
		n += len(w.requests())
	}
	return n
}

// contextOf returns the context / of a worker.
func (r *rig) contextOf(name string) *route.Context {
	for d := range r.Table().Deployments() {
		if d.Node.Route == name {
			return d.Context
		}
	}
	r.t.Fatalf("%s has no context", name)
	return nil
}

func TestMissingFileComesFromAnotherVersionWithoutCredentials(t *testing.T) {
	for _, isStatic := range []bool{false, true} {
		r := startProxy(t, func(c *Config) { c.Upstream.Retry = Retry{Budget: 0} })
		lender := startWorker(t, serveVersion("v2"))
		r.register("a", startWorker(t, serveVersion("v1")), func(c *fsm.NodeConfig) { c.Fixed = isStatic })
		r.register("b", lender, func(c *fsm.NodeConfig) { c.Fixed = isStatic })
		r.setRules(fsm.Rule{RequestHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "X-Tenant", Value: "shop"}}}})

		got := r.get("/v2.js;jsessionid=1.a?v=3", sessionOfA+"; theme=dark", "Authorization: Basic YTpi", "Range: bytes=0-", `If-None-Match: "x"`)
		got.want(t, 200, "script")
		if cookies := got.Header.Values("Set-Cookie"); cookies != nil {
			t.Errorf("the client got the cookies %q", cookies)
		}
		q := lender.requests()[0]
		saw := []string{q.target(), q.header("Cookie"), q.header("Authorization"), q.header("X-Tenant"), q.header("Range"), q.header("If-None-Match")}
		if want := []string{"/v2.js?v=3", "", "", "shop", "bytes=0-", `"x"`}; !slices.Equal(saw, want) {
			t.Errorf("the lender saw %q, want %q", saw, want)
		}
		testenv.Eventually(t, "nothing is in flight", func() bool { return r.stats.inFlight() == 0 })
		if inFlight, ended := r.Table().Use("b", ""); inFlight != 0 || ended != 0 {
			t.Errorf("a drain of the lender sees %d requests, and one that ended at %s", inFlight, ended)
		}
	}
}

func TestOnlyFilesOfPagesAreSearched(t *testing.T) {
	r := startProxy(t, nil)
	lender := r.startVersions("v1", "v2")[1]
	r.get("/v2.html", sessionOfA).want(t, 404, "missing")
	r.get("/v2.js", sessionOfA, "Sec-Fetch-Mode: navigate").want(t, 404, "missing")
	r.get("/v2.js", sessionOfA, "Authorization: NTLM abcd").want(t, 404, "missing")
	r.do("DELETE /v2.js HTTP/1.1\r\nHost: localhost\r\n"+sessionOfA+"\r\n\r\n").want(t, 404, "missing")
	r.do("GET /v2.js HTTP/1.1\r\nHost: localhost\r\n"+sessionOfA+"\r\nContent-Length: 1\r\n\r\nx").want(t, 404, "missing")
	if n := len(lender.requests()); n != 0 {
		t.Errorf("the lender got %d requests", n)
	}

	r = startProxy(t, func(c *Config) { c.Upstream.Retry.Max = new(0) })
	r.startVersions("v1", "v2")
	r.get("/v2.js", sessionOfA).want(t, 404, "missing")
}

func TestNotFoundThatReplacesACookieReachesTheClient(t *testing.T) {
	r := startProxy(t, nil)
	r.register("a", startWorker(t, respondWith("HTTP/1.1 404 Not Found\r\nSet-Cookie: token=2\r\nContent-Length: 0\r\n\r\n")))
	r.register("b", startWorker(t, serveVersion("v2")))
	r.get("/v2.js", sessionOfA+"; token=1").want(t, 404, "")
	r.get("/v2.js", sessionOfA).want(t, 200, "script")
}

func TestLenderMustRespondWithTheFile(t *testing.T) {
	for response, want := range map[string]int{
		"206 Partial Content\r\nContent-Range: bytes 0-0/9": 206,
		"304 Not Modified":                         304,
		"200 OK\r\nVary: Accept-Encoding":          200,
		"200 OK\r\nContent-Type: text/HTML":        404,
		"200 OK\r\nVary: Origin, Cookie":           404,
		"200 OK\r\nContent-Type: application/json": 404,
		"200 OK\r\nCache-Control: private":         404,
		"200 OK\r\nCache-Control: no-store":        404,
		"200 OK\r\nCache-Control: private, no-store\r\nLast-Modified: Sat, 09 Jan 2027 10:00:00 GMT": 200,
		"302 Found\r\nLocation: /login":        404,
		"401 Unauthorized":                     404,
		"500 Internal Server Error":            404,
		"200 OK\r\nContent-Length: not a size": 404,
	} {
		r := startProxy(t, nil)
		r.startVersions("v1")
		r.register("b", startWorker(t, respondWith("HTTP/1.1 "+response+"\r\nContent-Length: 0\r\n\r\n")))
		if got := r.get("/v2.js", sessionOfA).StatusCode; got != want {
			t.Errorf("%q: the client got %d, want %d", response, got, want)
		}
		if r.contextOf("b").HasJustFailed() {
			t.Errorf("%q counts against the lender", response)
		}
	}
}

// A 304 need not repeat the Last-Modified that shows a private response to be a static file.
func TestDrainedWorkerLendsNoFileThatHasChangedSinceItsLastVisitor(t *testing.T) {
	r := startProxy(t, nil)
	r.register("b", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		_, offset, _ := strings.Cut(q.target(), "?")
		sinceNow, _ := time.ParseDuration(offset)
		date := time.Now().Add(sinceNow).UTC().Format(http.TimeFormat)
		return respondWith("HTTP/1.1 200 OK\r\nLast-Modified: "+date+"\r\nContent-Length: 6\r\n\r\nscript")(c, q)
	}))
	r.get("/").want(t, 200, "script")
	r.clock = time.Now().UnixMilli()
	r.register("a", startWorker(t, respondWith(lacksFile)))
	r.get("/public.js?30s", sessionOfA).want(t, 200, "script")

	r.apply(fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, By: "ops", Route: "b"})
	r.get("/old.js?-1h", sessionOfA).want(t, 200, "script")
	r.get("/other-time-zone.js?2h", sessionOfA).want(t, 200, "script")
	r.get("/new.js?30s", sessionOfA).want(t, 404, "missing")

	r.announce("b", "/")
	r.get("/built-earlier.js?-1h", sessionOfA).want(t, 404, "missing")
}

func TestPrivateFileIsRevalidatedByALender(t *testing.T) {
	r := startProxy(t, nil)
	r.startVersions("v1")
	r.register("b", startWorker(t, respondWith("HTTP/1.1 304 Not Modified\r\nCache-Control: private\r\nETag: \"x\"\r\n\r\n")))
	r.get("/v2.js", sessionOfA, `If-None-Match: "x"`).want(t, 304, "")
}

func TestLoginChallengeOfALenderDoesNotBindTheClient(t *testing.T) {
	r := startProxy(t, nil)
	r.startVersions("v1")
	r.register("b", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if q.target() == "/private.js" {
			return respondWith("HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Negotiate\r\nContent-Length: 0\r\n\r\n")(c, q)
		}
		return respondWith(scriptReply)(c, q)
	}))
	c := dial(t, r.addr)
	c.send("GET /private.js HTTP/1.1\r\nHost: localhost\r\n" + sessionOfA + "\r\n\r\n")
	c.read("GET").want(t, 404, "missing")
	c.send("GET /v2.js HTTP/1.1\r\nHost: localhost\r\n" + sessionOfA + "\r\n\r\n")
	c.read("GET").want(t, 200, "script")
}

func TestBadRangeDoesNotHideAFileFromOthers(t *testing.T) {
	r := startProxy(t, nil)
	r.startVersions("v1")
	r.register("b", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if q.header("Range") != "" {
			return respondWithStatus(416)(c, q)
		}
		return respondWith(scriptReply)(c, q)
	}))
	r.get("/v2.js", sessionOfA, "Range: bytes=99-").want(t, 404, "")
	r.get("/v2.js", sessionOfA).want(t, 200, "script")
}

func TestSearchesReachEveryLenderAndRememberTheSupplier(t *testing.T) {
	r := startProxy(t, nil)
	workers := r.startVersions("v1", "v1", "v1", "v1", "v2", "v1", "v1", "v1", "v1") // e is the last in the order
	r.get("/v2.js", sessionOfA).want(t, 404, "missing")
	if n := countRequests(workers); n != 2+route.MaxLenders {
		t.Errorf("the first search caused %d requests", n)
	}
	r.get("/v2.js", sessionOfA).want(t, 200, "script")
	before := countRequests(workers)
	r.get("/v2.css", sessionOfA).want(t, 200, "script")              // from the last supplier of a
	r.get("/v2.js", "Cookie: JSESSIONID=1.b").want(t, 200, "script") // from the last supplier of this file
	if n := countRequests(workers) - before; n != 4 {
		t.Errorf("two later searches caused %d requests, want 4", n)
	}
	series := gatherSeries(t, r.Proxy)
	for name, want := range map[string]float64{"quorate_file_searches_total{result=found}": 3, "quorate_file_searches_total{result=not_found}": 1} {
		if series[name] != want {
			t.Errorf("%s is %v, want %v", name, series[name], want)
		}
	}
}

func TestFilesThatNobodyHasCauseLittleLoad(t *testing.T) {
	for pattern, want := range map[string]int{"/dead.js?%d": 30 + 3, "/avatar/%d.png": 30 + 10*3} {
		r := startProxy(t, nil)
		workers := r.startVersions("v1", "v1", "v1")
		for i := range 30 {
			r.get(fmt.Sprintf(pattern, i), sessionOfA).want(t, 404, "missing")
		}
		if n := countRequests(workers); n != want {
			t.Errorf("%s: the workers got %d requests, want %d", pattern, n, want)
		}
		r.register("d", startWorker(t, serveVersion("dead")))
		r.get("/dead.js", sessionOfA).want(t, 200, "script")
	}
}

func TestSearchMemoryForgetsOnlyCompleteSearches(t *testing.T) {
	var m searchMemory
	now := time.Now()
	m.remember(1, 3, now)
	later := now.Add(route.SearchPeriod)
	got := []int{m.positionOf(1, 3, now), m.positionOf(1, 3, later), m.positionOf(1, 9, later), m.positionOf(1+uint64(len(m.slots)), 3, now)}
	if want := []int{3, 0, 3, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFruitlessSearchTakesOneTurn(t *testing.T) {
	r := startProxy(t, nil)
	r.register("a", startWorker(t, serveOnlyRoot("a")))
	r.register("b", startWorker(t, serveOnlyRoot("b")))
	first := r.get("/").text
	r.get("/gone.js").want(t, 404, "")
	r.get("/").want(t, 200, first)
}

// serveOnlyRoot responds with the name to /, and with 404 to other paths.
func serveOnlyRoot(name string) func(net.Conn, *receivedRequest) bool {
	return func(c net.Conn, q *receivedRequest) bool {
		if q.target() == "/" {
			return respondWithName(name)(c, q)
		}
		return respondWith(lacksFile)(c, q)
	}
}

func TestSilentLendersShareOneTimeLimit(t *testing.T) {
	r := startProxy(t, nil)
	r.startVersions("v1")
	isSilent := func(net.Conn, *receivedRequest) bool { return true }
	lenders := []*worker{startWorker(t, isSilent), startWorker(t, isSilent)}
	r.register("b", lenders[0])
	r.register("c", lenders[1])
	r.get("/v2.js", sessionOfA).want(t, 404, "missing")
	if n := countRequests(lenders); n != 1 {
		t.Errorf("%d lenders were asked, want 1", n)
	}
}

func TestLentBodyMayOutlastTheSearch(t *testing.T) {
	testenv.SkipIfShort(t)
	r := startProxy(t, nil)
	r.startVersions("v1")
	r.register("b", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nscr")
		c.SetReadDeadline(time.Now().Add(maxSearchTime + maxPollInterval))
		c.Read(make([]byte, 1)) // returns early if the proxy gives up
		io.WriteString(c, "ipt")
		return false
	}))
	r.get("/v2.js", sessionOfA).want(t, 200, "script")
}

func TestFullLenderIsSkipped(t *testing.T) {
	r := runWithPoolLimit(t, 1, patience)
	startGatedWorker(t, r, "b").occupy()
	startGatedWorker(t, r, "c").occupy() // the first refusal must not make the request queue for the second lender
	r.startVersions("v1")
	r.get("/v2.js", sessionOfA).want(t, 404, "missing")
	testenv.Eventually(t, "nothing is in flight on a", func() bool {
		inFlight, _ := r.Table().Use("a", "")
		return inFlight == 0
	})
}

func TestFullLenderDoesNotHideAFileFromLaterRequests(t *testing.T) {
	r := runWithPoolLimit(t, 1, patience)
	lender := startGatedWorker(t, r, "b")
	occupant := lender.occupy()
	r.startVersions("v1")
	r.get("/v2.js", sessionOfA).want(t, 404, "missing")

	lender.release <- true
	occupant.read("GET").want(t, 200, "b")
	testenv.Eventually(t, "nothing is in flight", func() bool { return r.stats.inFlight() == 0 })
	r.get("/v2.js", sessionOfA).want(t, 200, "b")
}

func TestDiscardedResponseKeepsItsHTTP1Connection(t *testing.T) {
	long := strings.Repeat("x", 2*bufferSize)
	for _, c := range []struct {
		rest        string
		connections int
	}{
		{"Content-Length: 0\r\n\r\n", 1},
		{fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(long), long), 1},
		{fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(long), long), 1},
		{"Content-Length: 9\r\n\r\nstalls", 3},
		{"Content-Length: 1\r\n\r\ntoo long", 3},
	} {
		r := startProxy(t, nil)
		own := startWorker(t, respondWith("HTTP/1.1 404 Not Found\r\nKeep-Alive: timeout=60\r\n"+c.rest))
		r.register("a", own)
		r.register("b", startWorker(t, serveVersion("v2")))
		for range 3 {
			r.get("/v2.js", sessionOfA).want(t, 200, "script")
		}
		if n := own.connections(); n != c.connections {
			t.Errorf("%.30q: %d connections, want %d", c.rest, n, c.connections)
		}
	}
}

func TestFileIsLentOverAJP(t *testing.T) {
	r := startProxy(t, nil)
	page := ajptest.Body(strings.Repeat("x", 8000))
	own := startAJP(t, ajpRespondWith(ajptest.Head(404), page+page+page, ajptest.End))
	lender := startAJP(t, ajpRespondWith(ajptest.Head(200, "Set-Cookie", "JSESSIONID=2.b"), ajptest.Body("script"), ajptest.End))
	r.register("a", own.worker, isAJP)
	r.register("b", lender.worker, isAJP)
	for range 3 {
		got := r.get("/v2.js", sessionOfA, "Authorization: Basic YTpi")
		got.want(t, 200, "script")
		q := lender.requests()[0]
		if leaked := got.Header.Get("Set-Cookie") + q.Header("Cookie") + q.Header("Authorization"); leaked != "" {
			t.Errorf("%q was passed on", leaked)
		}
	}
	if n := own.connections(); n != 1 {
		t.Errorf("the worker that lacks the file got %d connections", n)
	}
}

func TestFileIsLentOverHTTP2(t *testing.T) {
	r := startProxy(t, nil)
	var connections sync.Map // without that of the health check
	r.startH2Worker("a", func(w http.ResponseWriter, q *http.Request) {
		connections.Store(q.RemoteAddr, true)
		http.NotFound(w, q)
	})
	r.startH2Worker("b", func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Set-Cookie", "JSESSIONID=2.b")
		fmt.Fprintf(w, "script for %q", q.Header.Get("Cookie")+q.Header.Get("Authorization"))
	})
	r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	testenv.Eventually(t, "the lender passes its check", func() bool { return !r.contextOf("b").AwaitsCheck() })
	for range 3 {
		got := r.get("/v2.js", sessionOfA, "Authorization: Basic YTpi")
		got.want(t, 200, `script for ""`)
		if cookie := got.Header.Get("Set-Cookie"); cookie != "" {
			t.Errorf("the client got %q", cookie)
		}
	}
	n := 0
	for range connections.Range {
		n++
	}
	if n != 1 {
		t.Errorf("the worker that lacks the file got %d connections", n)
	}
}

// countedRequests returns how many requests of the workers have counted for their versions since the last call.
func (r *rig) countedRequests(names ...string) (n int) {
	testenv.Eventually(r.t, "nothing is in flight", func() bool { return r.stats.inFlight() == 0 })
	for _, name := range names {
		others, newSessions := r.contextOf(name).TakeOutcomes()
		n += int(others.Requests + newSessions.Requests)
	}
	return n
}

// sendTo sends requests that round-robin gives to one of the workers of startVersions, and returns how many of them
// count for the version of that worker. Requests for a font that all versions have use up the other turns.
func (r *rig) sendTo(workers []*worker, name, path string, count int) (counted int) {
	previous := workers[(int(name[0]-'a')+len(workers)-1)%len(workers)]
	for range count {
		for before := len(previous.requests()); len(previous.requests()) == before; {
			r.get("/v1-v2.woff").want(r.t, 200, "script")
		}
		r.countedRequests(name)
		r.get(path).want(r.t, 200, "script")
		counted += r.countedRequests(name)
	}
	return counted
}

func TestBorrowedFilesCountAgainstAVersionUnlessItHasRenamedFiles(t *testing.T) {
	r := startProxy(t, nil)
	workers := r.startVersions("v1", "v2")
	wantCounted := func(when, path string, count, want int) {
		t.Helper()
		if got := r.sendTo(workers, "a", path, count); got != want {
			t.Errorf("%s: %d requests count, want %d", when, got, want)
		}
	}
	wantCounted("at first", "/v2.js", 6, 1)
	wantCounted("with a script that all have", "/v1-v2.js", 1, 1)
	wantCounted("after a script that all have", "/v2.js", 1, 1)
	r.sendTo(workers, "b", "/v1.png", 1)
	wantCounted("after a renamed image", "/v2.js", 1, 1)
	r.sendTo(workers, "b", "/v1.js", 1)
	wantCounted("after a renamed script", "/v2.js", 51, 1)
}

func TestServingAFileThatOthersBorrowShowsThatItWasRenamed(t *testing.T) {
	r := startProxy(t, nil)
	workers := r.startVersions("v1", "v1", "v2")
	if got := r.sendTo(workers, "b", "/v2.js", 6); got != 1 {
		t.Errorf("at first, %d requests count, want 1", got)
	}
	r.sendTo(workers, "c", "/v1.js", 1) // a lends it
	r.sendTo(workers, "b", "/v1.js", 1)
	if got := r.sendTo(workers, "b", "/v2.js", 1); got != 0 {
		t.Error("the missing script still counts")
	}
}

// Round-robin can give a worker the requests for the scripts of other workers' pages, but no page of its own.
func TestBorrowedFilesDoNotCountAgainstAVersionThatGetsNoPages(t *testing.T) {
	r := startProxy(t, nil)
	workers := r.startVersions("v1", "v2")
	loadPagesFrom := func(name string) (counted int) {
		for range 10 {
			r.sendTo(workers, name, "/page-v1-v2", 1)
			counted += r.sendTo(workers, "b", "/v1.js", 1)
		}
		return counted
	}
	if got := loadPagesFrom("a"); got != 0 {
		t.Errorf("while a gets all pages, %d requests count against b", got)
	}
	if got := loadPagesFrom("b"); got < 4 {
		t.Errorf("b has lost the script of its own pages, but only %d requests count", got)
	}
}

func TestLoanOfAnEarlierDeploymentExcusesNoMissingFile(t *testing.T) {
	r := startProxy(t, nil)
	r.startVersions("v1", "v2")
	const keptScript = "/vendor-v2-v3.js"
	r.get(keptScript, sessionOfA).want(t, 200, "script")
	lent := time.Now().UnixNano()
	testenv.Eventually(t, "the clock to advance", func() bool { return time.Now().UnixNano() > lent })

	// The next build has lost one script, and renamed none.
	r.register("c", startWorker(t, serveVersion("v3")))
	const sessionOfC = "Cookie: JSESSIONID=1.c"
	for range 5 {
		r.get("/v2.js", sessionOfC).want(t, 200, "script")
		r.get(keptScript, sessionOfC).want(t, 200, "script")
	}
	d := route.Decision{Context: r.contextOf("c")}
	if d.ExcusesMissingFile(route.Script) {
		t.Error("the lost script still does not count against the build")
	}
}

func TestMissingFileOfASessionCountsOnce(t *testing.T) {
	r := startProxy(t, nil)
	r.startVersions("v1", "v2")
	r.get("/v2.js", sessionOfA).want(t, 200, "script")
	if got := r.countedRequests("a", "b"); got != 1 {
		t.Errorf("a lent file counts %d times", got)
	}
	for _, headers := range [][]string{{sessionOfA}, nil} {
		r.get(fmt.Sprintf("/gone%d.js", len(headers)), headers...).want(t, 404, "missing")
		if got := r.countedRequests("a", "b"); got != 1 {
			t.Errorf("with %q, a file that nobody has counts %d times", headers, got)
		}
	}
}

func TestExplainSearchNamesTheLenders(t *testing.T) {
	r := startProxy(t, nil)
	r.startVersions("v1", "v1", "v2")
	for target, want := range map[string]string{
		"/v2.js?v=3": "if a responds with 404, the file is requested without cookies from c, b",
		"/v2.html":   "",
	} {
		in := r.Settings().Inspect(r.Table(), route.Request{Method: "GET"}, "localhost", target, []string{sessionOfA})
		facts := in.Headers.(inspectedRequest).Facts()
		d := route.Decide(r.Table(), &facts)
		if got := in.ExplainSearch(r.Table(), &d); got != want {
			t.Errorf("%s: got %q, want %q", target, got, want)
		}
	}
}
