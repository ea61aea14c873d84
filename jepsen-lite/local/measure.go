package local

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// metrics are what a replica says of itself, by the names in the record.
var metrics = map[string]string{
	history.Memory:      "process_resident_memory_bytes",
	history.Goroutines:  "go_goroutines",
	history.Descriptors: "process_open_fds",
}

// measure records what each replica uses once the workload has run for a moment.
func (l *lab) measure(ctx context.Context, when string) error {
	if err := syncutil.Sleep(ctx, settled); err != nil {
		return err
	}
	var all sync.WaitGroup
	for _, r := range l.replicas {
		all.Go(func() {
			o := history.Operation{Kind: history.Measure, Who: r.Name, What: when, Began: time.Now(), Outcome: history.OK}
			var err error
			if o.Values, err = uses(ctx, r); err != nil {
				o.Outcome, o.Note = history.Unknown, err.Error()
			}
			o.Ended = time.Now()
			l.record.Add(o)
		})
	}
	all.Wait()
	return ctx.Err()
}

// uses returns the least of some values, since connections come and go.
func uses(ctx context.Context, r *localcluster.Replica) (map[string]float64, error) {
	least := map[string]float64{}
	for range 3 {
		for name, metric := range metrics {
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
	least[history.Disk], err = diskOf(r.Dir)
	return least, err
}

// diskOf is the size of a data directory without archive/.
func diskOf(dir string) (sum float64, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil // a snapshot was removed or renamed meanwhile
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
