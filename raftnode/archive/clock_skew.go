package archive

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// The dates of the entries are the leader's, and its clock may have been wrong. Two rules follow. The age of a
// segment is how much time the history after it covers: a clock that is a month ahead makes nothing old. And where
// dates go back, a segment ends: so they can be searched, and Misdated finds the place without reading all entries.

// setBack is by how many ms a date must be before the last one for the clock to have been set back.
const setBack = 1000

// restCounts is how much of a time without entries counts for the age of what is before it, in ms: a day for a
// history of a week. Nobody can say whether the cluster rested or the clock was wrong.
func (w *Writer) restCounts() int64 { return w.c.MaxAge.Milliseconds() / 7 }

// tooOld returns how many of the finished segments are older than MaxAge. The caller holds mu.
func (w *Writer) tooOld(now int64) int {
	if w.c.MaxAge == 0 {
		return 0
	}
	list := slices.Clone(w.done)
	if w.live != nil {
		list = append(list, &w.live.segment)
	}
	age, next := int64(0), now
	for i := len(list) - 1; i >= 0; i-- {
		s := list[i]
		age += min(max(0, next-s.to), w.restCounts())
		if age > w.c.MaxAge.Milliseconds() {
			return min(i+1, len(w.done))
		}
		age, next = age+max(0, s.to-s.from), s.from
	}
	return 0
}

// Misdated are entries whose dates cannot be trusted: the clock that gave them was set back after the last one.
type Misdated struct {
	Gap
	By            time.Duration // it was set back by
	After, Before time.Time     // dates of the entries around them, between which they were written; After may be zero
	First, Last   time.Time     // their own dates
}

func (m Misdated) String() string {
	return fmt.Sprintf("entries %d to %d may have incorrect timestamps (clock set back by %s)", m.From, m.To, m.By.Round(time.Second))
}

// Misdated lists the entries whose dates cannot be trusted, in the order of the history.
func (r *Reader) Misdated() (list []Misdated, err error) {
	for _, c := range r.copies {
		for i := 1; i < len(c.segments); i++ {
			known := func(m Misdated) bool { return m.To == c.segments[i].base }
			if c.setBackAt(i) < setBack || slices.ContainsFunc(list, known) {
				continue
			}
			m, wrong := r.misdated(c, i)
			if err = errors.Join(err, wrong); m.From != 0 {
				list = append(list, m)
			}
		}
	}
	return list, err
}

// setBackAt returns by how many ms the dates go back where a segment begins.
func (c *replica) setBackAt(i int) int64 {
	if c.segments[i].entries == 0 {
		return 0
	}
	return c.segments[i-1].to - c.segments[i].from
}

// misdated finds the entries before a segment whose dates are later than its first one.
func (r *Reader) misdated(c *replica, at int) (Misdated, error) {
	s, begin := c.segments[at], at-1
	for begin > 0 && c.segments[begin].from > s.from {
		begin--
	}
	m := Misdated{Gap: Gap{To: s.base}, By: time.Duration(c.setBackAt(at)) * time.Millisecond, Before: time.UnixMilli(s.from).UTC()}
	for rec, err := range c.records(r.z, c.segments[begin].base, s.base) {
		date := time.UnixMilli(rec.Entry.Time).UTC()
		switch {
		case err != nil:
			return m, err
		case rec.Entry.Time <= s.from:
			m.From, m.After = 0, date
		case m.From == 0:
			m.From, m.First = rec.Index, date
		}
		m.Last = date
	}
	return m, nil
}
