package observation

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
)

// contents is a parsed file.
type contents struct {
	size      int64
	replica   string
	stretches []stretch
	events    []admin.Event // also those outside the stretches
	minutes   []Minute
	isDamaged bool
}

// A stretch is a period for which the conditions are known.
type stretch struct {
	Span
	lastRecord time.Time  // Span.To can be later, by grace
	open       Conditions // at its start
	first, end int        // its part of contents.events
}

// A Minute holds one replica's counts for a minute, or for a part of it.
type Minute struct {
	Start   time.Time
	Traffic []Traffic
}

// parseContents reads as much as it can. After a damaged line, the conditions are unknown until the next
// checkpoint, because that line may have changed them.
func parseContents(content []byte) *contents {
	c := new(contents)
	var current *stretch
	endStretch := func(to time.Time) {
		if current != nil {
			current.To, current.end = to, len(c.events)
			c.stretches, current = append(c.stretches, *current), nil
		}
	}
	var last time.Time
	for line := range bytes.Lines(content) {
		r, ok := parseRecord(line)
		if !ok && !bytes.HasSuffix(line, []byte("\n")) {
			break // the replica is writing the line, or was killed while it did
		}
		isReadable := ok && (r.Checkpoint == nil || r.Checkpoint.Version == formatVersion)
		if !isReadable || r.time().Before(last) {
			c.isDamaged = true
			endStretch(last)
			continue
		}
		r.maskSecrets()
		now := r.time()
		var open Conditions
		if current != nil && now.Sub(last) > maxSilence { // the replica was paused
			open = current.open.After(c.events[current.first:])
			endStretch(last)
		}
		if r.Checkpoint != nil {
			c.replica = r.Checkpoint.Replica
			open = Conditions{}.After(loadEvents(r.Checkpoint.Open, c.replica))
			endStretch(now)
		}
		if open != nil {
			current = &stretch{Span: Span{Replica: c.replica, From: now}, open: open, first: len(c.events)}
		}
		c.add(&r)
		if current != nil {
			current.lastRecord = now
		}
		if slices.ContainsFunc(r.Events, func(e event) bool { return e.Op == Shutdown }) {
			endStretch(now)
		}
		last = now
	}
	endStretch(last.Add(grace))
	for i := range c.events { // those before the first intact checkpoint have no replica yet
		c.events[i].Replica = c.replica
	}
	return c
}

func (c *contents) add(r *record) {
	c.events = append(c.events, loadEvents(r.Events, c.replica)...)
	if r.Traffic != nil {
		c.minutes = append(c.minutes, Minute{time.UnixMilli(r.Minute).UTC(), r.Traffic})
	}
}

// conditionsAt returns the conditions at a time within s.
func (c *contents) conditionsAt(s *stretch, t time.Time) Conditions {
	events := c.events[s.first:s.end]
	later := slices.IndexFunc(events, func(e admin.Event) bool { return e.Time.After(t) })
	if later >= 0 {
		events = events[:later]
	}
	return s.open.After(events)
}
