package local

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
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
	ctx, cancel := context.WithCancel(context.Background())
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for syncutil.Sleep(ctx, time.Second) == nil {
			l.Progress(Progress{
				Left:     max(0, time.Until(end)),
				Messages: l.record.Count(history.Message),
				Requests: l.record.Count(history.Request),
				Faults:   l.record.Count(history.Fault),
				Last:     l.record.LastFault(),
			})
		}
	})
	return func() { cancel(); reporter.Wait() }
}
