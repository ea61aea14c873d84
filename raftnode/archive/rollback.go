package archive

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// The archive has only what was committed, and Raft never takes that back. If it does all the same, a majority has
// voted without knowing of it: a machine was put back to an older copy of its data directory, for example. Then
// what was acknowledged is undone. The history goes on with what counts now, and the rest is kept beside it.

// Undone are entries that were committed, and that the log does not have any more.
type Undone struct {
	Gap
	Dir string        // has the history as it was; a Reader can read it
	At  time.Time     // when it was noticed
	By  []fsm.Command // those of operators. Workers repeat theirs
}

func (u Undone) String() string {
	s := fmt.Sprintf("acknowledged entries %d to %d are undone", u.From, u.To)
	const most = 3
	for i, c := range u.By[:min(len(u.By), most)] {
		s += []string{", with ", ", "}[min(i, 1)] + strings.TrimSpace(fmt.Sprint(c.Op, " ", c.Route, " ", c.Context))
	}
	if more := len(u.By) - most; more > 0 {
		s += fmt.Sprintf(" and %d more", more)
	}
	return s
}

// Undo says that the log has other entries from an index on. If the old ones were applied, nothing is taken after
// that: until the replica has started again its state has what is undone.
func (w *Writer) Undo(from uint64, applied bool) {
	w.put(item{undoFrom: from, applied: applied})
}

// Undone lists what was undone. Somebody who needs it no more deletes its folder.
func (w *Writer) Undone() []Undone {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.undone
}

// undo does what Undo was told. It is called again until it succeeds.
func (w *Writer) undo() error {
	if w.undoFrom == 0 {
		return nil
	}
	err := w.moveUndone(w.undoFrom)
	if err == nil {
		w.undoFrom = 0
	}
	return err
}

// moveUndone moves the segments with undone entries to a folder of their own. What was before these entries stays.
func (w *Writer) moveUndone(from uint64) error {
	if w.live != nil {
		if err := w.live.flush(); err != nil {
			return err
		}
		w.breakOff()
	}
	if !w.begun || w.last < from {
		return nil
	}
	gap := Gap{from, w.last}
	dir := filepath.Join(w.c.Dir, fmt.Sprintf(undoneName, gap.From, gap.To))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	w.mu.Lock()
	var gone []*segment
	w.done = slices.DeleteFunc(slices.Clone(w.done), func(s *segment) bool {
		if s.last() >= from {
			gone = append(gone, s)
		}
		return s.last() >= from
	})
	w.mu.Unlock()
	var err error
	for _, s := range gone {
		if s.base < from {
			err = errors.Join(err, w.keepUntil(s, from-1))
		}
		err = errors.Join(err, os.Rename(s.path, filepath.Join(dir, s.name)))
	}
	w.last, w.begun = 0, false
	w.mu.Lock()
	for _, s := range w.done {
		w.last, w.begun = max(w.last, s.last()), true
	}
	w.mu.Unlock()
	w.findUndone()
	for _, u := range w.Undone() {
		if u.Gap == gap {
			w.log.Warn(u.String(), "kept", dir)
		}
	}
	return err
}

const undoneName = "undone-%d-%d"

// keepUntil writes the entries of a segment up to an index to another one.
func (w *Writer) keepUntil(s *segment, to uint64) error {
	state, term, err := s.state(w.dec)
	if err != nil {
		return err
	}
	out, err := create(w.nextPath(), w.c.Replica, w.enc, s.base, term, state)
	if err != nil {
		return err
	}
	return errors.Join(out.copyFrom(s, w.dec, to), w.keep(out))
}

// findUndone looks for folders that undo has made. A new one is read.
func (w *Writer) findUndone() {
	dirs, _ := matching(w.c.Dir, "undone-*")
	was := w.Undone()
	var list []Undone
	for _, dir := range dirs {
		u := Undone{Dir: dir}
		if n, _ := fmt.Sscanf(filepath.Base(dir), undoneName, &u.From, &u.To); n != 2 {
			continue
		}
		if i := slices.IndexFunc(was, func(o Undone) bool { return o.Dir == dir }); i >= 0 {
			list = append(list, was[i])
			continue
		}
		if err := u.read(); err != nil {
			w.log.Warn("failed to read the rolled-back history", "dir", dir, "error", err)
		}
		list = append(list, u)
	}
	slices.SortFunc(list, func(a, b Undone) int { return cmp.Compare(a.From, b.From) })
	w.mu.Lock()
	defer w.mu.Unlock()
	w.undone = list
}

// read finds out what operators had done.
func (u *Undone) read() error {
	info, err := os.Stat(u.Dir)
	if err != nil {
		return err
	}
	u.At = info.ModTime()
	r, err := OpenReader(u.Dir)
	if err != nil {
		return err
	}
	for rec, damaged := range r.Records(u.From, u.To) {
		err = errors.Join(err, damaged)
		for i, c := range rec.Entry.Commands {
			if c.Origin == fsm.FromOperator && i < len(rec.Results) && rec.Results[i].Changed {
				u.By = append(u.By, c)
			}
		}
	}
	return err
}
