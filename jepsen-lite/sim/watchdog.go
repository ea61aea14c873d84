package sim

import (
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/procstat"
)

// How much real time can pass without progress: stuckAfter applies during the simulation, and
// checkTimeout while the checkers run. A virtual second normally takes a few milliseconds.
const (
	stuckAfter   = 10 * time.Second
	checkTimeout = time.Minute
)

// maxIdleCPU is the CPU time that a deadlocked process can use between two timeouts.
const maxIdleCPU = 20 * time.Millisecond

// cpuBudget distinguishes a process that is starved of CPU on a busy host from one that is stuck.
type cpuBudget struct {
	used  time.Duration // CPU time at the last sign of progress or timeout
	limit time.Duration // CPU time by which the process must make progress
}

// extend records the CPU time at a timeout, and reports whether the process deserves more real time.
// A deadlocked process has stopped using CPU time, and a spinning one reaches the limit.
func (b *cpuBudget) extend(used time.Duration) bool {
	isRunning := used-b.used > maxIdleCPU
	b.used = used
	return isRunning && used < b.limit
}

// watchdog terminates a seed's process if it makes no progress, because it is deadlocked or
// spinning.
type watchdog struct {
	process *os.Process
	timer   *time.Timer
	stuck   atomic.Bool

	mu     sync.Mutex
	budget cpuBudget
}

func startWatchdog(p *os.Process) *watchdog {
	w := &watchdog{process: p, budget: cpuBudget{limit: stuckAfter}}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(stuckAfter, w.onTimeout)
	return w
}

// recordProgress notes that the process is making progress, and must do so again within the given
// time. On a busy host, it gets that much CPU time.
func (w *watchdog) recordProgress(within time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	used := w.cpuTime()
	w.budget = cpuBudget{used: used, limit: used + within}
	w.timer.Reset(within)
}

func (w *watchdog) onTimeout() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.budget.extend(w.cpuTime()) {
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
