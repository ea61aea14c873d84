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

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/proxy/route"
)

const fileName = "dead-workers.json"

// scanTimePerWorker spaces the updates of the cadences, which visit every worker.
const scanTimePerWorker = 5 * time.Millisecond

const (
	// maxDowntime is the longest downtime after which a replica still trusts the workers' addresses.
	maxDowntime = 10 * time.Second
	// touchInterval spaces the updates of the file's modification time, which shows when the replica
	// last ran.
	touchInterval = 2 * time.Second
)

type contents struct {
	Deaths   []restartgate.Death        `json:"deaths,omitempty"`
	Scripted []restartgate.Registration `json:"scripted,omitempty"` // the workers that need not wait after a death
	Periodic []restartgate.Registration `json:"periodic,omitempty"` // the workers that wait without a limit

	Unobserved []restartgate.Registration `json:"unobserved,omitempty"` // the workers that wait because of an earlier downtime
}

func (c *contents) equal(other *contents) bool {
	return slices.Equal(c.Deaths, other.Deaths) && slices.Equal(c.Scripted, other.Scripted) &&
		slices.Equal(c.Periodic, other.Periodic) && slices.Equal(c.Unobserved, other.Unobserved)
}

// A File keeps the deaths and the cadences in the data directory, so that they outlast a restart of every replica.
type File struct {
	tracker *Tracker
	path    string
	log     *slog.Logger
	saved   contents
	exists  bool
	touched time.Time // when the modification time was last updated
	scanned time.Time // when the cadences were last updated
}

// Restore closes the gates of the workers that were dead when the replica stopped, and after a long
// downtime of all that send STATUS regularly. Call it before the replica accepts requests.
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
	unobserved := f.saved.Unobserved
	if f.isStale() {
		unobserved = f.saved.Periodic
	}
	for _, r := range unobserved {
		if n := t.nodeOf(r); n != nil {
			t.Proxy.HealthOf(n).RecordUnobserved()
		}
	}
	return f
}

// isStale reports whether the replica may have been down for more than maxDowntime. A time in the
// future counts too, because the clock has then been reset.
func (f *File) isStale() bool {
	info, err := os.Stat(f.path)
	return err == nil && time.Since(info.ModTime()).Abs() > maxDowntime
}

// touch updates the modification time, if that is due. A failure is not reported: it only makes the
// next start wait for proof that it would not have needed.
func (f *File) touch() {
	if now := time.Now(); now.Sub(f.touched) >= touchInterval {
		f.touched = now
		_ = os.Chtimes(f.path, now, now)
	}
}

func (t *Tracker) setCadence(workers []restartgate.Registration, c restartgate.Cadence) {
	for _, r := range workers {
		if n := t.nodeOf(r); n != nil {
			t.Proxy.HealthOf(n).RecordStatus(restartgate.Status{Cadence: c})
		}
	}
}

// Run keeps the file up to date until ctx is done. It holds no lock while it waits for the disk.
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
		// The others are left to Tracker.Update, which compares a STATUS with the peers' deaths first.
		inService := p.Table().NodesThat(func(n *route.Node) bool { return !n.Suspect() })
		f.tracker.recordStatuses(inService, f.tracker.reachablePeers())
		next.Scripted = f.tracker.withCadence(restartgate.Once)
		next.Periodic = f.tracker.withCadence(restartgate.Periodic)
		f.scanned = time.Now()
	}
	next.Deaths, next.Unobserved = Deaths(p), f.tracker.unobserved()
	if f.exists && next.equal(&f.saved) {
		f.touch()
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
