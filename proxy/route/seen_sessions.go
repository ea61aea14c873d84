package route

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/sessioncount"
)

// sessionTracker records the sessions of a context that has a session_timeout.
type sessionTracker struct {
	sessioncount.Tracker
	untracked time.Duration // when the last request before the start of tracking ended
}

// TracksSessions reports whether the application has a session_timeout. If it has, pass each
// response to Decision.RecordSession.
func (c *Context) TracksSessions() bool { return c.Application().SessionTimeout > 0 }

// SessionSetBy returns the session ID, without its route, that a Set-Cookie value sets. It returns
// "" for other cookies.
func (p *Policy) SessionSetBy(setCookie string) string {
	name, value := parseSetCookie(setCookie)
	if name != p.Cookie {
		return ""
	}
	id, _, _ := strings.Cut(value, ".")
	return id
}

func parseSetCookie(text string) (name, value string) {
	pair, _, _ := strings.Cut(text, ";")
	name, value, _ = strings.Cut(pair, "=")
	return strings.TrimSpace(name), bytesconv.TrimQuotes(strings.TrimSpace(value))
}

// RecordSession records the session of a request to which the worker has responded. created is the
// session that the response sets, if any. The clock is that of Context.Ended.
func (d *Decision) RecordSession(f *Request, created string, at time.Duration) {
	c := d.Context
	t := c.sessions.Load()
	if t == nil {
		t = &sessionTracker{untracked: time.Duration(c.ended.Load())}
		if !c.sessions.CompareAndSwap(nil, t) {
			t = cmp.Or(c.sessions.Load(), t)
		}
	}
	id := cmp.Or(created, d.Session)
	if s := (session{affinitySeen: maxAffinityEntries}); id == "" && d.Policy.OwnCookie != "" && s.next(f, d.Policy) {
		id = s.base // the request was routed by the affinity cookie
	}
	if id != "" && id != d.Node.Route { // a cookie with only the route identifies no session
		t.Add(id, at)
	}
}

// eachContext calls visit for the contexts of a worker at a path. An empty route selects all
// workers, and an empty path all contexts.
func (t *Table) eachContext(r fsm.JVMRoute, id appid.ID, visit func(*Context)) {
	if t.useAlias == aliasNever && t.state.SiteAt(id.Host, id.Path) == nil {
		id.Host = ""
	}
	if r == "" && id.Host != "" && id.Path != "" {
		for _, c := range t.receiversOf(id) {
			visit(c)
		}
		return
	}
	each := func(_ string, w *worker) {
		for i := range w.entries {
			if x := &w.entries[i]; id.Path == "" || id.Selects(x.aliases.raw, x.id.path) {
				visit(x.context)
			}
		}
	}
	if r == "" {
		t.nodes.each(each)
		for _, c := range t.outerContextsAt(id.Path) {
			visit(c)
		}
	} else if w, ok := t.nodes.get(string(r)); ok {
		each("", w)
	}
}

// SessionTimeoutOf returns the longest session_timeout of a worker's contexts that a selector matches, and
// the paths of those that have none. An empty route selects all workers, and an empty path all contexts.
func (t *Table) SessionTimeoutOf(r fsm.JVMRoute, id appid.ID) (longest time.Duration, unset []string) {
	t.eachContext(r, id, func(c *Context) {
		if ms := c.Application().SessionTimeout; ms > 0 {
			longest = max(longest, time.Duration(ms)*time.Millisecond)
		} else {
			unset = append(unset, string(c.Path))
		}
	})
	slices.Sort(unset)
	return longest, slices.Compact(unset)
}

// SeenSessionsOf returns the sessions that this replica has seen within their session_timeout. It
// selects contexts like SessionTimeoutOf, and running is the replica's uptime. complete is false if
// the replica has tracked a context for less than its timeout.
func (t *Table) SeenSessionsOf(r fsm.JVMRoute, id appid.ID, running time.Duration) (seen sessioncount.Sample, complete bool) {
	if !t.hasApplications {
		return seen, true
	}
	complete = true
	t.eachContext(r, id, func(c *Context) {
		timeout := time.Duration(c.Application().SessionTimeout) * time.Millisecond
		if timeout == 0 {
			return
		}
		untracked := time.Duration(c.ended.Load())
		if tracker := c.sessions.Load(); tracker != nil {
			untracked = tracker.untracked
			recent := tracker.Since(running - timeout)
			seen = seen.Union(recent).Limit(maxSampleSize)
		}
		complete = complete && running-untracked >= timeout
	})
	return seen, complete
}

// maxSampleSize limits the hashes in the result of SeenSessions.
const maxSampleSize = 1024
