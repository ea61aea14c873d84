package archive

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A joiner is a replica whose archive starts near the end of a peer's archive. The peer has six
// segments, which are one day apart.
type joiner struct {
	t       *testing.T
	cfg     Config
	peer    *Reader
	history *history

	batches    atomic.Int64 // number of batches of entries that the peer has sent
	maxBatches int64        // the peer dies after that many, unless this is 0
}

func newJoiner(t *testing.T) *joiner {
	const day = 24 * time.Hour
	j := &joiner{t: t, history: newHistory()}
	h := j.history
	h.time = time.Now().Add(-6 * day).UnixMilli()
	peer := Config{Dir: t.TempDir(), Replica: "lb1", MaxAge: 6 * day}
	for range 6 {
		h.time += day.Milliseconds() - 2000
		mustWrite(t, peer, h, 100)
	}
	j.cfg = Config{Dir: t.TempDir(), Replica: "lb2"}
	mustWrite(t, j.cfg, h, 10)
	j.peer = mustOpen(t, peer.Dir)
	j.cfg.Earlier = func(_ context.Context, before uint64) ([]byte, error) { return j.peer.PackSnapshot(before), nil }
	j.cfg.Missing = func(_ context.Context, after, to uint64) ([]Record, error) {
		if j.maxBatches > 0 && j.batches.Load() >= j.maxBatches {
			return nil, errors.New("connection refused")
		}
		j.batches.Add(1)
		return Unpack(Pack(j.peer.Records(after+1, to), 4000))
	}
	return j
}

// run runs a Writer for some minutes, checks that its archive is intact, and describes it.
func (j *joiner) run() Info {
	j.t.Helper()
	ctx, cancel := context.WithTimeout(j.t.Context(), 10*time.Minute)
	defer cancel()
	err := New(j.cfg).Run(ctx)
	if err != nil {
		j.t.Fatal(err)
	}
	verdicts, err := mustOpen(j.t, j.cfg.Dir).Verify()
	if err != nil {
		j.t.Fatal(err)
	}
	v := verdicts[0]
	staged, _ := globIn(j.cfg.Dir, "*"+stagedSuffix)
	if len(v.Findings)+len(v.Unproved)+len(v.Gaps)+len(staged) > 0 || v.Last != j.history.last {
		j.t.Fatalf("%+v, temporary files %v", v, staged)
	}
	return v.Info
}

// withJoiner runs a test in virtual time.
func withJoiner(t *testing.T, test func(*testing.T, *joiner)) {
	synctest.Test(t, func(t *testing.T) { test(t, newJoiner(t)) })
}

func TestEarlierEntriesAreFetchedAfterAnInterruption(t *testing.T) {
	withJoiner(t, func(t *testing.T, j *joiner) {
		j.maxBatches = 5
		if got := j.run(); got.Entries == 610 {
			t.Fatal("the peer did not die in time")
		}
		j.maxBatches = 0
		if got := j.run(); got.Entries != 610 {
			t.Errorf("%+v", got)
		}
		j.batches.Store(0)
		j.run()
		if j.batches.Load() > 0 {
			t.Error("a complete archive fetched entries")
		}
	})
}

func TestEarlierEntriesStayWithinRetention(t *testing.T) {
	for name, limit := range map[string]func(*joiner){
		"age":  func(j *joiner) { j.cfg.MaxAge = 7 * time.Hour; j.advance(5, time.Hour) },
		"size": func(j *joiner) { j.cfg.MaxAge, j.cfg.MaxBytes = 6*24*time.Hour, j.peer.Info()[0].Bytes/2 },
	} {
		t.Run(name, func(t *testing.T) {
			withJoiner(t, func(t *testing.T, j *joiner) {
				limit(j)
				got := j.run()
				if got.Entries < 110 || got.Entries > 315 || (j.cfg.MaxBytes > 0 && got.Bytes > j.cfg.MaxBytes) {
					t.Errorf("%+v", got)
				}
				j.batches.Store(0)
				j.run()
				if j.batches.Load() > 0 {
					t.Error("entries beyond the limit were fetched again")
				}
			})
		})
	}
}

// advance archives n more entries at the given interval.
func (j *joiner) advance(n int, interval time.Duration) {
	for range n {
		j.history.time += interval.Milliseconds()
		mustWrite(j.t, Config{Dir: j.cfg.Dir, Replica: j.cfg.Replica}, j.history, 1)
	}
}

func TestDeletedEntriesAreNotFetchedAgain(t *testing.T) {
	withJoiner(t, func(t *testing.T, j *joiner) {
		j.cfg.MaxAge = 6 * 24 * time.Hour
		j.cfg.MaxBytes = j.run().Bytes / 2
		left := j.run().Entries
		j.cfg.MaxBytes = 0
		if got := j.run(); left == 610 || got.Entries != left {
			t.Errorf("%d entries after retention, and %d after a restart", left, got.Entries)
		}
		err := os.Remove(filepath.Join(j.cfg.Dir, trimmedName))
		if err != nil {
			t.Fatal(err)
		}
		if got := j.run(); got.Entries != 610 {
			t.Errorf("%d entries without the mark", got.Entries)
		}
	})
}

