package proxy

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func TestRuleLeavesOnlySuccessesOutOfTheAccessLog(t *testing.T) {
	access, lines := startAccessLog(t)
	r := startProxy(t, func(c *Config) { c.AccessLog = access })
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if q.target() == "/events" { // a stream forgets its rules
			fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n")
			return true
		}
		return serviceResponse(q.target()[1:4]+" Status", "ok")(c, q)
	}))
	r.setRules(
		fsm.Rule{Path: "/200/last", Log: new(true)},
		fsm.Rule{Log: new(false)},
		fsm.Rule{Path: "/denied", AllowClients: []string{"none"}},
		fsm.Rule{Path: "/fixed", Action: "respond", Status: 204},
		fsm.Rule{Path: "/closed", Action: "respond", Status: 503},
	)
	unlogged := []string{"/200", "/302", "/events", "/fixed"}
	logged := []string{"/404", "/500", "/denied", "/closed", "/200/last"}
	c := dial(t, r.addr) // on one connection, the requests are logged in order
	for _, path := range slices.Concat(unlogged, logged) {
		c.send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n")
		c.read("GET")
	}
	testenv.Eventually(t, "the last line", func() bool { return strings.Contains(lines.String(), "/200/last") })
	for _, path := range slices.Concat(unlogged, logged) {
		if got := strings.Contains(lines.String(), `"path":"`+path+`"`); got != slices.Contains(logged, path) {
			t.Errorf("%s: logged %t", path, got)
		}
	}
	if got := r.stats.forBalancer("mycluster").requests.Value(statusClass(200)); got != 3 {
		t.Errorf("the metrics count %d successes of the worker, want 3", got)
	}
}
