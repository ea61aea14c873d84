//go:build check

package sitetest

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// SessionRequest starts or continues a session with /shop.
var SessionRequest = loadgen.Request{Path: "/shop/session", Check: func(r loadgen.Record) error {
	if r.Session == "" && r.NewSession == "" {
		return errors.New("the response starts no session")
	}
	return nil
}}

// StartSessions keeps a session with each worker through each replica of the worker's site. A request
// that fails or leaves its session fails the test. The returned function ends the sessions.
func (c *Cluster) StartSessions(workers ...*Worker) (stop func()) {
	c.T.Helper()
	var sessions []*loadgen.Load
	for _, w := range workers {
		for _, r := range c.ReplicasIn(w.Host.Site) {
			load := loadgen.Start(c.T, loadgen.Config{
				Targets: []string{r.Traffic}, Clients: 1, Rate: 10, Sessions: true, Timeout: e2ekit.Timeout, Visit: pinnedVisit(w.Route, w.Contexts[0]),
			})
			load.WaitRequests(2)
			sessions = append(sessions, load)
		}
	}
	stop = sync.OnceFunc(func() {
		var all loadgen.Records
		for _, load := range sessions {
			all = append(all, load.Stop()...)
		}
		c.T.Logf("figure: %d requests in %d sessions; the slowest took %s", len(all), len(sessions), all.Slowest().Round(time.Millisecond))
	})
	c.T.Cleanup(stop)
	return stop
}

// pinnedVisit returns a visit that fails unless the worker counts it in the client's first session.
func pinnedVisit(route, contextPath string) func(*loadgen.Client) {
	request := loadgen.Request{Path: contextPath + "/session", Counted: true, Check: func(r loadgen.Record) error {
		if r.Worker != route || r.Lost {
			return fmt.Errorf("the session with %s has ended: %s", route, r.Body)
		}
		return nil
	}}
	return func(c *loadgen.Client) {
		if c.Visits == 0 {
			c.SetSession("none." + route)
		}
		c.Send(request)
	}
}
