package observation

import (
	"bytes"
	"encoding/json"
	"iter"
	"time"
)

// A Minute holds one replica's counts for a minute, or for a part of it.
type Minute struct {
	Start   time.Time
	Traffic []Traffic
}

// Minutes yields the request counts of all replicas for the minutes that overlap a period. It reads one
// file at a time, and caches nothing.
func (r *Reader) Minutes(from, to time.Time) iter.Seq[Minute] {
	return func(yield func(Minute) bool) {
		var content []byte
		for _, f := range r.filesIn(from, to.Add(2*time.Minute)) {
			var err error
			content, err = f.readCurrent(content)
			r.noteFailure(f, err)
			for m := range minutesIn(content) {
				if m.Start.Add(time.Minute).After(from) && !m.Start.After(to) && !yield(m) {
					return
				}
			}
		}
	}
}

// minutesIn yields the counts in the readable records of a file.
func minutesIn(content []byte) iter.Seq[Minute] {
	return func(yield func(Minute) bool) {
		var last time.Time
		for line := range bytes.Lines(content) {
			r, ok := parseOutline(line)
			if !ok || !r.canFollow(last) {
				continue
			}
			last = r.time()
			if m, ok := minuteOf(line); ok && !yield(m) {
				return
			}
		}
	}
}

// minuteOf returns the counts in an intact line, and reports whether it has any.
func minuteOf(line []byte) (Minute, bool) {
	at := bytes.Index(line, trafficField)
	if at < 0 {
		return Minute{}, false
	}
	traffic, rest, ok := parseTraffic(line[at+len(trafficField)-len("["):])
	var r record
	err := json.Unmarshal(append([]byte(`{"t":0`), rest...), &r) // the fields after the counts
	return Minute{time.UnixMilli(r.Minute).UTC(), traffic}, ok && err == nil
}
