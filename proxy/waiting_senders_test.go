package proxy

import (
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/test/testenv"
)

const (
	forwardedFor = "X-Forwarded-For: 192.0.2.7"
	browserAgent = "User-Agent: Mozilla/5.0"
)

// startWithStoppedWorker starts a patient proxy whose only worker has stopped its application.
func startWithStoppedWorker(t *testing.T, change func(*Config)) (*rig, *worker) {
	r := startProxy(t, func(c *Config) {
		c.DefaultWait = time.Hour
		if change != nil {
			change(c)
		}
	})
	r.raiseSchema()
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	r.tell(fsm.OpStop, "w1", "/")
	return r, w
}

func (r *rig) awaitWaiting(want int) {
	r.t.Helper()
	testenv.Eventually(r.t, "the requests to wait", func() bool { return r.waitingCount() == want })
}

func TestRequestFromAFrontEndDoesNotWait(t *testing.T) {
	t.Parallel()
	r, _ := startWithStoppedWorker(t, nil)
	for _, header := range []string{forwardedFor, "Forwarded: for=192.0.2.7", "Via: 1.1 cache"} {
		r.get("/", header).want(t, 503, "")
	}
	r.do("GET / HTTP/1.0\r\nHost: localhost\r\n\r\n").want(t, 503, "")
	r.wantWaitResults("4 over_limit")

	r, _ = startWithStoppedWorker(t, trustLoopback)
	r.get("/").want(t, 503, "")
}

func TestRequestFromAFrontEndWaitsIfWaitWorkerIsSet(t *testing.T) {
	t.Parallel()
	r, _ := startWithStoppedWorker(t, nil)
	r.setApplicationList(fsm.Application{Context: "/", WaitWorker: new(3600)})
	for range maxWaitingOfAddress {
		r.sendAndAwaitWaiting("POST /", forwardedFor)
	}
	c := r.sendAndAwaitWaiting("POST /", forwardedFor)
	r.tell(fsm.OpEnable, "w1", "/")
	c.read("POST").want(t, 200, "w1")
}

func TestClientsOfATCPFrontEndWait(t *testing.T) {
	t.Parallel()
	r, _ := startWithStoppedWorker(t, func(c *Config) { trustLoopback(c); c.Listeners[0].ProxyProtocol = true })
	var clients []*rawClient
	for _, address := range []string{"192.0.2.7", "127.0.0.7"} {
		for range maxWaitingInBackground {
			c := dial(t, r.addr)
			c.send("PROXY TCP4 " + address + " 192.0.2.1 4660 80\r\nGET / HTTP/1.1\r\nHost: localhost\r\n" + browserAgent + "\r\n\r\n")
			clients = append(clients, c)
		}
	}
	r.awaitWaiting(len(clients))
	r.tell(fsm.OpEnable, "w1", "/")
	for _, c := range clients {
		c.read("GET").want(t, 200, "w1")
	}
}

func TestRequestsFromAFrontEndWaitForTheProofOfAWorkerThatListensAgain(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait = time.Hour; checkOnDemand(c) })
	r.raiseSchema()
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	h := r.HealthOf(r.Table().Node("w1"))
	h.RecordStatus(restartgate.Status{Cadence: restartgate.Periodic})
	w.kill()
	h.Suspect(syscall.ECONNREFUSED)
	r.get("/", forwardedFor).want(t, 503, "")

	l, err := net.Listen("tcp", w.addr)
	if err != nil {
		t.Fatal(err)
	}
	startWorkerOn(t, l, respondWithName("w1"))
	testenv.Eventually(t, "a check to find the server", func() bool {
		h.Check(t.Context())
		return !h.Gate().RespondsSince().IsZero()
	})
	var clients []*rawClient
	for range maxWaitingOfAddress {
		clients = append(clients, r.sendAndAwaitWaiting("POST /", forwardedFor))
	}
	r.get("/", forwardedFor).want(t, 503, "")
	if err := h.CheckAfterStatus(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, c := range clients {
		c.read("POST").want(t, 200, "w1")
	}
}

func TestRequestFromAFrontEndFindsAWorkerThatHasReturnedSinceItsLastCheck(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait = time.Hour; checkOnDemand(c) })
	r.raiseSchema()
	r.register("w1", startWorker(t, respondWith("HTTP/1.1 200 OK\r\nSet-Cookie: JSESSIONID=a.w1; Path=/\r\nContent-Length: 2\r\n\r\nw1")))
	h := r.HealthOf(r.Table().Node("w1"))
	h.RecordStatus(restartgate.Status{Cadence: restartgate.Periodic})
	h.Check(t.Context()) // joins the first check, which must not follow the refusal
	h.Suspect(syscall.ECONNREFUSED)
	r.get("/", forwardedFor).want(t, 200, "w1")
}

