package history

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

// Moment is a point in the history, given as a log index or a time.
type Moment struct {
	Index uint64
	Time  time.Time // zero if the Moment is given as a log index
}

// MomentHelp describes the syntax of a Moment for help texts.
const MomentHelp = "an index (812) or a time: now, 10m, 14:05 (UTC), 2026-11-24T14:05+01:00"

// ParseMoment parses an index (812), "now", an age (10m), a time of day (14:05, 14:05:30), a date
// (2026-11-24), a date and time (2026-11-24 14:05), or RFC 3339. A time without a zone is in UTC. A
// time of day later than now refers to yesterday.
func ParseMoment(text string, now time.Time) (Moment, error) {
	if index, err := strconv.ParseUint(text, 10, 64); err == nil {
		return Moment{Index: index}, nil
	}
	if strings.EqualFold(text, "now") {
		return Moment{Time: now}, nil
	}
	if ago, ok := parseAgo(text); ok {
		return Moment{Time: now.Add(-ago)}, nil
	}
	for _, day := range []string{"", "2006-01-02 ", "2006-01-02T"} {
		for _, layout := range []string{"15:04", "15:04:05", "15:04Z07:00", "15:04:05Z07:00"} {
			t, err := time.Parse(day+layout, text)
			if err != nil {
				continue
			}
			if day == "" {
				today := now.In(t.Location())
				t = time.Date(today.Year(), today.Month(), today.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), t.Location())
				if t.After(now) {
					t = t.AddDate(0, 0, -1)
				}
			}
			return Moment{Time: t}, nil
		}
	}
	if t, err := time.Parse(time.DateOnly, text); err == nil {
		return Moment{Time: t}, nil
	}
	return Moment{}, fmt.Errorf("%q: must be %s", text, MomentHelp)
}

// InZone appends the UTC offset of a zone to a time that was written without one: 19:49 becomes 19:49+01:00. It
// returns false for an index, a duration and a time with an offset, and if the zone's offset is zero at that time.
func InZone(text string, now time.Time, zone *time.Location) (string, bool) {
	if _, err := time.Parse(time.DateOnly, text); err == nil {
		text += "T00:00"
	}
	if _, err := ParseMoment(text+"Z", now); err != nil {
		return "", false
	}
	m, _ := ParseMoment(text, now)
	_, offset := m.Time.In(zone).Zone()
	local := m.Time.Add(-time.Duration(offset) * time.Second).In(zone) // the first offset can be wrong near a daylight saving time change
	return text + local.Format("-07:00"), offset != 0
}

// parseAgo parses an age such as 10m, 1h30m or 7d. A leading minus sign is ignored.
func parseAgo(text string) (time.Duration, bool) {
	text = strings.TrimPrefix(text, "-")
	startsWithNumber := strings.IndexAny(text, ".0123456789") == 0
	if !startsWithNumber {
		return 0, false
	}
	if days, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		return time.Duration(days) * 24 * time.Hour, true
	}
	d, err := time.ParseDuration(text)
	return d, err == nil && d >= 0
}

// String formats m in an absolute form that ParseMoment accepts.
func (m Moment) String() string {
	if m.Time.IsZero() {
		return strconv.FormatUint(m.Index, 10)
	}
	return m.Time.UTC().Format(time.RFC3339Nano)
}

// lastInstant returns the last instant that m covers. A time in whole seconds covers that entire
// second, because entries are displayed with one-second precision.
func (m Moment) lastInstant() time.Time {
	if m.Time.Nanosecond() == 0 {
		return m.Time.Add(time.Second - time.Millisecond)
	}
	return m.Time
}

// Instant returns the time that m refers to. For an index, that is the time of the state s.
func (m Moment) Instant(s *fsm.State) time.Time {
	if m.Time.IsZero() {
		return time.UnixMilli(s.Time())
	}
	return m.lastInstant()
}

// Before reports whether m ends before the other Moment begins. It returns false if one is an index
// and the other a time, because they cannot be compared.
func (m Moment) Before(other Moment) bool {
	if m.Time.IsZero() || other.Time.IsZero() {
		return m.Time.IsZero() && other.Time.IsZero() && m.Index < other.Index
	}
	return m.lastInstant().Before(other.Time)
}

// LastIn returns the index of the last entry at or before m.
func (m Moment) LastIn(r *archive.Reader) (uint64, error) {
	if !m.Time.IsZero() {
		return r.IndexAt(m.lastInstant())
	}
	if last := LastIndex(r); m.Index > last {
		return 0, fmt.Errorf("index %d: the history ends at %d", m.Index, last)
	}
	return m.Index, nil
}

// FirstIn returns the index of the first entry at or after m, or 0 if no entry is earlier than m.
func (m Moment) FirstIn(r *archive.Reader) (uint64, error) {
	if m.Time.IsZero() {
		return m.Index, nil
	}
	for _, c := range r.Info() {
		if !c.From.Before(m.Time) {
			return 0, nil
		}
	}
	before, err := r.IndexAt(m.Time.Add(-time.Millisecond))
	return before + 1, err
}

// StartIn returns the first instant that m covers. For an index, that is the time of its entry, or zero if the
// history starts later.
func (m Moment) StartIn(r *archive.Reader) time.Time {
	if !m.Time.IsZero() || m.Index < FirstIndex(r) {
		return m.Time
	}
	if rec, ok := firstRecord(r, m.Index); ok {
		return time.UnixMilli(rec.Entry.Time)
	}
	return r.Info()[0].To
}

// EndIn is like StartIn, but returns the last instant, and never zero.
func (m Moment) EndIn(r *archive.Reader) time.Time {
	if !m.Time.IsZero() {
		return m.lastInstant()
	}
	return cmp.Or(m.StartIn(r), time.UnixMilli(1))
}

// firstRecord returns the first readable entry at or after an index.
func firstRecord(r *archive.Reader, index uint64) (archive.Record, bool) {
	for rec, err := range r.Records(index, 0) {
		if err == nil {
			return rec, true
		}
	}
	return archive.Record{}, false
}

// Doubts returns warnings about unreliable timestamps in the history that affect m. An index never
// has warnings.
func (m Moment) Doubts(r *archive.Reader) (list []string, err error) {
	if m.Time.IsZero() {
		return nil, nil
	}
	wrong, err := r.Misdated()
	for _, w := range wrong {
		isBetweenNeighbors := !m.Time.Before(w.After) && m.Time.Before(w.Before)
		overlapsWrongDates := !m.lastInstant().Before(w.First) && !m.Time.After(w.Last)
		if isBetweenNeighbors || overlapsWrongDates {
			list = append(list, w.String())
		}
	}
	return list, err
}
