// Package historyfile opens and writes a history as a whole: the archived log entries and the observations. It can be
// in data directories, exported files and support bundles.
package historyfile

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

// BundleName is the name of the exported history in a support bundle.
const BundleName = "history.tar"

// A History is open for reading until it is closed.
type History struct {
	Entries      *archive.Reader
	Observations *observation.Reader

	temporary []string // directories with what was extracted from files
}

// Open opens data directories, archive directories, exported files and support bundles as one history.
func Open(places ...string) (_ *History, err error) {
	h := new(History)
	defer func() {
		if err != nil {
			h.Close()
		}
	}()
	var archives, dirs []string
	for _, place := range places {
		exported, dir, err := h.prepare(place)
		if err != nil {
			return nil, fmt.Errorf("open history %s: %w", place, err)
		}
		archives, dirs = append(archives, exported), append(dirs, dir)
	}
	if h.Entries, err = archive.OpenReader(archives...); err != nil {
		return nil, err
	}
	h.Observations = observation.NewReader(dirs...)
	return h, nil
}

// prepare returns the places from which the entries and the observations can be read.
func (h *History) prepare(place string) (entries, observations string, err error) {
	if info, err := os.Stat(place); err != nil || info.IsDir() {
		return place, place, err
	}
	dir, err := os.MkdirTemp("", "quorate-history")
	if err != nil {
		return "", "", err
	}
	h.temporary = append(h.temporary, dir)
	if entries, err = exportedFile(place, dir); err != nil {
		return "", "", err
	}
	return entries, dir, extractObservations(entries, dir)
}

// Close removes the temporary files.
func (h *History) Close() {
	for _, dir := range h.temporary {
		os.RemoveAll(dir) // a failure leaves only a temporary directory
	}
}

// Export writes the whole history to a file that Open accepts. If redact is set, names are replaced with pseudonyms.
func (h *History) Export(w io.Writer, redact bool) error {
	return h.Entries.ExportWith(w, archive.ExportOptions{Redact: redact, Attach: h.observationsSince(time.Time{})})
}

// The limits of the history in a support bundle.
const (
	RecentAge     = 24 * time.Hour
	RecentEntries = 200_000
)

// ExportRecent writes the recent history for a support bundle, with all secrets masked.
func (h *History) ExportRecent(w io.Writer, now time.Time) error {
	since, last := now.Add(-RecentAge), history.LastIndex(h.Entries)
	first, err := history.Moment{Time: since}.FirstIn(h.Entries)
	if err != nil {
		return err
	}
	first = max(first, last-min(last, RecentEntries))
	first = min(first, last) // even a history without recent changes needs its state
	return h.Entries.ExportWith(w, archive.ExportOptions{Mask: true, After: max(first, 1) - 1, Attach: h.observationsSince(since)})
}

func (h *History) observationsSince(since time.Time) func(*tar.Writer, fsm.Names) error {
	return func(out *tar.Writer, names fsm.Names) error { return h.Observations.Export(out, since, names) }
}

// Import extracts an exported file or a support bundle into a new directory.
func Import(file, dir string) error {
	temporary, err := os.MkdirTemp("", "quorate-history")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temporary)
	if file, err = exportedFile(filepath.Clean(file), temporary); err != nil {
		return err
	}
	if err := archive.Import(file, dir); err != nil {
		return err
	}
	if err := extractObservations(file, dir); err != nil {
		return errors.Join(err, os.RemoveAll(dir)) // so that the caller can retry
	}
	return nil
}
