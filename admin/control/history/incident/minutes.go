package incident

import (
	"encoding/binary"
	"encoding/json"
	"iter"
	"slices"
	"sort"
	"time"

	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/counters"
)

// A Minute holds the counts of one minute.
type Minute struct {
	Start time.Time `json:"start"`
	Counts
}

// Minutes is a list of minutes. A week of 100 applications has a million, and most of their numbers are
// zero, so the list stores only the others. In JSON, it is an array.
type Minutes struct {
	// packed has varints. For each minute, these are the milliseconds since the previous start, the
	// position (from 1) and value of each of its numbers other than zero, and a final 0.
	packed    []byte
	details   map[int]minuteDetails // by the position in the list, for the minutes that have any
	count     int
	lastStart int64 // Unix ms
}

// minuteDetails holds the parts of Counts that are no numbers.
type minuteDetails struct {
	standouts   []observation.Standout
	disruptions counters.Disruptions
}

// numbers returns the addresses of all numbers in c.
func (c *Counts) numbers() []*uint64 {
	list := []*uint64{&c.Requests, &c.Failed, &c.ClientErrors, &c.Abandoned, &c.unknownAbandoned, &c.Latency.Slow}
	for _, group := range [][]uint64{c.Outcomes[:], c.Latency.Buckets[:], c.background[:], c.exempt[:]} {
		for i := range group {
			list = append(list, &group[i])
		}
	}
	return list
}

func (l *Minutes) append(minutes []Minute) {
	var m Minute
	numbers := m.numbers()
	for i := range minutes {
		m = minutes[i]
		l.packed = binary.AppendVarint(l.packed, m.Start.UnixMilli()-l.lastStart)
		for position, n := range numbers {
			if *n != 0 {
				l.packed = binary.AppendUvarint(l.packed, uint64(position+1))
				l.packed = binary.AppendUvarint(l.packed, *n)
			}
		}
		l.packed = append(l.packed, 0)
		if len(m.Standouts) > 0 || !m.Disruptions.IsEmpty() {
			if l.details == nil {
				l.details = map[int]minuteDetails{}
			}
			l.details[l.count] = minuteDetails{m.Standouts, m.Disruptions}
		}
		l.lastStart = m.Start.UnixMilli()
		l.count++
	}
}

// All yields the minutes.
func (l Minutes) All() iter.Seq[Minute] {
	return func(yield func(Minute) bool) {
		rest := l.packed
		next := func() uint64 {
			n, length := binary.Uvarint(rest)
			rest = rest[length:]
			return n
		}
		var m Minute
		numbers := m.numbers()
		var start int64
		for i := range l.count {
			step, length := binary.Varint(rest)
			rest = rest[length:]
			start += step
			m = Minute{Start: time.UnixMilli(start).UTC()}
			for position := next(); position != 0; position = next() {
				*numbers[position-1] = next()
			}
			m.Standouts = l.details[i].standouts
			m.Disruptions = l.details[i].disruptions
			if !yield(m) {
				return
			}
		}
	}
}

// MarshalJSON implements json.Marshaler.
func (l Minutes) MarshalJSON() ([]byte, error) {
	return json.Marshal(slices.AppendSeq(make([]Minute, 0, l.count), l.All()))
}

// UnmarshalJSON implements json.Unmarshaler.
func (l *Minutes) UnmarshalJSON(text []byte) error {
	var list []Minute
	err := json.Unmarshal(text, &list)
	*l = Minutes{}
	l.append(list)
	return err
}

// minuteSums adds up the replicas' counts of one application, by minute.
type minuteSums struct {
	recent  []Minute // sorted
	earlier Minutes  // has a minute twice if some of its counts came late
}

// The counts arrive in files of up to an hour, so a minute is usually complete once an hour of later
// ones is known.
const (
	minRecentMinutes = 64
	maxRecentMinutes = 96
)

func (s *minuteSums) add(start time.Time, c Counts) {
	s.recent = addToMinute(s.recent, start, c)
	if len(s.recent) == maxRecentMinutes {
		const complete = maxRecentMinutes - minRecentMinutes
		s.earlier.append(s.recent[:complete])
		s.recent = slices.Delete(s.recent, 0, complete)
	}
}

// list returns the sums, oldest first. s can be nil.
func (s *minuteSums) list() []Minute {
	if s == nil {
		return nil
	}
	list := make([]Minute, 0, s.earlier.count+len(s.recent))
	for m := range s.earlier.All() {
		list = addToMinute(list, m.Start, m.Counts)
	}
	for _, m := range s.recent {
		list = addToMinute(list, m.Start, m.Counts)
	}
	return list
}

// addToMinute adds counts to a sorted list.
func addToMinute(list []Minute, start time.Time, c Counts) []Minute {
	i := sort.Search(len(list), func(i int) bool { return !list[i].Start.Before(start) })
	if i == len(list) || !list[i].Start.Equal(start) {
		list = slices.Insert(list, i, Minute{Start: start})
	}
	list[i].add(c)
	return list
}
