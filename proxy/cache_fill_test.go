package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/internal/cache"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/memstore"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

// afterSignal makes a handler wait until the result is called.
func afterSignal(t *testing.T, handler func(net.Conn, *receivedRequest) bool) (_ func(net.Conn, *receivedRequest) bool, signal func()) {
	goOn := make(chan struct{})
	return func(c net.Conn, q *receivedRequest) bool {
		select {
		case <-goOn:
		case <-t.Context().Done():
		}
		return handler(c, q)
	}, func() { close(goOn) }
}

// sendGets sends a request on each of several new connections.
func (r *rig) sendGets(count int, target string, headers ...string) (clients []*rawClient) {
	for range count {
		c := dial(r.t, r.addr)
		c.send("GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + strings.Join(append(headers, ""), "\r\n") + "\r\n")
		clients = append(clients, c)
	}
	return clients
}

func (r *rig) awaitCacheWaiters(want int) {
	r.t.Helper()
	testenv.Eventually(r.t, fmt.Sprint(want, " requests wait for the cache"), func() bool {
		running := r.Requests(&requestlog.Query{Limit: 1000, InFlight: true}).Requests
		return len(slices.DeleteFunc(running, func(q requestlog.Request) bool { return q.Waiting != waitNames[awaitsCache] })) == want
	})
}

func (w *worker) awaitRequests(want int) {
	w.t.Helper()
	testenv.Eventually(w.t, fmt.Sprint("the worker has ", want, " requests"), func() bool { return len(w.requests()) == want })
}

func TestBodiesAreCachedForAllProtocols(t *testing.T) {
	for _, size := range []int{0, 100, 20 << 10, 700 << 10, compress.MaxStored + 1} {
		text := numberedText(size)
		var made atomic.Int64
		for name, register := range map[string]func(*rig){
			"length": func(r *rig) {
				r.register("a", startWorker(r.t, func(c net.Conn, q *receivedRequest) bool {
					made.Add(1)
					return respondWith(reply(200, text, public, "Content-Type: text/html"))(c, q)
				}))
			},
			"chunks": func(r *rig) {
				r.register("a", startWorker(r.t, func(c net.Conn, _ *receivedRequest) bool {
					made.Add(1)
					io.WriteString(c, "HTTP/1.1 200 OK\r\n"+public+"\r\nContent-Type: text/html\r\nTransfer-Encoding: chunked\r\n\r\n")
					for part := range slices.Chunk([]byte(text), 30_000) {
						fmt.Fprintf(c, "%x\r\n%s\r\n", len(part), part)
					}
					_, err := io.WriteString(c, "0\r\n\r\n")
					return err == nil
				}))
			},
			"AJP": func(r *rig) {
				packets := []string{ajptest.Head(200, "Cache-Control", "max-age=600", "Content-Type", "text/html")}
				for part := range slices.Chunk([]byte(text), 8000) {
					packets = append(packets, ajptest.Body(string(part)))
				}
				respond := ajpRespondWith(append(packets, ajptest.End)...)
				r.register("a", startAJP(r.t, func(c *ajpConn, q *ajptest.Request) bool {
					made.Add(1)
					return respond(c, q)
				}).worker, isAJP)
			},
			"HTTP/2": func(r *rig) {
				r.startH2Worker("a", func(w http.ResponseWriter, _ *http.Request) {
					made.Add(1)
					w.Header().Set("Cache-Control", "max-age=600")
					w.Header().Set("Content-Type", "text/html")
					io.WriteString(w, text)
				})
				r.setApplication(fsm.Application{Protocol: "h2"})
			},
		} {
			t.Run(fmt.Sprint(name, "/", size), func(t *testing.T) {
				made.Store(0)
				r := startWithDefaultCompression(t)
				register(r)
				r.setRules(cacheRule(func(rule *fsm.Rule) { rule.Compress = new(true) }))
				for _, coding := range []string{"identity", "gzip", "gzip", "identity"} {
					got := r.get("/", "Accept-Encoding: "+coding)
					if got.Header.Get("Content-Encoding") == "gzip" {
						got.text = decompress(t, "gzip", got.text)
					} else if coding == "gzip" && size > 1<<10 {
						t.Error("the response is not compressed")
					}
					if got.text != text || got.err != nil {
						t.Fatalf("%s: got %d bytes (%v), want %d", coding, len(got.text), got.err, len(text))
					}
				}
				r.awaitIdle()
				if isStored := made.Load() == 1; isStored != (size <= compress.MaxStored) {
					t.Errorf("the worker got %d requests", made.Load())
				}
				if used := r.store.Used(); used > int64(min(2*size, 1<<20)+4<<10) {
					t.Errorf("the store counts %d bytes", used)
				}
			})
		}
	}
}

func TestBrokenBodyIsNotStored(t *testing.T) {
	const head = "HTTP/1.1 200 OK\r\n" + public + "\r\n"
	for _, broken := range []string{
		head + "Content-Length: 9\r\n\r\nshort",
		head + "Content-Length: 3\r\n\r\ntoo long",
		head + "Transfer-Encoding: chunked\r\n\r\n5\r\nshort\r\n",
		head + "Transfer-Encoding: chunked\r\n\r\n4\r\npage\r\n0\r\nX-User: alice\r\n\r\n",
		head + "\r\nuntil close",
	} {
		var isRepaired atomic.Bool
		r, _ := startCache(t, func(c net.Conn, q *receivedRequest) bool {
			if isRepaired.Load() {
				return respondWith(reply(200, "whole", public))(c, q)
			}
			io.WriteString(c, broken)
			return false
		})
		r.sendGets(1, "/")[0].r.Peek(1)
		r.awaitIdle()
		if used := r.store.Used(); used > 1<<10 {
			t.Errorf("%q: the store counts %d bytes", broken, used)
		}
		isRepaired.Store(true)
		r.get("/").want(t, 200, "whole")
	}
}

func TestConcurrentMissesMakeOneFetchThatOutlivesItsClient(t *testing.T) {
	handler, signal := afterSignal(t, serveEditions(public))
	r, w := startCache(t, handler)
	leader := r.sendGets(1, "/")[0]
	w.awaitRequests(1)
	waiters := r.sendGets(20, "/")
	r.awaitCacheWaiters(20)
	leader.Close()
	waiters[0].Close()
	r.awaitCacheWaiters(19)
	r.awaitParked(20)
	signal()
	for _, c := range waiters[1:] {
		c.read("GET").want(t, 200, "edition 1.")
	}
	w.awaitRequests(1)
}

func TestRequestsForAnUncacheablePageWaitAtMostOnce(t *testing.T) {
	turns := make(chan struct{})
	pages := serveEditions(public, "Set-Cookie: JSESSIONID=1.a")
	r, w := startCache(t, func(c net.Conn, q *receivedRequest) bool {
		select {
		case <-turns:
		case <-t.Context().Done():
		}
		return pages(c, q)
	})
	clients := r.sendGets(10, "/")
	r.awaitCacheWaiters(9)
	turns <- struct{}{}
	w.awaitRequests(10)
	clients = append(clients, r.sendGets(10, "/")...)
	w.awaitRequests(20)
	close(turns)
	seen := map[string]bool{}
	for _, c := range clients {
		seen[c.read("GET").text] = true
	}
	if len(seen) != len(clients) {
		t.Errorf("%d clients got %d different pages", len(clients), len(seen))
	}
}

func TestUsersWhoAreSignedInDoNotWaitForEachOther(t *testing.T) {
	handler, _ := afterSignal(t, serveEditions("Cache-Control: private"))
	r, w := startCache(t, handler)
	r.sendGets(5, "/poll", sessionOfA)
	w.awaitRequests(5)
	r.awaitCacheWaiters(0)
}

func TestLongPollsWaitForEachOtherOnlyOnce(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	handler, _ := afterSignal(t, serveEditions("Cache-Control: no-store"))
	r, w := startCache(t, handler)
	r.sendGets(5, "/poll")
	w.awaitRequests(5)
	if e := r.explainCache("/poll"); !strings.Contains(strings.Join(e.Lines, " "), "long poll") {
		t.Errorf("the cache says %q", e.Lines)
	}
	r.sendGets(5, "/poll")
	w.awaitRequests(10)
}

func TestLongPollsAreRecognizedAgainAfterAPause(t *testing.T) {
	r, _ := startCache(t, serveEditions())
	in := r.Settings().Inspect(r.Table(), route.Request{Method: "GET"}, "localhost", "/poll", nil)
	request, d := in.x.cacheRequest(), route.Decide(r.Table(), &in.x.facts)
	synctest.Test(t, func(t *testing.T) {
		c := cache.New(memstore.New(1 << 20))
		for round := range 2 {
			polls := make([]cache.Visit, 3)
			for i := range polls {
				polls[i].Wake = func() {}
				polls[i].Begin(c, &request, false)
				polls[i].LookUp(&request, r.Table(), &d, time.Now())
			}
			synctest.Sleep(5 * time.Second)
			for i := 1; i < len(polls); i++ {
				step := polls[i].LookUp(&request, r.Table(), &d, time.Now())
				if step != cache.Forward {
					t.Errorf("round %d: poll %d still waits", round, i)
				}
			}
			synctest.Sleep(time.Hour)
		}
	})
}

func TestWaitersGetOnlyTheirOwnVariant(t *testing.T) {
	handler, signal := afterSignal(t, func(c net.Conn, q *receivedRequest) bool {
		return respondWith(reply(200, q.header("X-Theme"), public, "Vary: X-Theme"))(c, q)
	})
	r, w := startCache(t, handler)
	dark := r.sendGets(1, "/", "X-Theme: dark")
	w.awaitRequests(1)
	dark = append(dark, r.sendGets(4, "/", "X-Theme: dark")...)
	light := r.sendGets(5, "/", "X-Theme: light")
	r.awaitCacheWaiters(9)
	signal()
	for i := range 5 {
		dark[i].read("GET").want(t, 200, "dark")
		light[i].read("GET").want(t, 200, "light")
	}
	w.awaitRequests(2)
}

func TestPausingWorkerStreamsToItsClientAndFillsTheCache(t *testing.T) {
	for _, hasLeft := range []bool{false, true} {
		rest, signal := afterSignal(t, respondWith("5\r\n tail\r\n0\r\n\r\n"))
		r, w := startCache(t, func(c net.Conn, q *receivedRequest) bool {
			io.WriteString(c, "HTTP/1.1 200 OK\r\n"+public+"\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhead\r\n")
			return rest(c, q)
		})
		leader := r.sendGets(1, "/")[0]
		response, err := http.ReadResponse(leader.r, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(response.Body, make([]byte, len("head"))); err != nil {
			t.Fatal(err)
		}
		if hasLeft {
			leader.Conn.(*net.TCPConn).SetLinger(0)
			leader.Close()
		}
		waiter := r.sendGets(1, "/")[0]
		r.awaitCacheWaiters(1)
		r.awaitParked(2)
		signal()
		waiter.read("GET").want(t, 200, "head tail")
		if tail, _ := io.ReadAll(response.Body); !hasLeft && string(tail) != " tail" {
			t.Errorf("the first client got %q", tail)
		}
		w.awaitRequests(1)
	}
}

func TestSlowClientDelaysNeitherTheWorkerNorOtherClients(t *testing.T) {
	text := numberedText(compress.MaxStored)
	r, w := startCache(t, respondWith(reply(200, text, public)))
	slow := dial(t, r.addr)
	slow.Conn.(*net.TCPConn).SetReadBuffer(4 << 10)
	slow.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	w.awaitRequests(1)
	if got := r.get("/"); got.text != text {
		t.Errorf("got %d bytes", len(got.text))
	}
	w.awaitRequests(1)
}

func TestFillThatBeganBeforeAPurgeIsNotUsed(t *testing.T) {
	handler, signal := afterSignal(t, serveEditions(public))
	r, w := startCache(t, handler)
	first := r.sendGets(1, "/a")[0]
	w.awaitRequests(1)
	r.purge("localhost", "/a")
	second := r.sendGets(1, "/a")[0]
	r.awaitCacheWaiters(1)
	signal()
	first.read("GET").want(t, 200, "edition 1.")
	second.read("GET").want(t, 200, "edition 2.")
}

func TestPageInDemandSurvivesAScanWithinTheMemoryLimit(t *testing.T) {
	const limit = 1 << 20
	r := startProxy(t, func(c *Config) { c.CacheMemory = limit })
	w := startWorker(t, respondWith(reply(200, numberedText(10_000), public)))
	r.register("a", w)
	r.setRules(cacheRule())
	c := dial(t, r.addr)
	for i := range 1000 {
		c.get()
		c.send(fmt.Sprintf("GET /?%d HTTP/1.1\r\nHost: localhost\r\n\r\n", i))
		c.read("GET").want(t, 200, "")
	}
	fetches := len(slices.DeleteFunc(w.requests(), func(q *receivedRequest) bool { return q.target() != "/" }))
	if used := r.store.Used(); fetches != 1 || used > limit || used < limit/2 {
		t.Errorf("the page was fetched %d times, and the store counts %d bytes", fetches, used)
	}
}

func TestReplacedEntryFreesItsMemory(t *testing.T) {
	const size = 100_000
	r, w := startCache(t, respondWith(reply(200, numberedText(size), public)))
	for range 3 {
		r.purge("", "/")
		r.get("/")
		r.get("/")
	}
	w.awaitRequests(3)
	r.awaitIdle()
	if used := r.store.Used(); used < size || used >= 2*size {
		t.Errorf("the store counts %d bytes for one entry", used)
	}
}

func TestHitsAllocateNothing(t *testing.T) {
	testenv.SkipIfShort(t)
	testenv.SkipIfRace(t)
	for _, load := range allProtocols(leanLoad{response: 1 << 10, concurrent: 1}) {
		access, _ := startAccessLog(t)
		r := load.start(t, func(c *Config) { c.AccessLog = access })
		r.setRules(cacheRule(func(rule *fsm.Rule) {
			rule.Cache.TTL = 600_000
			rule.Cache.IgnoreCookies = []string{"JSESSIONID"}
		}))
		if err := checkNoAllocations(load.dial(t, r), 1, 50); err != nil {
			t.Errorf("%s/%s: %v", load.client, load.worker, err)
		}
		r.wantCacheResult("hit")
	}
}
