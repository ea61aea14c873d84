package check

import (
	"sort"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// status is the state of one application on one worker according to the log.
type status struct {
	// takes is the status that decides which requests the application accepts: ENABLED, DISABLED,
	// STOPPED or NEW (see routingView). It is empty if the application is not deployed or the
	// worker accepts no requests.
	takes    string
	standby  bool // the load factor is 0
	balancer string
}

// mayServe reports whether the worker is in a balancer that may serve the request o.
func (s status) mayServe(o *history.Operation) bool {
	return o.Balancer == "" || o.Balancer == s.balancer
}

// statusChange is a status and the log entry that set it.
type statusChange struct {
	status
	position int    // position of the entry in the log
	by       string // the entry's commands, as text
}

// statusHistory lists the status changes of one application on one worker in log order.
type statusHistory []statusChange

// newStatusHistories returns the status histories by application, then by worker.
func newStatusHistories(r *Run, m *commitTimes) map[string]map[string]statusHistory {
	all := map[string]map[string]statusHistory{}
	now := map[string]map[string]status{} // current status, by worker and then by application
	for _, c := range r.Changes {
		reg, err := history.ParseRegistration(c.Serves)
		if err != nil {
			continue // cannot happen: package history formatted the text
		}
		next := map[string]status{}
		if reg != nil {
			for _, text := range reg.Contexts {
				path, takes, _ := strings.Cut(text, " ")
				next[path] = status{takes, reg.Load == 0, c.Balancer}
			}
		}
		set := func(path string, is status) {
			if all[path] == nil {
				all[path] = map[string]statusHistory{}
			}
			all[path][c.Worker] = append(all[path][c.Worker], statusChange{is, m.position(c.Entry), c.By})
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

// during returns the status that the application certainly had throughout the span s, as seen by a
// replica that received a request at the start of the span. It returns nil if the status is
// uncertain.
func (all statusHistory) during(m *commitTimes, replica string, s span) *statusChange {
	// Find the last change that may have been committed by the end of s.
	i := sort.Search(len(all), func(i int) bool { return m.from[all[i].position].After(s.to) }) - 1
	if i < 0 || !m.hasApplied(replica, all[i].position, s.from) {
		return nil
	}
	return &all[i]
}

// applicationOf returns the application that a request addresses: the longest matching context path
// that any worker registered.
func (f *analysis) applicationOf(o *history.Operation) string {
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
