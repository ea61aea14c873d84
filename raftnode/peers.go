package raftnode

import (
	"slices"
	"strings"
	"sync"
	"time"
)

// unreachableAfter is how long a replica may not answer, three rounds of reports, before it
// counts as unreachable. One that has never answered is unreachable after its first failure.
const unreachableAfter = 3 * time.Second

// contact is what this replica knows of another one.
type contact struct {
	id      string
	name    string
	address string // of its cluster port

	answered time.Time // last answer; zero: none since the start
	tried    time.Time // first try that failed after it; zero: none did
	err      string    // of the last try, "" when it went well
	report   Report    // the last one
	reported time.Time // when that came
	made     time.Time // a moment before it was made
	down     bool      // logged as unreachable

	skew      time.Duration // its clock is ahead by at least this, behind if negative
	behind    time.Time     // since when its applied index trails what the cluster had a round before
	compared  uint64        // index of the last hash compared
	differs   time.Time     // since when its hash differs; zero: it agrees
	differsAt uint64        // first index at which it did

	putBack  time.Time // when it came back with less than it had; zero: it never did
	had, has uint64    // its applied index before and after
}

func (c *contact) reachable(now time.Time) bool {
	if c.err == "" {
		return !c.answered.IsZero()
	}
	if c.report.Stopping {
		return false // it said that it would stop
	}
	return !c.answered.IsZero() && now.Sub(c.answered) < unreachableAfter
}

// silentSince is when an unreachable replica last answered, or first did not.
func (c *contact) silentSince() time.Time {
	if c.answered.IsZero() {
		return c.tried
	}
	return c.answered
}

// roster is what this replica knows of the others: what they told, what gossip shows, and
// what replica.json has kept from before the last start.
type roster struct {
	name  string // this replica's own
	home  *home
	hints func() []Hint // gossip

	mu    sync.Mutex
	known map[string]*contact // by id: members, and those that gossip shows
}

// silent says whether a replica did not answer the last question.
func (rs *roster) silent(id string) bool {
	c, _ := rs.copy(id)
	return c.err != ""
}

// nameOf returns the name of a replica, or the beginning of its id while the name is unknown.
func (rs *roster) nameOf(id string) string {
	is := rs.home.get()
	if id == is.ID {
		return rs.name
	}
	if c, ok := rs.copy(id); ok && c.name != "" {
		return c.name
	}
	for _, k := range is.Known {
		if k.ID == id && k.Name != "" {
			return k.Name
		}
	}
	for _, h := range rs.hints() {
		if h.ID == id && h.Name != "" {
			return h.Name
		}
	}
	return id[:min(8, len(id))]
}

// addressOf returns the address of another replica's cluster port: what gossip shows, else
// what the replica last told. It returns "" while the address is unknown.
func (rs *roster) addressOf(id string) string {
	for _, h := range rs.hints() {
		if h.ID == id && h.Address != "" {
			return h.Address
		}
	}
	if c, ok := rs.copy(id); ok && c.address != "" {
		return c.address
	}
	for _, k := range rs.home.get().Known {
		if k.ID == id {
			return k.Address
		}
	}
	return ""
}

// lookup is addressOf for the cluster port.
func (rs *roster) lookup(id string) (address string, ok bool) {
	address = rs.addressOf(id)
	return address, address != ""
}

func (rs *roster) get(id string) *contact {
	c := rs.known[id]
	if c == nil {
		c = &contact{id: id}
		if rs.known == nil {
			rs.known = make(map[string]*contact)
		}
		rs.known[id] = c
	}
	return c
}

// heard keeps a report that a replica itself sent, asked or not. It was not made before made. It does
// not say that this replica can reach the other one: answered and failed do.
func (rs *roster) heard(rep Report, made, now time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	c := rs.get(rep.ID)
	if made.Before(c.made) && rep.StartedAt.Equal(c.report.StartedAt) {
		switch {
		case rep.Clock < c.report.Clock:
			return // a newer one has overtaken it
		case rep.Clock > c.report.Clock:
			made = c.made
		}
	}
	c.compareStarts(rep, now)
	c.report, c.reported, c.made = rep, now, made
	if rep.Name != "" {
		c.name = rep.Name
	}
	if rep.Addresses.Cluster != "" {
		c.address = rep.Addresses.Cluster
	}
}

// compareStarts notes if a replica has been started with an older copy of its data. What it had applied was in its
// log, so it cannot have less after a start.
func (c *contact) compareStarts(rep Report, now time.Time) {
	was := c.report
	if was.ClusterID != "" && was.ClusterID == rep.ClusterID && !was.Boot && rep.StartedAt.After(was.StartedAt) && rep.AppliedIndex < was.AppliedIndex {
		c.putBack, c.had, c.has = now, was.AppliedIndex, rep.AppliedIndex
	}
}

// answered notes that this replica reached another one.
func (rs *roster) answered(id string, now time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	c := rs.get(id)
	c.answered, c.tried, c.err = now, time.Time{}, ""
}

// failed notes that this replica did not reach another one, and why.
func (rs *roster) failed(id, why string, now time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	c := rs.get(id)
	if c.tried.IsZero() {
		c.tried = now
	}
	c.err = why
}

// copy returns what is known of id, and whether anything is.
func (rs *roster) copy(id string) (contact, bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	c := rs.known[id]
	if c == nil {
		return contact{id: id}, false
	}
	return *c, true
}

// all returns what is known of every replica, by name, then id.
func (rs *roster) all() []contact {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	list := make([]contact, 0, len(rs.known))
	for _, c := range rs.known {
		list = append(list, *c)
	}
	slices.SortFunc(list, func(a, b contact) int {
		if c := strings.Compare(a.name, b.name); c != 0 {
			return c
		}
		return strings.Compare(a.id, b.id)
	})
	return list
}

// keep forgets every replica for which want returns false.
func (rs *roster) keep(want func(id string) bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for id := range rs.known {
		if !want(id) {
			delete(rs.known, id)
		}
	}
}

// update lets f change what is known of id.
func (rs *roster) update(id string, f func(*contact)) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	f(rs.get(id))
}
