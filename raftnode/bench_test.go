package raftnode

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// BenchmarkPropose measures up to 256 concurrent load factor updates on the leader of three
// replicas. It also measures the disk's sync rate, to report commands per fdatasync.
func BenchmarkPropose(b *testing.B) { benchmarkPropose(b, false) }

// BenchmarkForward is like BenchmarkPropose, but proposes on a follower.
func BenchmarkForward(b *testing.B) { benchmarkPropose(b, true) }

func benchmarkPropose(b *testing.B, forward bool) {
	for _, callers := range []int{1, 16, 256} {
		b.Run(fmt.Sprint(callers), func(b *testing.B) {
			c := newSocketCluster(b, nil)
			trio := c.startTrio()
			leader, followers := c.awaitLeader(trio)
			if forward {
				leader = followers[0]
			}
			for i := range callers {
				mustPropose(b, leader, configCommand(fmt.Sprint("app-", i)))
			}
			syncs := syncsPerSecond(b, filepath.Join(c.dir, "sync"))
			var next atomic.Int64
			var all sync.WaitGroup
			used := testenv.CPUTime()
			b.ResetTimer()
			for i := range callers {
				all.Go(func() {
					w := fmt.Sprint("app-", i)
					for n := next.Add(1); n <= int64(b.N); n = next.Add(1) {
						if res, _, err := leader.Propose(context.Background(), statusCommand(w, int(n%101))); err != nil || res.Code != fsm.OK {
							b.Error(res, err)
							return
						}
					}
				})
			}
			all.Wait()
			perSecond := float64(b.N) / b.Elapsed().Seconds()
			b.ReportMetric(perSecond, "commands/s")
			b.ReportMetric(perSecond/syncs, "commands/fdatasync")
			b.ReportMetric(float64((testenv.CPUTime()-used).Nanoseconds())/float64(b.N), "cpu-ns/op")
		})
	}
}

func syncsPerSecond(b *testing.B, path string) float64 {
	f, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	n := 0
	start := time.Now()
	for ; time.Since(start) < 300*time.Millisecond; n++ {
		if _, err := f.Write(make([]byte, 4096)); err != nil {
			b.Fatal(err)
		}
		if err := f.Sync(); err != nil {
			b.Fatal(err)
		}
	}
	return float64(n) / time.Since(start).Seconds()
}
