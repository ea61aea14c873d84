package proxy

import (
	"io"
	"net"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/drainclient"
	"github.com/quorate/quorate/test/testenv"
)

func TestRejectionAndClientErrorCountAgainstTheWorkersVersion(t *testing.T) {
	r := runH2(t, nil)
	r.limit(fsm.Concurrency{PerWorker: 1, QueueTimeout: 1})
	updated := startGatedWorker(t, r, "w1")
	r.register("w2", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
		_, err := io.WriteString(c, "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n")
		return err == nil
	}))
	roll := fsm.Roll{Path: "/", Run: 1, Workers: []fsm.RollWorker{{Route: "w1", Port: 1, Stage: fsm.RollUpdated}, {Route: "w2", Port: 2}}}
	r.apply(roll.StartCommand(0))

	busy := updated.occupy()
	for cookie, want := range map[string]int{"x.w1": 503, "x.w2": 404} {
		if got := r.get("/", "Cookie: JSESSIONID="+cookie).StatusCode; got != want {
			t.Errorf("%s: got %d, want %d", cookie, got, want)
		}
	}
	updated.release <- true
	busy.read("GET").want(t, 200, "w1")
	testenv.Eventually(t, "the attempts have ended", func() bool {
		return r.Table().Node("w1").InFlight()+r.Table().Node("w2").InFlight() == 0
	})
	outcomes := r.Table().RolloutOutcomes()[0]
	if old, new := outcomes.Old.All(), outcomes.New.All(); new.Requests != 2 || new.Failures != 1 || old.Requests != 1 || old.ClientErrors != 1 {
		t.Errorf("the new version has %+v, and the old one %+v", new, old)
	}
}

func TestStreamDelaysEachDrainThatCoversIt(t *testing.T) {
	r := startProxy(t, nil)
	r.raiseSchema()
	r.register("w1", startWorker(t, respondWith("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\ndata: 1\n\n")))
	r.apply(fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"shop.example"}, Contexts: []fsm.Path{"/cart"}})
	for _, start := range []string{"GET /cart/events HTTP/1.1\r\nHost: shop.example", "GET / HTTP/1.1\r\nHost: localhost"} {
		dial(t, r.addr).send(start + "\r\n\r\n")
	}
	(&h2Rig{rig: r}).awaitStreams(2)
	for drain, streams := range map[Draining]int{
		{Route: "w1"}:                                      2,
		{Route: "w2"}:                                      0,
		{Path: "/"}:                                        1,
		{Route: "w1", Path: "/cart"}:                       1,
		{Host: "shop.example", Path: "/cart"}:              1,
		{Host: "other.example", Path: "/cart"}:             0,
		{Route: "w1", Host: "shop.example", Path: "/cart"}: 1,
	} {
		var want []drainclient.Client
		if streams > 0 {
			want = []drainclient.Client{{Address: "127.0.0.1", Streams: streams}}
		}
		if got := r.DrainClients([]Draining{drain})[0]; !slices.Equal(got, want) {
			t.Errorf("%+v: got %+v, want %+v", drain, got, want)
		}
	}
}
