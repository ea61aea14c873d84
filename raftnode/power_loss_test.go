package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// A powerLossDisk keeps a copy of log.db and log.mark as of the last completed write. At least that
// much survives a power failure, because every write ends with an fsync.
type powerLossDisk struct {
	dir   string
	power *sync.RWMutex // locked by the test during the outage

	mu      sync.Mutex
	off     bool
	picture map[string][]byte
}

var errNoPower = errors.New("no power")

func (c *powerLossDisk) write(kind LogWrite, write func() error) error {
	if kind == WriteClose {
		return write()
	}
	err := c.after(write)
	if errors.Is(err, errNoPower) && kind == WriteVote {
		return nil // report success, or the store would retry the vote indefinitely
	}
	return err
}

func (c *powerLossDisk) after(write func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.off {
		return errNoPower
	}
	if err := write(); err != nil {
		return err
	}
	// A write that completes after the power failure was never acknowledged, so it may be lost.
	if !c.power.TryRLock() {
		c.off = true
		return errNoPower
	}
	defer c.power.RUnlock()
	c.picture = map[string][]byte{}
	for _, name := range []string{"log.db", "log.mark"} {
		b, err := os.ReadFile(filepath.Join(c.dir, "raft", name))
		if err != nil {
			return err
		}
		c.picture[name] = b
	}
	return nil
}

// All three replicas lose power simultaneously under load. Every acknowledged command survives.
func TestPowerLoss(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.TrailingLogs = 10 })
		names := []string{"lb1", "lb2", "lb3"}
		var acked []fsm.JVMRoute
		for round := range 4 {
			var power sync.RWMutex
			var trio []*testReplica
			var cameras []*powerLossDisk
			for _, name := range names {
				film := &powerLossDisk{power: &power}
				r := c.start(name, func(c *Config) {
					film.dir = c.Dir
					c.LogWrites = film.write
				})
				trio, cameras = append(trio, r), append(cameras, film)
			}
			c.awaitReady(trio...)
			eventually(t, "nothing acknowledged is missing", func() bool {
				return countMissing(trio[round%3].State().State, acked) == 0
			})
			if len(acked) > 0 {
				mustPropose(t, trio[0], statusCommand(string(acked[0]), 10+round))
				equalStates(t, trio)
			}
			if round == 3 {
				break
			}

			var mu sync.Mutex
			var all sync.WaitGroup
			enough := make(chan struct{})
			count := 0
			for i, r := range trio {
				for k := range 3 {
					all.Go(func() {
						for n := 0; ; {
							w := fmt.Sprintf("r%d-%d-%d-%d", round, i, k, n)
							res, _, err := r.Propose(context.Background(), configCommand(w))
							if errors.Is(err, ErrStopped) || errors.Is(r.done.Err(), context.Canceled) {
								return
							}
							if err != nil || res.Code != fsm.OK {
								time.Sleep(10 * time.Millisecond) // a busy loop would stop the virtual clock
								continue                          // retry the same worker, because each new worker needs another port number
							}
							n++
							mu.Lock()
							acked = append(acked, fsm.JVMRoute(w))
							if count++; count == 60 {
								close(enough)
							}
							mu.Unlock()
						}
					})
				}
			}
			<-enough
			leader, _ := c.awaitLeader(trio)
			_ = leader.raft.Snapshot().Error()
			power.Lock()
			for _, r := range trio {
				c.kill(r)
			}
			all.Wait()
			for i, film := range cameras {
				for name, b := range film.picture {
					if err := os.WriteFile(filepath.Join(trio[i].cfg.Dir, "raft", name), b, 0o600); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
		t.Logf("figure: power lost by all three at once, 3 times under load: %d registrations acknowledged, none missing", len(acked))
	})
}
