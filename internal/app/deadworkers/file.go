package deadworkers

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/base/fsutil"
	"github.com/quorate/quorate/internal/base/restartgate"
	"github.com/quorate/quorate/internal/base/syncutil"
)

const fileName = "dead-workers.json"

// scanTimePerWorker spaces the updates of the cadences, which visit every worker.
const scanTimePerWorker = 5 * time.Millisecond

type contents struct {
	Deaths   []restartgate.Death        `json:"deaths,omitempty"`
	Scripted []restartgate.Registration `json:"scripted,omitempty"` // the workers that need not wait after a death
	Periodic []restartgate.Registration `json:"periodic,omitempty"` // the workers that wait without a limit
}

func (c *contents) equal(other *contents) bool {
	return slices.Equal(c.Deaths, other.Deaths) && slices.Equal(c.Scripted, other.Scripted) && slices.Equal(c.Periodic, other.Periodic)
}

// A File keeps the deaths and the cadences in the data directory, so that they outlast a restart of every replica.
type File struct {
	tracker *Tracker
	path    string
	log     *slog.Logger
	saved   contents
	exists  bool
	scanned time.Time // when the cadences were last updated
}

// Restore closes the gates of the workers that were dead when the replica stopped. Call it before the
// replica accepts requests.
func (t *Tracker) Restore(dataDir string, log *slog.Logger) *File {
	f := &File{tracker: t, path: filepath.Join(dataDir, fileName), log: log}
	data, err := os.ReadFile(f.path)
	if err == nil {
		err = json.Unmarshal(data, &f.saved)
	}
	f.exists = !errors.Is(err, fs.ErrNotExist)
	if err != nil && f.exists {
		log.Warn("cannot read the list of dead workers", "file", f.path, "error", err)
	}
	if !f.exists {
		// Releases before 0.7.0 kept no cadences. As in those, a worker waits only once it has sent another message.
		f.saved.Scripted = t.withCadence(restartgate.Unknown)
	}
	t.setCadence(f.saved.Scripted, restartgate.Once)
	t.setCadence(f.saved.Periodic, restartgate.Periodic)
	for _, d := range f.saved.Deaths {
		if n := t.nodeOf(d.Registration); n != nil {
			age := max(0, time.Since(time.UnixMilli(d.At))) // a power cut can reset the clock
			t.Proxy.HealthOf(n).AdoptDeath(time.Now().Add(-age))
		}
	}
	return f
}

func (t *Tracker) setCadence(workers []restartgate.Registration, c restartgate.Cadence) {
	for _, r := range workers {
		if n := t.nodeOf(r); n != nil {
			t.Proxy.HealthOf(n).RecordStatus(restartgate.Status{Cadence: c})
		}
	}
}

// Run keeps the file up to date until ctx is done.
func (f *File) Run(ctx context.Context) error {
	isFailing := false
	for {
		err := f.save()
		if err != nil && !isFailing {
			f.log.Warn("cannot save the list of dead workers", "file", f.path, "error", err)
		}
		isFailing = err != nil
		err = syncutil.Sleep(ctx, updateInterval)
		if err != nil {
			return nil
		}
	}
}

func (f *File) save() error {
	next, p := f.saved, f.tracker.Proxy
	if time.Since(f.scanned) >= time.Duration(p.Table().State().WorkerCount())*scanTimePerWorker {
		f.tracker.recordStatuses(p.Table().Nodes())
		next.Scripted = f.tracker.withCadence(restartgate.Once)
		next.Periodic = f.tracker.withCadence(restartgate.Periodic)
		f.scanned = time.Now()
	}
	next.Deaths = Deaths(p)
	if f.exists && next.equal(&f.saved) {
		return nil
	}
	data, err := json.Marshal(next)
	if err != nil {
		return err
	}
	err = fsutil.WriteAtomically(f.path, data)
	if err == nil {
		f.saved, f.exists = next, true
	}
	return err
}
