package local

import (
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// Progress describes the progress of a run.
type Progress struct {
	Left                       time.Duration // remaining time for faults; 0 while waiting for the replicas to converge
	Messages, Requests, Faults int
	Last                       string // the most recent fault
}

// reportProgress calls Config.Progress once per second until stop is called.
func (l *localRunner) reportProgress(end time.Time) (stop func()) {
	ended, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				l.Progress(Progress{
					Left:     max(0, time.Until(end)),
					Messages: l.record.Count(history.Message),
					Requests: l.record.Count(history.Request),
					Faults:   l.record.Count(history.Fault),
					Last:     l.record.LastFault(),
				})
			}
		}
	}()
	return func() { close(done); <-ended }
}
