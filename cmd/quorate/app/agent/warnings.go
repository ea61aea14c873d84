package agent

import (
	"log/slog"
	"maps"
	"sync"
	"time"
)

// warnings logs each problem once, and again every ten minutes while it lasts.
type warnings struct {
	log *slog.Logger

	mu     sync.Mutex
	logged map[string]time.Time // by problem; guarded by mu
}

func (w *warnings) warn(problem, message string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.logged, func(_ string, at time.Time) bool { return time.Since(at) > 10*time.Minute })
	if _, recent := w.logged[problem]; !recent {
		w.logged[problem] = time.Now()
		w.log.Warn(message, args...)
	}
}

// resolve ends a problem, and reports whether it had been logged.
func (w *warnings) resolve(problem string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, logged := w.logged[problem]
	delete(w.logged, problem)
	return logged
}