func TestBrowserKeepsConnectionsForOtherApplications(t *testing.T) {
	t.Parallel()
	r, _ := startWithStoppedWorker(t, nil)
	for range maxWaitingInBackground {
		r.sendAndAwaitWaiting("POST /", browserAgent, "Sec-Fetch-Mode: cors")
	}
	r.get("/", browserAgent, "Sec-Fetch-Mode: cors").want(t, 503, "")

	// The pages of other users at the same address still wait, and so do programs while there is no other application.
	for range maxWaitingOfAddress - maxWaitingInBackground {
		r.sendAndAwaitWaiting("POST /", browserAgent, "Sec-Fetch-Mode: navigate")
	}
	r.get("/", browserAgent, "Sec-Fetch-Mode: navigate").want(t, 503, "")
	r.sendAndAwaitWaiting("POST /", "User-Agent: curl/8")

	r.tell(fsm.OpEnable, "w1", "/")
	r.wantWaitResults("65 forwarded, 2 over_limit")
	r.tell(fsm.OpStop, "w1", "/")
	r.sendAndAwaitWaiting("POST /", browserAgent, "Sec-Fetch-Mode: cors")
}

// The address can be that of a front end that adds no header.
func TestProgramsOfOneAddressLeaveRoomForOtherApplications(t *testing.T) {
	t.Parallel()
	r, _ := startWithStoppedWorker(t, nil)
	r.register("w2", startWorker(t, respondWithName("w2")))
	r.tell(fsm.OpEnable, "w2", "/shop")
	r.tell(fsm.OpStop, "w2", "/")
	for range maxWaitingOfAddress {
		r.sendAndAwaitWaiting("POST /", "User-Agent: okhttp/4")
	}
	r.get("/", "User-Agent: okhttp/4").want(t, 503, "")
	r.get("/shop/", "User-Agent: okhttp/4").want(t, 200, "w2")
}

func TestHTTP2ConnectionKeepsStreamsForOtherApplications(t *testing.T) {
	t.Parallel()
	r, _ := startWithStoppedWorker(t, func(c *Config) { c.MaxStreams, c.Listeners[0].Protocols = 9, []string{"h2"} })
	for connections := 1; connections <= 2; connections++ {
		c := dialH2(t, r.addr, nil)
		for i := range uint32(6) {
			c.Request(2*i+1, true, "GET", "/", "user-agent: Mozilla/5.0")
		}
		r.awaitWaiting(6 * connections)
		c.Request(13, true, "GET", "/")
		if got := c.WaitResponse(13).Status; got != 503 {
			t.Errorf("the seventh stream has got %d", got)
		}
	}
}

func TestSessionThatCannotWaitForItsUnobservedWorkerDoesNotFailOver(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait = time.Hour; checkOnDemand(c) })
	for _, name := range []string{"w1", "w2"} {
		r.register(name, startWorker(t, respondWithName(name)))
	}
	r.HealthOf(r.Table().Node("w1")).RecordUnobserved()
	const session = "Cookie: JSESSIONID=1.w1"
	r.sendAndAwaitWaiting("POST /", session, forwardedFor)
	for range maxWaitingOfAddress - 1 { // the worker probably runs, so background requests wait too
		r.sendAndAwaitWaiting("POST /", session, browserAgent)
	}
	r.get("/", session, browserAgent).want(t, 503, "")
}

func TestExplanationPromisesOnlyAWaitThatWillHappen(t *testing.T) {
	t.Parallel()
	r, _ := startWithStoppedWorker(t, nil)
	want := func(waits bool, text string, headers ...string) {
		t.Helper()
		if got := r.explain("/", headers...); got.Waits != waits || !strings.HasSuffix(got.Detail, text) {
			t.Errorf("%q: %+v", headers, got)
		}
	}
	want(true, "unless it comes through an HTTP front end")
	want(false, "does not wait, unless you set wait_worker", forwardedFor)
	want(false, "more than 64 KiB does not wait", "Content-Length: 200000")
	want(true, "front end", browserAgent)
	for range maxWaitingInBackground {
		r.sendAndAwaitWaiting("POST /")
	}
	want(false, "too many requests are waiting already", browserAgent)
	r.setApplicationList(fsm.Application{Context: "/", WaitWorker: new(3600)})
	want(true, "(wait_worker)", forwardedFor)
}
