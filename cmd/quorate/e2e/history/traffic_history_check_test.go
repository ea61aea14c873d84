//go:build check

package history

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/e2ekit"
)

// Every replica reports the whole cluster's traffic of the last hour and each worker's number of
// sessions. After a replica stops, the others keep its past traffic and mark it as silent.
func TestCheckTrafficHistoryCoversAllReplicas(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	const sessions = 20
	for i, r := range c.Replicas {
		for k := range sessions { // the same sessions on every replica
			if status, _, err := e2ekit.Get(r.Traffic, "/shop/", fmt.Sprintf("%032d.w1", k)); err != nil || status != 200 {
				t.Fatalf("%s: %d, %v", r.Name, status, err)
			}
		}
		if status, _, err := e2ekit.Get(r.Traffic, "/nowhere/", ""); err != nil || status != 404 {
			t.Fatalf("replica %d: %d, %v", i, status, err)
		}
	}
	ask := func(i int) (h api.TrafficHistory, err error) {
		ctx, cancel := e2ekit.TimeoutContext()
		defer cancel()
		return h, c.Replicas[i].JSON(ctx, "/api/v1/traffic", &h)
	}
	sum := func(rates []api.Rate) (requests int) {
		all := 0.0
		for _, r := range rates {
			all += r.Requests * 15
		}
		return int(math.Round(all))
	}
	for i := range c.Replicas {
		e2ekit.WaitFor(t, e2ekit.Timeout, "the traffic of all", func() error {
			h, err := ask(i)
			if err != nil || len(h.Replicas) != 3 {
				return fmt.Errorf("%d replicas, %v", len(h.Replicas), err)
			}
			w := h.Workers["w1"]
			if n := sum(h.All); n != 3*(sessions+1) || w.Requests != 3*sessions || w.Errors != 0 || math.Abs(float64(w.Sessions-sessions)) > 4 {
				return fmt.Errorf("%d requests in all, w1: %+v", n, w)
			}
			for _, r := range h.Replicas {
				if n := sum(r.Rates); n != sessions+1 {
					return fmt.Errorf("%d requests of %s", n, r.Name)
				}
			}
			return nil
		})
	}
	c.StopReplica(2)
	e2ekit.WaitFor(t, e2ekit.Timeout, "lb3 to be silent", func() error {
		h, err := ask(0)
		if err == nil && (len(h.Replicas) != 3 || !h.Replicas[2].Silent || sum(h.All) != 3*(sessions+1) || len(h.Recent.Missing) != 1) {
			err = errors.New("it is not")
		}
		return err
	})
}
