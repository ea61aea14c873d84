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

// place is where a finding lies. Findings say it as people read it: "at 15:04:05.678" for an
// operation, and "entry 812" for one of the log.
type place struct {
	finding  string
	words    map[string]bool // of the finding: names of workers, replicas and users are among them
	paths    []string        // applications that it names
	named    []*history.Operation
	entries  []uint64
	from, to time.Time
}

var (
	clock = regexp.MustCompile(`\b\d\d:\d\d:\d\d\.\d{3}\b`)
	entry = regexp.MustCompile(`\bentr(?:y|ies) \[?(\d+)(?: (?:to )?(\d+))?`)
)

func places(r *check.Run, findings []string) (list []*place) {
	at := map[int64][]*place{} // by Unix ms
	for _, f := range findings {
		p := &place{finding: f, words: map[string]bool{}}
		for _, w := range strings.FieldsFunc(f, func(c rune) bool { return strings.ContainsRune(" ,:;()[]\"'", c) }) {
			p.words[w] = true
			if path, _, _ := strings.Cut(w, "?"); len(path) > 1 && path[0] == '/' {
				p.paths = append(p.paths, path)
			}
		}
		for _, c := range clock.FindAllString(f, -1) {
			t := momentOf(c, r.About.Began)
			p.reach(t, t)
			at[t.UnixMilli()] = append(at[t.UnixMilli()], p)
		}
		for _, m := range entry.FindAllStringSubmatch(f, -1) {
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
				p.reach(o.Began, o.Ended)
			}
		}
	}
	for _, e := range r.Log {
		for _, p := range list {
			if slices.Contains(p.entries, e.Index) {
				p.reach(time.UnixMilli(e.Time).UTC(), time.UnixMilli(e.Time).UTC())
			}
		}
	}
	return list
}

// momentOf is the time at which a clock showed that, in a run of less than a day.
func momentOf(clock string, began time.Time) time.Time {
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

// reach makes the place long enough for another moment.
func (p *place) reach(from, to time.Time) {
	if p.from.IsZero() || from.Before(p.from) {
		p.from = from
	}
	if to.After(p.to) {
		p.to = to
	}
}

// concerns says whether an operation has to do with those whom the finding names.
func (p *place) concerns(o *history.Operation) bool {
	switch o.Kind {
	case history.Fault:
		return true
	case history.Down, history.Cut, history.Identity:
		return p.words[o.Who] || p.words[o.Via]
	case history.Message:
		return p.about(o.Who, o.What)
	case history.Order:
		return slices.ContainsFunc(strings.Fields(o.What), func(w string) bool { return p.about(w, o.What) })
	case history.Recovery:
		return o.Outcome != history.OK
	}
	return false
}

// about says whether what is said of a worker concerns an application that the finding names, or, if
// it names none, that worker. The load of a worker changes all the time, and does not count.
func (p *place) about(worker, what string) bool {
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
