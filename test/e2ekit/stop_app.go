package e2ekit

import (
	"fmt"
	"strings"
	"testing"
)

// StopApp sends STOP-APP and returns the number of in-flight requests in the reply.
func (c *Cluster) StopApp(worker, path string) int {
	c.T.Helper()
	a := MustSendMCMP(c.T, c.Replicas[0].MCMP, "STOP-APP", "/", AppBody(worker, path))
	_, tail, ok := strings.Cut(a.Body, "&Requests=")
	n := -1
	if _, err := fmt.Sscan(tail, &n); err != nil || !ok {
		c.T.Fatalf("STOP-APP: %v", a)
	}
	return n
}

// CheckStopAppCount sends STOP-APP to the first replica while the other two have requests in
// flight, and checks that the reply counts them.
func CheckStopAppCount(t *testing.T, c *Cluster) {
	c.StartWorker("w1", "/shop", "/wiki")
	var clients RawClients
	for _, i := range []int{1, 2, 2} {
		client := Dial(t, c.Replicas[i].Traffic, nil)
		_, err := client.Conn.Write(Request("GET", "/shop/?do=slow&for=1m", nil))
		c.Must(err)
		clients = append(clients, client)
	}
	WaitFor(t, Timeout, "the requests to reach the worker", func() error {
		if n := c.Metric(1, "quorate_worker_requests_in_flight") + c.Metric(2, "quorate_worker_requests_in_flight"); n != 3 {
			return fmt.Errorf("%v are in flight", n)
		}
		return nil
	})
	awaitCount := func(path string, want int) {
		WaitFor(t, Timeout, fmt.Sprintf("STOP-APP for %s to report %d requests", path, want), func() error {
			if got := c.StopApp("w1", path); got != want {
				return fmt.Errorf("it reports %d", got)
			}
			return nil
		})
	}
	awaitCount("/shop", 3)
	awaitCount("/wiki", 0)
	clients.Close()
	awaitCount("/shop", 0)
}