func TestForeignHistoryIsNotAdopted(t *testing.T) {
	withJoiner(t, func(t *testing.T, j *joiner) {
		j.cfg.Dir = t.TempDir()
		j.history.last, j.history.state = j.peer.Info()[0].Last, fsm.New()
		mustWrite(t, Config{Dir: j.cfg.Dir, Replica: "lb2"}, j.history, 10)
		if got := j.run(); got.Entries != 10 || j.batches.Load() == 0 {
			t.Errorf("%+v after %d batches", got, j.batches.Load())
		}
	})
}

// Replaying masked entries does not reproduce the event for a changed secret.
func TestFetchedEntriesKeepTheirResults(t *testing.T) {
	r, before, _ := newHistory().next(fsm.Command{Op: fsm.OpTick})
	r.Results = []fsm.Result{{Changed: true, Events: []fsm.Event{{Op: fsm.EventSettings}}}}
	_, err := r.applyFetched(0, before)
	if err != nil || len(r.Results[0].Events) != 1 {
		t.Errorf("%+v, %v", r.Results, err)
	}
}

// A revert must not conclude from the events of a masked entry that no secret has changed.
func TestFetchedSettingsWithoutResultsSayThatSecretsWereNotCompared(t *testing.T) {
	for target, wantNote := range map[string]bool{"https://sso.example/#access_token=hush": true, "https://sso.example/": false} {
		settings := fsm.DefaultSettings()
		settings.Rules = []fsm.Rule{{PathPrefix: "/", Action: "redirect", Status: 302, To: target}}
		r, before, _ := newHistory().next(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
		r.Results = nil
		if _, err := r.applyFetched(0, before); err != nil {
			t.Fatal(err)
		}
		if detail := r.Results[0].Events[0].Detail; strings.Contains(detail, "secrets were not compared") != wantNote {
			t.Errorf("a redirect to %s: %q", target, detail)
		}
	}
}

// All entries after a snapshot arrive before any of them can be verified.
func TestStagedSegmentsStayNearTheSizeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoiner(t)
		j.cfg.Earlier = func(context.Context, uint64) ([]byte, error) { return j.peer.PackSnapshot(j.peer.Info()[0].First), nil }
		j.cfg.MaxAge, j.cfg.MaxBytes = 6*24*time.Hour, j.peer.Info()[0].Bytes/12
		fetch, most := j.cfg.Missing, 0
		j.cfg.Missing = func(ctx context.Context, after, to uint64) ([]Record, error) {
			staged, _ := globIn(j.cfg.Dir, "*"+stagedSuffix)
			most = max(most, len(staged))
			return fetch(ctx, after, to)
		}
		j.run()
		if most != 2 {
			t.Errorf("up to %d staged segments, want a finished and an open one", most)
		}
	})
}

func TestStagingStopsAtADivergedEntry(t *testing.T) {
	for diverged := range 2 {
		h := newHistory()
		var list []Record
		for n := range 3 {
			h.time += time.Hour.Milliseconds() // each entry starts a segment
			rec, _, _ := h.next(nthCommand(n))
			list = append(list, rec)
		}
		list[diverged].Hash = fsm.Hash{1}
		dir := t.TempDir()
		staged := stagedSegments{w: New(Config{Dir: dir, MaxAge: time.Hour, Missing: missingFrom(list)})}
		_, err := staged.fetch(t.Context(), 0, h.last, fsm.New())
		staged.discard()
		if left, _ := os.ReadDir(dir); !errors.Is(err, errDiverged) || len(left) > 0 {
			t.Errorf("entry %d: got %v, and the files %v", diverged, err, left)
		}
	}
}

func TestStagingEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		h := newHistory()
		staged := stagedSegments{w: New(Config{Dir: t.TempDir(), Missing: func(context.Context, uint64, uint64) ([]Record, error) {
			time.Sleep(2 * time.Second)
			rec, _, _ := h.next(nthCommand(h.count))
			return []Record{rec}, nil
		}})}
		defer staged.discard()
		if _, err := staged.fetch(ctx, 0, 5, fsm.New()); !errors.Is(err, context.DeadlineExceeded) || h.count != 1 {
			t.Errorf("got %v after %d batches", err, h.count)
		}
	})
}

func TestNothingIsPrependedToATrimmedOrDamagedArchive(t *testing.T) {
	r, segments := threeSegments(t)
	w := New(Config{Dir: t.TempDir(), Earlier: func(_ context.Context, before uint64) ([]byte, error) { return r.PackSnapshot(before), nil }})
	lost := *segments[1]
	lost.path = filepath.Join(w.cfg.Dir, "lost.seg"+stagedSuffix)
	if err := w.fetchBefore(t.Context(), &lost); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without the oldest segment: %v", err)
	}
	if err := w.prepend([]*segment{&lost}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without the staged segment: %v", err)
	}
	if err := errors.Join(w.markTrimmed(), w.prepend(segments)); err != nil || len(w.done) > 0 {
		t.Errorf("%d segments were added: %v", len(w.done), err)
	}
	w.cfg.Dir = lost.path
	if err := w.markTrimmed(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without the directory: %v", err)
	}
}
