// Package filewatch detects changes to files by polling their metadata.
package filewatch

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"
)

// Files detects changes to a set of related files.
type Files struct {
	Names      []string
	used, seen []os.FileInfo // file metadata at the last load and at the last check; nil for a missing file

	Failure      error // why the latest version could not be loaded
	FailingSince time.Time
}

// Reload calls load if the files have changed; see HasChanged. After a permission error, it calls
// load every time, because HasChanged does not notice a new owner or mode. It returns the results of
// load, except for an error that merely persists.
func (w *Files) Reload(awaitStable bool, load func() (changed bool, err error)) (changed bool, err error) {
	modified, previous := w.HasChanged(awaitStable), w.Failure
	if !modified && !errors.Is(previous, fs.ErrPermission) {
		return false, nil
	}
	changed, w.Failure = load()
	if previous == nil {
		w.FailingSince = time.Now()
	}
	if !modified && errors.Is(w.Failure, fs.ErrPermission) {
		return false, nil
	}
	return changed, w.Failure
}

// HasChanged reports whether the files have changed since they were last loaded, in which case the
// caller must load them. If the "awaitStable" argument is true, it also requires that they have not
// changed since the previous call.
func (w *Files) HasChanged(awaitStable bool) bool {
	now := make([]os.FileInfo, len(w.Names))
	for i, f := range w.Names {
		now[i], _ = os.Stat(f) // nil if missing; loading reports the error
	}
	before := w.seen
	w.seen = now
	isLoaded := slices.EqualFunc(now, w.used, sameFile)
	isBeingWritten := awaitStable && !slices.EqualFunc(now, before, sameFile)
	if isLoaded || isBeingWritten {
		return false
	}
	w.used = now
	return true
}

func sameFile(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
