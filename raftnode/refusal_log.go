package raftnode

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/raftnode/internal/transport"
)

const (
	// sameRefusal is how long a repeated refusal counts as the same one: a replica that is
	// refused asks again every second.
	sameRefusal = time.Minute
	// maxRefusals are kept, because anybody who can open a connection can be refused.
	maxRefusals = 256
	// maxReasons stand in one line of the log.
	maxReasons = 5
)

// refusals remembers which refused connections were logged, whichever of the two sides
// refused.
type refusals struct {
	log *slog.Logger

	mu   sync.Mutex
	told map[refusal]told
}

// refusal is who was refused and what for.
type refusal struct{ who, kind string }

type told struct {
	last time.Time
	line string // for people
}

// tell logs, once, that this replica and another one cannot belong together. id and name are
// "" if TLS refused already.
func (rs *refusals) tell(id, name, address string, err error) {
	who := id
	if who == "" {
		who = address
	}
	line := err.Error() // one of a dial begins with the address
	if !strings.HasPrefix(line, address) {
		line = address + ": " + line
	}
	if name != "" {
		line = name + ": " + line
	}
	if rs.note(who, line, err, time.Now()) {
		rs.log.Warn("replica refused", "name", name, "id", id, "address", address, "error", err)
	}
}

// note reports whether a refusal is a new one.
func (rs *refusals) note(who, line string, err error, now time.Time) bool {
	key := refusal{who, err.Error()}
	if kind := transport.Refusal(err); kind != nil {
		key.kind = kind.Error() // the two sides word it differently
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for k, t := range rs.told {
		if now.Sub(t.last) >= sameRefusal {
			delete(rs.told, k)
		}
	}
	_, known := rs.told[key]
	if !known && len(rs.told) >= maxRefusals {
		return false
	}
	if rs.told == nil {
		rs.told = make(map[refusal]told)
	}
	rs.told[key] = told{now, line}
	return !known
}

// lines returns the refusals of the last minute, by who was refused.
func (rs *refusals) lines(now time.Time) map[string]string {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	list := make(map[string]string)
	for k, t := range rs.told {
		if now.Sub(t.last) < sameRefusal {
			list[k.who] = t.line
		}
	}
	return list
}

// whyApart says why this replica cannot talk to others, as far as it knows; "" if it knows of
// no reason.
func (r *Replica) whyApart(now time.Time) string {
	lines := r.refusals.lines(now)
	for _, c := range r.roster.all() {
		if c.err != "" {
			lines[c.id] = r.roster.nameOf(c.id) + ": " + c.err
		}
	}
	var list []string
	for _, line := range lines {
		list = append(list, line)
	}
	slices.Sort(list)
	return strings.Join(list[:min(len(list), maxReasons)], "; ")
}
