package history

import (
	"iter"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/raftnode/archive"
)

// An Item is an observation, or else a log entry.
type Item struct {
	Record      archive.Record
	Observation *api.Event
}

// Time returns when the item was recorded.
func (i *Item) Time() time.Time {
	if i.Observation != nil {
		return i.Observation.Time
	}
	return time.UnixMilli(i.Record.Entry.Time).UTC()
}

// Merge yields log entries and observations in order of time. It passes on the errors of the entries.
func Merge(entries iter.Seq2[archive.Record, error], observations iter.Seq[api.Event]) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		next, stop := iter.Pull(observations)
		defer stop()
		e, more := next()
		for rec, err := range entries {
			// Clocks differ a little, but an observation never precedes an entry that its replica had applied.
			precedesEntry := func() bool { return e.Time.UnixMilli() < rec.Entry.Time && e.Index < rec.Index }
			for ; err == nil && more && precedesEntry(); e, more = next() {
				if !yield(Item{Observation: new(e)}, nil) {
					return
				}
			}
			if !yield(Item{Record: rec}, err) {
				return
			}
		}
		for ; more; e, more = next() {
			if !yield(Item{Observation: new(e)}, nil) {
				return
			}
		}
	}
}
