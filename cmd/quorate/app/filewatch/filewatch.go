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

// A TemporaryError is a failure to load files that can end although they stay as they are.
type TemporaryError struct{ Err error }

func (e TemporaryError) Error() string { return e.Err.Error() }

// isTemporary reports whether err is a TemporaryError, or an error of the operating system. HasChanged
// notices neither a new owner or mode, nor that a network file system has recovered.
func isTemporary(err error) bool {
	return errors.As(err, new(TemporaryError)) || errors.As(err, new(*fs.PathError))
}

// Reload calls load if the files have changed (see HasChanged), or if its last error was temporary. It
// returns the results of load, except for an error that merely persists.
func (w *Files) Reload(awaitStable bool, load func() (changed bool, err error)) (changed bool, err error) {
	modified, previous := w.HasChanged(awaitStable), w.Failure
	isBeingWritten := !slices.EqualFunc(w.seen, w.used, sameFile)
	if !modified && (isBeingWritten || !isTemporary(previous)) {
		return false, nil
	}
	changed, w.Failure = load()
	if previous == nil {
		w.FailingSince = time.Now()
	}
	if !modified && w.Failure != nil && w.Failure.Error() == previous.Error() {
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
