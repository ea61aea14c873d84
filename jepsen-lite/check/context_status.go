package check

import (
	"sort"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// status is how an application of a worker stood, as the log says.
type status struct {
	takes   string // ENABLED, DISABLED, STOPPED, NEW (see serves), or "" if it is not deployed or the worker takes nothing
	standby bool   // load 0
}

// standing is a status and since when an application had it.
type standing struct {
	status
	place int    // in the log, of the entry that made it so
	by    string // what that entry says
}

// standings are those of one application of one worker, in the order of the log.
type standings []standing

// standingsOf is by application and worker.
func standingsOf(r *Run, m *moments) map[string]map[string]standings {
	all := map[string]map[string]standings{}
	now := map[string]map[string]status{} // by worker and application
	for _, c := range r.Changes {
		reg, err := history.ParseRegistration(c.Serves)
		if err != nil {
			continue // made by package history, so there is none
		}
		next := map[string]status{}
		if reg != nil {
			for _, text := range reg.Contexts {
				path, takes, _ := strings.Cut(text, " ")
				next[path] = status{takes, reg.Load == 0}
			}
		}
		set := func(path string, is status) {
			if all[path] == nil {
				all[path] = map[string]standings{}
			}
			all[path][c.Worker] = append(all[path][c.Worker], standing{is, m.place(c.Entry), c.By})
		}
		for path, is := range next {
			if now[c.Worker][path] != is {
				set(path, is)
			}
		}
		for path := range now[c.Worker] {
			if _, ok := next[path]; !ok {
				set(path, status{})
			}
		}
		now[c.Worker] = next
	}
	return all
}

// during returns the standing that an application certainly had from one moment to another, for a
// replica that a request came to at the first one. It returns nil if that is not certain.
func (all standings) during(m *moments, replica string, s span) *standing {
	// The last one that may have begun.
	i := sort.Search(len(all), func(i int) bool { return m.from[all[i].place].After(s.to) }) - 1
	if i < 0 || !m.routes(replica, all[i].place, s.from) {
		return nil
	}
	return &all[i]
}

// application is the one that a request is for: the longest path that any worker had.
func (f *facts) application(o *history.Operation) string {
	_, target, _ := strings.Cut(o.What, " ")
	path, _, _ := strings.Cut(target, "?")
	for path != "" {
		if _, ok := f.apps[path]; ok {
			return path
		}
		path = path[:strings.LastIndexByte(path, '/')]
	}
	return "/"
}
