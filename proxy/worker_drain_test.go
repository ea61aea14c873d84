package proxy

import (
	"maps"
	"net"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// Draining lists a drained worker or context with its requests in flight and the time since the
// last one completed.
func TestDrainingListsRequestsInFlight(t *testing.T) {
	r := startProxy(t, nil)
	arrived, release := make(chan bool), make(chan bool)
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		arrived <- true
		<-release
		_, err := c.Write([]byte("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"))
		return err == nil
	})
	r.register("w1", w)
	if got := r.Draining(); len(got) != 0 {
		t.Fatalf("nothing is drained, yet there is %v", got)
	}
	answered := make(chan *clientResponse)
	go func() { answered <- r.get("/") }()
	<-arrived
	r.apply(fsm.Command{Op: fsm.OpDrain, Route: "w1"}, fsm.Command{Op: fsm.OpHold, Route: "w1", Context: "/"})
	for i, path := range []fsm.Path{"", "/"} {
		if got := r.Draining(); len(got) != 2 || got[i].Route != "w1" || got[i].Path != path || got[i].Requests != 1 {
			t.Fatalf("one request is in flight: %+v", got)
		}
	}
	before := time.Now()
	release <- true
	<-answered
	testenv.Eventually(t, "the request to end", func() bool { return r.Draining()[0].Requests == 0 })
	got, since := r.Draining()[0], time.Since(before)
	if got.Idle > since {
		t.Errorf("idle for %s, but its last request ended less than %s ago", got.Idle, since)
	}
	testenv.Eventually(t, "the time to pass", func() bool { return r.Draining()[0].Idle > got.Idle+10*time.Millisecond })
}

func TestQueuedRequestCountsForEachDrainThatCoversIt(t *testing.T) {
	r, x := routedExchange(t, 2)
	r.apply(fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/other"}},
		fsm.Command{Op: fsm.OpDrain, Route: "w1"}, fsm.Command{Op: fsm.OpDrain, Route: "w2"})
	r.raiseSchema()
	r.apply(fsm.Command{Op: fsm.OpHold, Context: "/"}, fsm.Command{Op: fsm.OpHold, Context: "/other"})
	r.requests.add(x)
	defer r.requests.remove(x)
	r.requests.route(x, "/", "w1")
	x.running.await(awaitsSlot)
	got := map[string]int{}
	for _, d := range r.Draining() {
		got[string(d.Route)+string(d.Path)] = d.Requests
	}
	if want := map[string]int{"w1": 1, "w2": 0, "/": 1, "/other": 0}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
