package local

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// resourceMetrics maps each resource of a history.Measure operation to the replica metric that
// reports it.
var resourceMetrics = map[string]string{
	history.Memory:      "process_resident_memory_bytes",
	history.Goroutines:  "go_goroutines",
	history.Descriptors: "process_open_fds",
}

// measureResources lets the workload settle and then records each replica's resource use.
func (l *localRunner) measureResources(ctx context.Context, when string) error {
	if err := syncutil.Sleep(ctx, settleTime); err != nil {
		return err
	}
	var all sync.WaitGroup
	for _, r := range l.replicas {
		all.Go(func() {
			o := history.Operation{Kind: history.Measure, Who: r.Name, What: when, Began: time.Now(), Outcome: history.OK}
			var err error
			if o.Values, err = sampleResources(ctx, r); err != nil {
				o.Outcome, o.Note = history.Unknown, err.Error()
			}
			o.Ended = time.Now()
			l.record.Add(o)
		})
	}
	all.Wait()
	return ctx.Err()
}

// measureSlots records the slots that each replica has not freed a few seconds after the workload stopped.
func (l *localRunner) measureSlots(ctx context.Context) {
	for _, r := range l.replicas {
		o := history.Operation{Kind: history.Measure, Who: r.Name, What: history.Idle, Began: time.Now(), Outcome: history.Unknown}
		for time.Since(o.Began) < 5*time.Second {
			if s, err := slotsInUse(ctx, r); err == nil {
				if o.Outcome, o.Values = history.OK, map[string]float64{history.Slots: s}; s == 0 {
					break
				}
			}
			if syncutil.Sleep(ctx, 100*time.Millisecond) != nil {
				return
			}
		}
		o.Ended = time.Now()
		l.record.Add(o)
	}
}

func slotsInUse(ctx context.Context, r *localcluster.Replica) (float64, error) {
	held, err1 := r.Metric(ctx, "quorate_application_slots_in_use")
	queued, err2 := r.Metric(ctx, "quorate_application_queue_length")
	return held + queued, errors.Join(err1, err2)
}

// sampleResources returns a replica's resource use. It takes the minimum of several samples,
// because the number of connections fluctuates.
func sampleResources(ctx context.Context, r *localcluster.Replica) (map[string]float64, error) {
	least := map[string]float64{}
	for range 3 {
		for name, metric := range resourceMetrics {
			v, err := r.Metric(ctx, metric)
			if err != nil {
				return nil, err
			}
			if before, ok := least[name]; !ok || v < before {
				least[name] = v
			}
		}
		if err := syncutil.Sleep(ctx, 50*time.Millisecond); err != nil {
			return nil, err
		}
	}
	var err error
	least[history.Disk], err = dataDirSize(r.Dir)
	return least, err
}

// dataDirSize returns the size of a data directory in bytes, excluding archive/.
func dataDirSize(dir string) (sum float64, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil // a snapshot was removed or renamed during the walk
		case err != nil:
			return err
		case d.IsDir() && path == filepath.Join(dir, "archive"):
			return fs.SkipDir
		case d.IsDir():
			return nil
		}
		if info, err := d.Info(); err == nil {
			sum += float64(info.Size())
		}
		return nil
	})
	return sum, err
}
