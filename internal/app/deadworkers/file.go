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

// scanTimePerWorker spaces the searches for scripted workers, which visit every worker.
const scanTimePerWorker = 5 * time.Millisecond

type contents struct {
	Deaths   []restartgate.Death        `json:"deaths,omitempty"`
	Scripted []restartgate.Registration `json:"scripted,omitempty"` // the workers that need not wait after a death
}

// A File keeps the deaths in the data directory, so that they outlast a restart of every replica.
type File struct {
	tracker *Tracker
	path    string
	log     *slog.Logger
	saved   contents
	scanned time.Time // when the scripted workers were last searched for
}

// Restore closes the gates of the workers that were dead when the replica stopped. Call it before the
// replica accepts requests.
func (t *Tracker) Restore(dataDir string, log *slog.Logger) *File {
	f := &File{tracker: t, path: filepath.Join(dataDir, fileName), log: log}
	data, err := os.ReadFile(f.path)
	if err == nil {
		err = json.Unmarshal(data, &f.saved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read the list of dead workers", "file", f.path, "error", err)
	}
	for _, r := range f.saved.Scripted {
		if n := t.nodeOf(r); n != nil {
			t.Proxy.HealthOf(n).RecordStatus(restartgate.Status{Cadence: restartgate.Once})
		}
	}
	for _, d := range f.saved.Deaths {
		if n := t.nodeOf(d.Registration); n != nil {
			age := max(0, time.Since(time.UnixMilli(d.At))) // a power cut can reset the clock
			t.Proxy.HealthOf(n).AdoptDeath(time.Now().Add(-age))
		}
	}
	return f
}

// Run keeps the file up to date until ctx is done.
func (f *File) Run(ctx context.Context) error {
	isFailing := false
	for syncutil.Sleep(ctx, updateInterval) == nil {
		err := f.save()
		if err != nil && !isFailing {
			f.log.Warn("cannot save the list of dead workers", "file", f.path, "error", err)
		}
		isFailing = err != nil
	}
	return nil
}

func (f *File) save() error {
	next, p := f.saved, f.tracker.Proxy
	if time.Since(f.scanned) >= time.Duration(p.Table().State().WorkerCount())*scanTimePerWorker {
		next.Scripted, f.scanned = f.tracker.findScripted(), time.Now()
	}
	next.Deaths = Deaths(p)
	if slices.Equal(next.Deaths, f.saved.Deaths) && slices.Equal(next.Scripted, f.saved.Scripted) {
		return nil
	}
	data, err := json.Marshal(next)
	if err != nil {
		return err
	}
	err = fsutil.WriteAtomically(f.path, data)
	if err == nil {
		f.saved = next
	}
	return err
}
