package report

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// location is the position of a finding in the history and the log. It is parsed from the finding's
// text, where "at 15:04:05.678" refers to an operation and "entry 812" to a log entry.
type location struct {
	finding  string
	words    map[string]bool // the finding's words, which include the names of workers, replicas and clients
	paths    []string        // application paths in the finding
	named    []*history.Operation
	entries  []uint64
	from, to time.Time
}

var (
	timeOfDayPattern = regexp.MustCompile(`\b\d\d:\d\d:\d\d\.\d{3}\b`)
	entryPattern     = regexp.MustCompile(`\bentr(?:y|ies) \[?(\d+)(?: (?:to )?(\d+))?`)
)

func locateFindings(r *check.Run, findings []string) (list []*location) {
	at := map[int64][]*location{} // locations by the time that their finding mentions, in Unix milliseconds
	for _, f := range findings {
		p := &location{finding: f, words: map[string]bool{}}
		for _, w := range strings.FieldsFunc(f, func(c rune) bool { return strings.ContainsRune(" ,:;()[]\"'", c) }) {
			p.words[w] = true
			if path, _, _ := strings.Cut(w, "?"); len(path) > 1 && path[0] == '/' {
				p.paths = append(p.paths, path)
			}
		}
		for _, c := range timeOfDayPattern.FindAllString(f, -1) {
			t := parseTimeOfDay(c, r.About.Began)
			p.extend(t, t)
			at[t.UnixMilli()] = append(at[t.UnixMilli()], p)
		}
		for _, m := range entryPattern.FindAllStringSubmatch(f, -1) {
			for _, number := range m[1:] {
				if n, err := strconv.ParseUint(number, 10, 64); err == nil {
					p.entries = append(p.entries, n)
				}
			}
		}
		list = append(list, p)
	}
	for i := range r.Operations {
		o := &r.Operations[i]
		for _, p := range at[o.Began.UnixMilli()] {
			if p.words[o.Who] && strings.Contains(p.finding, o.What) {
				p.named = append(p.named, o)
				p.extend(o.Began, o.Ended)
			}
		}
	}
	for _, e := range r.Log {
		for _, p := range list {
			if slices.Contains(p.entries, e.Index) {
				p.extend(time.UnixMilli(e.Time).UTC(), time.UnixMilli(e.Time).UTC())
			}
		}
	}
	return list
}

// parseTimeOfDay converts a time of day to an absolute time within a run that lasted less than a
// day.
func parseTimeOfDay(clock string, began time.Time) time.Time {
	t, err := time.Parse("15:04:05.000", clock)
	if err != nil {
		return began
	}
	y, m, d := began.Date()
	t = time.Date(y, m, d, t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), began.Location())
	if t.Before(began.Add(-time.Minute)) {
		t = t.AddDate(0, 0, 1)
	}
	return t
}

// extend widens the location's period to include the given one.
func (p *location) extend(from, to time.Time) {
	if p.from.IsZero() || from.Before(p.from) {
		p.from = from
	}
	if to.After(p.to) {
		p.to = to
	}
}

// concerns reports whether an operation is relevant to the finding.
func (p *location) concerns(o *history.Operation) bool {
	switch o.Kind {
	case history.Fault:
		return true
	case history.Down, history.Cut, history.Identity:
		return p.words[o.Who] || p.words[o.Via]
	case history.Message:
		return p.mentions(o.Who, o.What)
	case history.Order:
		return slices.ContainsFunc(strings.Fields(o.What), func(w string) bool { return p.mentions(w, o.What) })
	case history.Recovery:
		return o.Outcome != history.OK
	}
	return false
}

// mentions reports whether a worker's command is about an application that the finding mentions. If
// the finding or the command has no application, it reports whether the finding mentions the
// worker. STATUS messages never match, because load factors change constantly.
func (p *location) mentions(worker, what string) bool {
	if strings.HasPrefix(what, "STATUS ") {
		return false
	}
	applications := strings.FieldsFunc(what, func(c rune) bool { return c == ' ' || c == ',' })
	applications = slices.DeleteFunc(applications, func(w string) bool { return w[0] != '/' })
	if len(p.paths) == 0 || len(applications) == 0 {
		return p.words[worker]
	}
	return slices.ContainsFunc(applications, func(a string) bool {
		return slices.ContainsFunc(p.paths, func(path string) bool { return path == a || strings.HasPrefix(path, a+"/") })
	})
}
