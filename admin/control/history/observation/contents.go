package observation

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
)

// contents is a parsed file, without its request counts.
type contents struct {
	size      int64
	replica   string
	stretches []stretch
	events    []api.Event // also those outside the stretches
	weight    int64       // the length of the lines with events or checkpoints
	isDamaged bool
}

// A stretch is a period for which the conditions are known.
type stretch struct {
	Span
	lastRecord time.Time  // Span.To can be later, by grace
	open       Conditions // at its start
	first, end int        // its part of contents.events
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
		if isBeingWritten(line) {
			break
		}
		r, ok := parseOutline(line)
		if !ok || !r.canFollow(last) {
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
			current = &stretch{Replica: c.replica, From: now, open: open, first: len(c.events)}
		}
		c.events = append(c.events, loadEvents(r.Events, c.replica)...)
		if r.Checkpoint != nil || r.Events != nil {
			c.weight += int64(len(line))
		}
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

// conditionsAt returns the conditions at a time within s.
func (c *contents) conditionsAt(s *stretch, t time.Time) Conditions {
	events := c.events[s.first:s.end]
	later := slices.IndexFunc(events, func(e api.Event) bool { return e.Time.After(t) })
	if later >= 0 {
		events = events[:later]
	}
	return s.open.After(events)
}
