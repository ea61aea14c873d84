package proxy

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"hash/maphash"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// This file counts moved sessions and refused requests for the history. Other requests never reach it.

const (
	maxDisruptions = 32 // workers, and causes of refusals, for each application

	// The limits of one generation of a sessionSet.
	maxRecentSessions = 25_000
	maxGenerationAge  = 10 * time.Minute
)

// TakeDisruptions returns and resets an application's moved sessions and refusals. The zero ID
// stands for the requests that reached no application.
func (p *Proxy) TakeDisruptions(id appid.ID) (taken counters.Disruptions) {
	p.movedSessions.expire(time.Now())
	c := &p.stats.unmatched
	if id.Path != "" {
		c = p.stats.contexts.snapshot()[id]
	}
	if c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		taken, c.disruptions = c.disruptions, counters.Disruptions{}
	}
	return taken
}

// countDisruption counts a request that has failed over or has been refused. It reads only the parts
// of the record that exchange.report does not clear.
func (x *exchange) countDisruption(r *record) {
	if r.probe {
		return
	}
	c, now := &x.p.stats.unmatched, x.timing.ended
	if r.application.Path != "" {
		c = r.lastCounted.find(x.p.stats, r.application)
	}
	if x.result.failedOver {
		// The summary omits an unknown route, which may be part of the session's secret.
		move := counters.Move{Worker: r.summary.SessionRoute, Requests: 1}
		if x.p.movedSessions.add(x.hashSession(r.application), now) {
			move.Sessions, move.First = 1, now.UnixMilli()
		}
		c.countMove(move)
	}
	if r.summary.Kind == outcome.Refused {
		cause := counters.RefusalCause{Status: r.summary.Status, Setting: restrictions[x.result.refusedBy].setting}
		if x.result.refusedBy.namesRule() {
			cause.Rule = r.refusingRule
			cause.RuleID = x.p.ruleIDs.find(x.p.table.Load().State().Settings().Rules, cause.Rule)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.disruptions.AddRefusal(counters.Refusal{RefusalCause: cause, Requests: 1, First: now.UnixMilli()}, maxDisruptions)
	}
}

// countMove counts m, whose worker can alias the request buffer.
func (c *contextStats) countMove(m counters.Move) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := len(c.disruptions.Moves)
	c.disruptions.AddMove(m, maxDisruptions)
	if moves := c.disruptions.Moves; len(moves) > next {
		moves[next].Worker = strings.Clone(moves[next].Worker)
	}
}

var sessionSeed = maphash.MakeSeed()

// hashSession identifies the request's session and the worker that it has left.
func (x *exchange) hashSession(id appid.ID) uint64 {
	var h maphash.Hash
	h.SetSeed(sessionSeed)
	session := x.attempt.decision.Session
	for _, part := range [...]string{id.Host, string(id.Path), x.result.sessionRoute, session} {
		h.WriteString(part)
		h.WriteByte(0)
	}
	if session == "" { // an affinity cookie has only the route
		h.WriteString(x.origin.Address)
		for _, cookies := range x.facts.Cookies {
			h.WriteString(cookies)
		}
	}
	return h.Sum64()
}

// A sessionSet remembers the hashes of recently moved sessions, because a client keeps sending the
// old route unless the new worker replaces its cookie. It forgets a session that has been absent
// for a whole generation.
type sessionSet struct {
	mu                sync.Mutex
	current, previous map[uint64]bool
	since             time.Time // the start of the current generation
}

// add reports whether a session is new to the set.
func (s *sessionSet) add(hash uint64, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rotateIfDue(now)
	isNew := !s.current[hash] && !s.previous[hash]
	s.current[hash] = true
	return isNew
}

// expire frees old generations even if no session moves.
func (s *sessionSet) expire(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rotateIfDue(now)
}

func (s *sessionSet) rotateIfDue(now time.Time) {
	if len(s.current) >= maxRecentSessions || now.Sub(s.since) >= maxGenerationAge {
		s.previous = s.current
		s.current = map[uint64]bool{}
		s.since = now
	}
}

// A ruleIDCache holds the values of counters.RefusalCause.RuleID for the last list of rules.
type ruleIDCache struct{ last atomic.Pointer[ruleIDs] }

type ruleIDs struct {
	first  *fsm.Rule // identifies the list, which is immutable
	byName map[string]string
}

func (c *ruleIDCache) find(rules []fsm.Rule, name string) string {
	if len(rules) == 0 {
		return ""
	}
	ids := c.last.Load()
	if ids == nil || ids.first != &rules[0] {
		ids = &ruleIDs{&rules[0], make(map[string]string, len(rules))}
		for i := range rules {
			ids.byName[fmt.Sprintf("shared.rules[%d]", i)] = ruleID(&rules[i])
		}
		c.last.Store(ids)
	}
	return ids.byName[name]
}

// ruleID returns a checksum of a rule's matchers and limits. It leaves out the values of conditions
// and headers, because a checksum would help to guess a secret in them.
func ruleID(r *fsm.Rule) string {
	text, _ := json.Marshal([]any{r.Hosts, r.Path, r.PathPrefix, r.PathRegex, r.Scheme, r.Ports, r.Methods, r.Clients, len(r.When),
		r.AllowClients, r.BodyBytes, r.RateLimit}) // only strings and numbers
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(text))
}
