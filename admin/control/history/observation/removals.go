package observation

import "github.com/quorate/quorate/admin/api"

// removals holds consecutive Gone events by the worker or replica that they name. Thousands of workers can
// expire at once, and a pass over the conditions for each of them would take quadratic time.
type removals struct {
	workers, replicas map[string]*api.Event
}

// removalsEndingAt returns the run of Gone events whose last one is events[i]. It reports false for any
// other event.
func removalsEndingAt(events []api.Event, i int) (removals, bool) {
	if events[i].Op != Gone || (i+1 < len(events) && events[i+1].Op == Gone) {
		return removals{}, false
	}
	r := removals{workers: map[string]*api.Event{}, replicas: map[string]*api.Event{}}
	for ; i >= 0 && events[i].Op == Gone; i-- {
		e := &events[i]
		if e.Route != "" {
			r.workers[e.Route] = e
		} else {
			r.replicas[e.Peer] = e
		}
	}
	return r, true
}

// endOf returns the first event that ends the condition k, or nil.
func (r removals) endOf(k Key) *api.Event {
	if k.kind == Back && k.route == "" {
		return r.replicas[k.peer]
	}
	return r.workers[k.route]
}
