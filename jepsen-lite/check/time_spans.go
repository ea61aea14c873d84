package check

import (
	"slices"
	"sort"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// span is a closed time interval.
type span struct{ from, to time.Time }

func spanOf(o *history.Operation) span { return span{o.Began, o.Ended} }

func (s span) length() time.Duration { return s.to.Sub(s.from) }

// extendBack returns the span with its start moved earlier by the given duration.
func (s span) extendBack(before time.Duration) span { return span{s.from.Add(-before), s.to} }

// spans is a sorted list of disjoint intervals.
type spans []span

// union merges arbitrary intervals into spans. It sorts list in place.
func union(list []span) (all spans) {
	slices.SortFunc(list, func(a, b span) int { return a.from.Compare(b.from) })
	for _, s := range list {
		if n := len(all); n > 0 && !s.from.After(all[n-1].to) {
			if s.to.After(all[n-1].to) {
				all[n-1].to = s.to
			}
			continue
		}
		all = append(all, s)
	}
	return all
}

// after returns the intervals that end at or after t.
func (all spans) after(t time.Time) spans {
	return all[sort.Search(len(all), func(i int) bool { return !all[i].to.Before(t) }):]
}

// overlaps reports whether any of the intervals overlaps s.
func (all spans) overlaps(s span) bool {
	rest := all.after(s.from)
	return len(rest) > 0 && !rest[0].from.After(s.to)
}

// contains reports whether one of the intervals contains all of s.
func (all spans) contains(s span) bool {
	rest := all.after(s.to)
	return len(rest) > 0 && !rest[0].from.After(s.from)
}

// quietPeriodEnd returns the end of the first period of the given length that starts at or after t
// and overlaps none of the intervals.
func (all spans) quietPeriodEnd(t time.Time, lasts time.Duration) time.Time {
	for _, s := range all.after(t) {
		if s.from.After(t.Add(lasts)) {
			break
		}
		if s.to.After(t) {
			t = s.to
		}
	}
	return t.Add(lasts)
}

// gaps returns the periods between the intervals.
func (all spans) gaps() (list spans) {
	for i := 1; i < len(all); i++ {
		list = append(list, span{all[i-1].to, all[i].from})
	}
	return list
}
