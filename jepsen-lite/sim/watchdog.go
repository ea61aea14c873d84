package sim

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/procstat"
)

// How much real time can pass without progress: stuckAfter applies during the simulation, and
// checkTimeout while the checkers run. A virtual second normally takes a few milliseconds.
const (
	stuckAfter   = 10 * time.Second
	checkTimeout = time.Minute
)

// watchdog terminates a seed's process if it makes no progress, because it is deadlocked or
// spinning.
type watchdog struct {
	process *os.Process
	timer   *time.Timer
	used    atomic.Int64 // CPU time at the last sign of progress
	stuck   atomic.Bool
}

func startWatchdog(p *os.Process) *watchdog {
	w := &watchdog{process: p}
	w.timer = time.AfterFunc(stuckAfter, w.onTimeout)
	return w
}

// recordProgress notes that the process is making progress, and must do so again within the given
// time.
func (w *watchdog) recordProgress(within time.Duration) {
	w.used.Store(int64(w.cpuTime()))
	w.timer.Reset(within)
}

func (w *watchdog) onTimeout() {
	// On a busy host, a process can be starved of CPU, so give it more time. A deadlocked process
	// would have used almost no CPU time, and a spinning one much more.
	if used := w.cpuTime() - time.Duration(w.used.Load()); used > 20*time.Millisecond && used < time.Second {
		w.timer.Reset(stuckAfter)
		return
	}
	w.stuck.Store(true)
	w.process.Signal(syscall.SIGQUIT) // the Go runtime prints all stacks and exits
}

// cpuTime returns the CPU time that the process has used, or 0 if the system does not report it.
func (w *watchdog) cpuTime() time.Duration {
	s, err := procstat.ReadStat(w.process.Pid)
	if err != nil {
		return 0
	}
	return s.CPU
}
