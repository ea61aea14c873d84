//go:build soak

package footprint

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/test/e2ekit"
)

// Measures how long an archive of a million entries takes to open, and how quickly the state at any
// index is reconstructed.
func TestSoakArchiveOfMillionEntriesOpensQuickly(t *testing.T) {
	const entries, workers = 1_000_000, 200
	dir := t.TempDir()
	c := archive.Config{Dir: filepath.Join(dir, "archive"), Replica: "lb1"}
	w := archive.New(c)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- w.Run(ctx) }()

	state, now := fsm.New(), time.Now().Add(-24*time.Hour).UnixMilli()
	hashes := make([]fsm.Hash, entries+1)
	began := time.Now()
	for i := uint64(1); i <= entries; i++ {
		n := int(i-1) % workers
		command := fsm.Command{Origin: fsm.FromWorker, Replica: "lb1", Source: "10.0.1.23", Route: fsm.JVMRoute(fmt.Sprintf("w%d", n)), Op: fsm.OpStatus, Load: rand.IntN(101)}
		for j := range command.ID {
			command.ID[j] = byte(rand.Uint32())
		}
		if i <= workers {
			command.Op, command.Config = fsm.OpConfig, &fsm.NodeConfig{Balancer: "blue", Type: "ajp", Host: "10.0.1.23", Port: 8009 + n, MaxAttempts: 1}
		}
		now += 50
		e := fsm.Entry{Schema: fsm.SchemaVersion, Time: now, Commands: []fsm.Command{command}}
		next, results, err := fsm.Apply(state, e)
		if err != nil {
			t.Fatal(err)
		}
		w.Append(archive.Record{Index: i, Term: 1, Previous: i - 1, Entry: e, Results: results}, state, next)
		state, hashes[i] = next, next.Hash()
		if i%10_000 == 0 { // let the archive writer catch up: the test is 1000 times faster than real workers
			e2ekit.WaitFor(t, e2ekit.Timeout, "the archive to follow", func() error {
				if a, err := archive.OpenReader(c.Dir); err != nil || history.LastIndex(a) < i {
					return fmt.Errorf("it is behind %d: %v", i, err)
				}
				return nil
			})
		}
	}
	stop()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	bytes, _ := w.Stats()
	t.Logf("figure: %d entries archived in %s, %.0f bytes each", entries, time.Since(began).Round(time.Second), float64(bytes)/entries)

	began = time.Now()
	if err := archive.New(c).Run(ctx); err != nil { // ctx is canceled, so Run only opens the archive
		t.Fatal(err)
	}
	start := time.Since(began)
	a, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	slowest, sum := time.Duration(0), time.Duration(0)
	const states = 100
	for range states {
		at := 1 + rand.Uint64N(entries)
		began := time.Now()
		s, rec, err := a.StateAt(at)
		if err != nil || rec.Index != at || s.Hash() != hashes[at] {
			t.Fatalf("state at %d: entry %d, %v", at, rec.Index, err)
		}
		took := time.Since(began)
		slowest, sum = max(slowest, took), sum+took
	}
	t.Logf("figure: a start reads this archive in %s; a state is there after %s, the slowest of %d after %s",
		start.Round(time.Millisecond), (sum / states).Round(time.Millisecond), states, slowest.Round(time.Millisecond))
	if start > time.Second || slowest > 2*time.Second {
		t.Error("too slow")
	}
	began = time.Now()
	out := e2ekit.Run(t, "replay", "verify", "--dir", dir)
	t.Logf("figure: replay verify says after %s: %s", time.Since(began).Round(time.Second), out)
}

// Measures the time from a restart to the first routed request, with 100,000 log entries, most of
// them newer than the last snapshot.
func TestSoakStartWithLongLogIsFast(t *testing.T) {
	const entries = 100_000
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"mcmp.rate.per_source=0"}})
	c.StartAll()
	var group sync.WaitGroup
	for i, port := range e2ekit.StartStubWorkers(t, 4) {
		group.Go(func() {
			w := registrant{name: fmt.Sprintf("w%d", i), address: c.Replicas[0].MCMP, retries: new(atomic.Int64)}
			defer w.close()
			err := w.send("CONFIG", e2ekit.ConfigBody(w.name, port))
			if err == nil {
				err = w.send("ENABLE-APP", e2ekit.AppBody(w.name, "/shop"))
			}
			for n := 0; err == nil && (n%1000 != 0 || c.Status(0).Replica.AppliedIndex < entries); n++ {
				err = w.send("STATUS", e2ekit.StatusBody(w.name, 1+n%100))
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	const starts = 5
	for range starts {
		c.KillReplica(0)
		began := time.Now()
		c.StartReplica(0)
		e2ekit.WaitFor(t, e2ekit.Timeout, "a request to be routed", func() error {
			status, _, err := e2ekit.Get(c.Replicas[0].Traffic, "/shop/", "")
			if err == nil && status != 200 {
				err = fmt.Errorf("status %d", status)
			}
			return err
		})
		took := time.Since(began)
		t.Logf("figure: %s after kill -9 and a start with %d entries a request is routed", took.Round(time.Millisecond), c.Status(0).Replica.AppliedIndex)
		if took > time.Second {
			t.Error("too late")
		}
	}
}
