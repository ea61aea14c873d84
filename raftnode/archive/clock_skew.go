package archive

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Entry timestamps come from the leader's clock, which may have been wrong. The archive handles
// this in two ways. First, the age of a segment is the time covered by the history after it, with
// idle periods capped, so a clock that jumps a month ahead does not expire anything. Second, a new
// segment starts wherever timestamps go backwards. Each segment can therefore be searched by time,
// and Misdated finds the jumps without reading every entry.

// minClockSetback is the smallest backward jump, in ms, that is treated as a clock reset.
const minClockSetback = 1000

// maxIdleAge returns the maximum time, in ms, that a period without entries adds to the age of
// earlier segments. It is a seventh of the retention period. The cap is needed because an idle
// cluster cannot be distinguished from a clock that jumped ahead.
func (w *Writer) maxIdleAge() int64 { return w.cfg.MaxAge.Milliseconds() / 7 }

// countExpired returns the number of segments at the start of list that are older than MaxAge.
func (w *Writer) countExpired(list []*segment, now int64) int {
	if w.cfg.MaxAge == 0 {
		return 0
	}
	age, next := int64(0), now
	for i, s := range slices.Backward(list) {
		age += min(max(0, next-s.to), w.maxIdleAge())
		if age > w.cfg.MaxAge.Milliseconds() {
			return i + 1
		}
		age, next = age+max(0, s.to-s.from), s.from
	}
	return 0
}

// Misdated is a range of entries with unreliable timestamps, because the clock was set back after
// the last of them.
type Misdated struct {
	Gap
	By            time.Duration // how far the clock was set back
	After, Before time.Time     // timestamps of the surrounding entries; After may be zero
	First, Last   time.Time     // timestamps of the first and last entry in the range
}

func (m Misdated) String() string {
	return fmt.Sprintf("entries %d to %d may have incorrect timestamps (clock set back by %s)", m.From, m.To, m.By.Round(time.Second))
}

// Misdated returns the ranges of entries with unreliable timestamps, in log order.
func (r *Reader) Misdated() (list []Misdated, err error) {
	for _, c := range r.copies {
		for i := 1; i < len(c.segments); i++ {
			known := func(m Misdated) bool { return m.To == c.segments[i].base }
			if c.setBackAt(i) < minClockSetback || slices.ContainsFunc(list, known) {
				continue
			}
			m, wrong := r.findMisdated(c, i)
			if err = errors.Join(err, wrong); m.From != 0 {
				list = append(list, m)
			}
		}
	}
	return list, err
}

// setBackAt returns how far, in ms, the timestamps go back at the start of segment i.
func (c *replicaArchive) setBackAt(i int) int64 {
	if c.segments[i].entries == 0 {
		return 0
	}
	return c.segments[i-1].to - c.segments[i].from
}

// findMisdated returns the entries that precede c.segments[at] in the log but have later timestamps
// than that segment's first entry.
func (r *Reader) findMisdated(c *replicaArchive, at int) (Misdated, error) {
	s, begin := c.segments[at], at-1
	for begin > 0 && c.segments[begin].from > s.from {
		begin--
	}
	m := Misdated{To: s.base, By: time.Duration(c.setBackAt(at)) * time.Millisecond, Before: time.UnixMilli(s.from).UTC()}
	for rec, err := range c.readRecords(r.z, c.segments[begin].base, s.base) {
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
