package sim

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
)

// A seed may take so long without progress. A virtual second takes some milliseconds.
const (
	stuckAfter = 10 * time.Second
	judgedIn   = time.Minute
)

// watchdog ends the process of a seed that stands still: one whose goroutines wait for what no clock brings,
// or one that goes round and round.
type watchdog struct {
	process *os.Process
	timer   *time.Timer
	used    atomic.Int64 // processor time at the last progress
	stuck   atomic.Bool
}

func watch(p *os.Process) *watchdog {
	w := &watchdog{process: p}
	w.timer = time.AfterFunc(stuckAfter, w.look)
	return w
}

// progress says that the process works, and when there will be the next sign of that at the latest.
func (w *watchdog) progress(within time.Duration) {
	w.used.Store(int64(w.processorTime()))
	w.timer.Reset(within)
}

func (w *watchdog) look() {
	// On a busy machine a process may get next to nothing. One that works has used a little.
	if used := w.processorTime() - time.Duration(w.used.Load()); used > 20*time.Millisecond && used < time.Second {
		w.timer.Reset(stuckAfter)
		return
	}
	w.stuck.Store(true)
	w.process.Signal(syscall.SIGQUIT) // the Go runtime prints all stacks and ends
}

// processorTime is 0 where the system does not tell.
func (w *watchdog) processorTime() time.Duration {
	s, err := localcluster.ReadStat(w.process.Pid)
	if err != nil {
		return 0
	}
	return s.CPU
}
