package proxy

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// A client that gives up on a silent worker counts as an error of that worker, long before the response
// timeout.
func TestHungWorkerWithImpatientClientsIsAnOutlier(t *testing.T) {
	const clients = 40
	r := startProxy(t, nil)
	release := make(chan struct{})
	defer close(release)
	hung := startWorker(t, func(net.Conn, *receivedRequest) bool { <-release; return false })
	r.register("hung", hung)
	r.register("fine", startWorker(t, respondWithName("fine")))
	var waiting []*rawClient
	for i := range clients {
		c := dial(t, r.addr)
		c.send(fmt.Sprintf("GET / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=%d.hung\r\n\r\n", i))
		waiting = append(waiting, c)
	}
	testenv.Eventually(t, "the worker has the requests", func() bool { return len(hung.requests()) == clients })
	arrived := time.Now()
	other := dial(t, r.addr)
	testenv.Eventually(t, "the clients have waited", func() bool {
		other.send("GET / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=1.fine\r\n\r\n")
		other.read("GET")
		return time.Since(arrived) > minAbandonedWait
	})
	for _, c := range waiting {
		c.Close()
	}
	testenv.Eventually(t, "the worker is an outlier", func() bool {
		other.send("GET / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=1.fine\r\n\r\n")
		other.read("GET")
		findings := r.HealthFindings()
		return len(findings) == 1 && findings[0].Node.Route == "hung"
	})
}
