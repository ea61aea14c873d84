// Package scrub finds damaged files in a replica's history, so that the status reports them before
// somebody needs them. It checks a few files at a time, because reading all takes seconds.
package scrub

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/archive"
)

const (
	roundInterval = 5 * time.Second
	filesPerRound = 8

	changedInterval   = 30 * time.Second // between the checks of a file that keeps changing
	unchangedInterval = 24 * time.Hour   // a disk can damage a file without changing its time
)

// checks has the function that checks a file, by the directory in the data directory.
var checks = map[string]func(path string) error{
	"archive":           archive.CheckFile,
	observation.DirName: observation.CheckFile,
}

// A Scrubber checks the history in a data directory. The zero value is ready to use.
type Scrubber struct {
	files   map[string]*file // by path; only Run uses it
	damaged atomic.Pointer[[]Damage]
}

// A Damage is a file that is damaged or cannot be read.
type Damage struct {
	Path  string
	Err   error
	Since time.Time // when it was found
}

type file struct {
	Damage // Err is nil if the file is intact
	check  func(path string) error

	modified   time.Time
	size       int64
	hasChanged bool // since the last check
	checkedAt  time.Time
}

// Damaged returns the damaged files, in the order in which they were found.
func (s *Scrubber) Damaged() []Damage {
	if list := s.damaged.Load(); list != nil {
		return *list
	}
	return nil
}

// Run checks files until ctx is done.
func (s *Scrubber) Run(ctx context.Context, dataDir string) error {
	for syncutil.Sleep(ctx, roundInterval) == nil {
		s.runRound(dataDir, time.Now())
	}
	return nil
}

// runRound checks some of the files that are due, the most recently modified first.
func (s *Scrubber) runRound(dataDir string, now time.Time) {
	s.listFiles(dataDir)
	var due []*file
	for _, f := range s.files {
		if f.isDue(now) {
			due = append(due, f)
		}
	}
	slices.SortFunc(due, func(a, b *file) int { return cmp.Or(cmp.Compare(a.rank(), b.rank()), b.modified.Compare(a.modified)) })
	for _, f := range due[:min(len(due), filesPerRound)] {
		f.runCheck(now)
	}
	var damaged []Damage
	for _, f := range s.files {
		if f.Err != nil {
			damaged = append(damaged, f.Damage)
		}
	}
	slices.SortFunc(damaged, func(a, b Damage) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Path, b.Path)) })
	s.damaged.Store(&damaged)
}

// listFiles updates s.files.
func (s *Scrubber) listFiles(dataDir string) {
	files := make(map[string]*file, len(s.files))
	for name, check := range checks {
		dir := filepath.Join(dataDir, name)
		entries, _ := os.ReadDir(dir) // the writers report a directory that they cannot use
		for _, entry := range entries {
			info, err := entry.Info()
			if err != nil || !info.Mode().IsRegular() {
				continue
			}
			path := filepath.Join(dir, entry.Name())
			f := s.files[path]
			if f == nil {
				f = &file{Path: path, check: check}
			}
			f.hasChanged = f.hasChanged || f.size != info.Size() || !f.modified.Equal(info.ModTime())
			f.size = info.Size()
			f.modified = info.ModTime()
			files[path] = f
		}
	}
	s.files = files
}

// isDue reports whether f needs a check. A failure may have been temporary, so it counts as a change.
func (f *file) isDue(now time.Time) bool {
	if f.hasChanged || f.Err != nil {
		return now.Sub(f.checkedAt) >= changedInterval
	}
	return now.Sub(f.checkedAt) >= unchangedInterval
}

// rank puts the files last whose damage is known.
func (f *file) rank() int {
	if f.Err != nil {
		return 1
	}
	return 0
}

func (f *file) runCheck(now time.Time) {
	if f.Err == nil {
		f.Since = now
	}
	f.Err = f.check(f.Path)
	if errors.Is(f.Err, fs.ErrNotExist) { // it has just been compressed or deleted
		f.Err = nil
	}
	f.hasChanged = false
	f.checkedAt = now
}
