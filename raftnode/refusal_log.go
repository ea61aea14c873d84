package raftnode

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/raftnode/internal/transport"
)

const (
	// refusalWindow is the period within which a repeated refusal is not logged again. A refused
	// replica retries every second.
	refusalWindow = time.Minute
	// maxRefusals limits the number of refusals remembered, because anyone who can connect can
	// cause one.
	maxRefusals = 256
	// maxReasons is the number of reasons listed in one log message.
	maxReasons = 5
)

// A refusalLog logs refused connections without repetition, regardless of which side refused.
type refusalLog struct {
	log *slog.Logger

	mu     sync.Mutex
	logged map[refusalKey]loggedRefusal
}

// A refusalKey identifies a refusal by peer and reason.
type refusalKey struct{ who, kind string }

type loggedRefusal struct {
	last time.Time
	line string // human-readable description
}

// logOnce logs a refused connection unless it was logged recently. id and name are empty if the TLS
// handshake failed.
func (rs *refusalLog) logOnce(id, name, address string, err error) {
	who := cmp.Or(id, address)
	line := err.Error() // dial errors already start with the address
	if !strings.HasPrefix(line, address) {
		line = address + ": " + line
	}
	if name != "" {
		line = name + ": " + line
	}
	if rs.recordRefusal(who, line, err, time.Now()) {
		rs.log.Warn("replica refused", "name", name, "id", id, "address", address, "error", err)
	}
}

// recordRefusal records a refusal and reports whether it is new.
func (rs *refusalLog) recordRefusal(who, line string, err error, now time.Time) bool {
	key := refusalKey{who, err.Error()}
	if kind := transport.Refusal(err); kind != nil {
		key.kind = kind.Error() // key by the sentinel error, because the two sides word the same refusal differently
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	maps.DeleteFunc(rs.logged, func(_ refusalKey, t loggedRefusal) bool { return now.Sub(t.last) >= refusalWindow })
	_, known := rs.logged[key]
	if !known && len(rs.logged) >= maxRefusals {
		return false
	}
	if rs.logged == nil {
		rs.logged = make(map[refusalKey]loggedRefusal)
	}
	rs.logged[key] = loggedRefusal{now, line}
	return !known
}

// recentByPeer returns descriptions of the refusals within refusalWindow, keyed by peer.
func (rs *refusalLog) recentByPeer(now time.Time) map[string]string {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	list := make(map[string]string)
	for k, t := range rs.logged {
		if now.Sub(t.last) < refusalWindow {
			list[k.who] = t.line
		}
	}
	return list
}

// describeConnectionErrors summarizes why this replica cannot communicate with its peers. It
// returns "" if no errors are known.
func (r *Replica) describeConnectionErrors(now time.Time) string {
	lines := r.refusals.recentByPeer(now)
	for _, c := range r.peers.snapshotAll() {
		if c.err != "" {
			lines[c.id] = r.peers.nameOf(c.id) + ": " + c.err
		}
	}
	list := slices.Sorted(maps.Values(lines))
	return strings.Join(list[:min(len(list), maxReasons)], "; ")
}
