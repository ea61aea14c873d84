package proxy

import (
	"fmt"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/testenv"
)

// The search runs all the time, so that the race detector sees it overlap with parking.
func TestParkedRequestsAreListed(t *testing.T) {
	inParallel(t, []string{"http", "ajp"}, func(t *testing.T, protocol string) {
		r := startProxy(t, nil)
		holdRequests(r, protocol)
		q := &requestlog.Query{InFlight: true, Limit: 10}
		var clients []io.Closer
		for i := range 3 {
			c := dial(t, r.addr)
			c.send(fmt.Sprintf("GET /%d;jsessionid=secret?secret HTTP/1.1\r\nHost: localhost\r\n\r\n", i))
			clients = append(clients, c)
		}
		testenv.Eventually(t, "all requests are parked", func() bool { return r.Requests(q).Matched == 3 && r.parkedJobs() == 3 })
		var got []string
		for _, x := range r.Requests(q).Requests {
			got = append(got, x.Host+x.Path+" "+x.Awaited())
		}
		if slices.Sort(got); !slices.Equal(got, []string{"localhost/0 response (w1)", "localhost/1 response (w1)", "localhost/2 response (w1)"}) {
			t.Errorf("got %q", got)
		}
		for left, i := range []int{1, 0, 2} {
			clients[i].Close()
			testenv.Eventually(t, "the request has ended", func() bool { return r.Requests(q).Matched == 2-left })
		}
		if done := r.Requests(&requestlog.Query{Limit: 1}); done.Matched != 3 || done.Requests[0].Status != 499 {
			t.Errorf("got %+v", done)
		}
	})
}

func TestRuleCountsSurviveAnInsertedRule(t *testing.T) {
	r := startProxy(t, nil)
	reject := func(path string) fsm.Rule { return fsm.Rule{PathPrefix: path, Action: "reject", Status: 403} }
	r.setRules(reject("/a"), reject("/b"))
	for _, path := range []string{"/a", "/b", "/b", "/c"} {
		r.get(path)
	}
	testenv.Eventually(t, "all requests are counted", func() bool { return r.Details(counters.Query{}).Listeners[0].Requests == 4 })
	r.setRules(reject("/a"), reject("/c"), reject("/b"))
	if got := fmt.Sprint(r.Details(counters.Query{}).Rules); got != "[{/a [reject] 1} {/c [reject] 0} {/b [reject] 2}]" {
		t.Errorf("got %s", got)
	}
}

func TestServerErrorsCarryTheRequestID(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		_, err := fmt.Fprintf(c, "HTTP/1.1 %s X\r\nContent-Length: 0\r\n\r\n", q.line[len("GET /"):][:3])
		return err == nil
	}))
	r.setRules(fsm.Rule{PathPrefix: "/502", ResponseHeaders: fsm.HeaderChanges{Remove: []string{"X-Request-Id"}}})
	for path, want := range map[string]int{"/200": 0, "/404": 0, "/500": 26, "/502": 0} {
		if id := r.get(path).Header.Get("X-Request-Id"); len(id) != want {
			t.Errorf("%s: got the ID %q", path, id)
		}
	}
}
