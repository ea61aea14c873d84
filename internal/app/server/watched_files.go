package server

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"
)

// watchedFiles detects changes to a set of related files.
type watchedFiles struct {
	files      []string
	used, seen []os.FileInfo // file metadata at the last load and at the last check; nil for a missing file

	failure      error // why the latest version could not be loaded
	failingSince time.Time
}

// reload calls load if the files have changed; see hasChanged. After a permission error, it calls
// load every time, because hasChanged does not notice a new owner or mode. It returns the results of
// load, except for an error that merely persists.
func (w *watchedFiles) reload(settle bool, load func() (changed bool, err error)) (changed bool, err error) {
	modified, previous := w.hasChanged(settle), w.failure
	if !modified && !errors.Is(previous, fs.ErrPermission) {
		return false, nil
	}
	changed, w.failure = load()
	if previous == nil {
		w.failingSince = time.Now()
	}
	if !modified && errors.Is(w.failure, fs.ErrPermission) {
		return false, nil
	}
	return changed, w.failure
}

// hasChanged reports whether the files have changed since they were last loaded, in which case the
// caller must load them. If the "settle" argument is true, it also requires that they have not
// changed since the previous call.
func (w *watchedFiles) hasChanged(settle bool) bool {
	now := make([]os.FileInfo, len(w.files))
	for i, f := range w.files {
		now[i], _ = os.Stat(f) // nil if missing; loading reports the error
	}
	before := w.seen
	w.seen = now
	if slices.EqualFunc(now, w.used, sameFile) || settle && !slices.EqualFunc(now, before, sameFile) {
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
