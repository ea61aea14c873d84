package route

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/internal/bytesconv"
)

// A browser keeps an affinity cookie long after its session has ended. If the application has a
// session_timeout, a second cookie therefore records when the browser last used the worker:
// QUORATE_USED_1a2b3c=1767225600000. After that timeout, a worker that accepts no new sessions loses
// the browser. A cookie that outlasts the browser would otherwise keep a drain from ever ending, so it has
// the default timeout, which a drain assumes too.
//
// The time is not part of the affinity cookie, because a renewal could then overwrite the entry that a
// concurrent response has set. A client without the second cookie keeps its worker, so deleting that
// cookie is safe whenever its time cannot be kept up to date.

const (
	lastUsePrefix  = "QUORATE_USED_"
	maxLastUseName = len(lastUsePrefix) + 8
)

// renewalInterval returns the age at which a response renews the time of last use.
func renewalInterval(timeout time.Duration) time.Duration { return min(timeout/10, time.Minute) }

// expiryAge returns the age after which a session has certainly ended. The margin covers the renewal
// interval and the difference between the replicas' clocks.
func expiryAge(timeout time.Duration) time.Duration { return timeout + min(timeout, 2*time.Minute) }

// appendLastUseName appends the name of the cookie with the time for one entry of an affinity cookie.
func appendLastUseName(to []byte, affinityCookie, route string) []byte {
	hash := mix(xxhash.Sum64String(affinityCookie), xxhash.Sum64String(route))
	return strconv.AppendUint(append(to, lastUsePrefix...), hash>>24, 36)
}

// lastUse returns the latest valid time that the request has for one entry of an affinity cookie.
func (f *Request) lastUse(affinityCookie, route string) (at time.Time, found bool) {
	const maxDigits = 15
	var memory [maxLastUseName]byte
	name := bytesconv.UnsafeString(appendLastUseName(memory[:0], affinityCookie, route))
	var latest int64
	for _, line := range f.Cookies {
		for _, start, end := findCookie(line, name, 0); end > start; _, start, end = findCookie(line, name, end) {
			value := line[start:end]
			if len(value) <= maxDigits && strings.Trim(value, "0123456789") == "" {
				ms, _ := strconv.ParseInt(value, 10, 64) // cannot fail, which would allocate
				latest = max(latest, ms)
			}
		}
	}
	return time.UnixMilli(latest), latest > 0
}

// affinityTimeout returns how long the sessions behind one entry of an affinity cookie can be idle, or
// 0 if that is unknown. c is the request's context. The entry also selects the worker for its other
// applications with this cookie, so their timeouts count too.
func (t *Table) affinityTimeout(affinityCookie, route string, c *Context, scope cookieScope) time.Duration {
	var assumed int64
	if scope&scopeLasting != 0 {
		assumed = defaultSessionTimeout.Milliseconds()
	}
	longest := cmp.Or(c.Application().SessionTimeout, assumed)
	if longest == 0 {
		return 0
	}
	w, ok := t.nodes.get(route)
	for i := 0; ok && i < len(w.entries); i++ {
		a := w.entries[i].context.Application()
		if cmp.Or(a.SessionCookie, w.balancer.Policy().OwnCookie) != affinityCookie {
			continue
		}
		timeout := cmp.Or(a.SessionTimeout, assumed)
		if timeout == 0 {
			return 0
		}
		longest = max(longest, timeout)
	}
	return time.Duration(longest) * time.Millisecond
}

// isExpiredSession reports whether the current session ID leads to a worker that accepts no new
// sessions, and that the client has not used within the session timeout.
func (e *selection) isExpiredSession(f *Request) bool {
	if !e.known || e.policy.OwnCookie == "" || e.ownAcceptsNewSessions() {
		return false
	}
	used, found := f.lastUse(e.policy.OwnCookie, e.route)
	if !found {
		return false
	}
	for i := range e.hostGroups {
		if p := &e.hostGroups[i]; e.filter.admits(p) {
			timeout := e.table.affinityTimeout(e.policy.OwnCookie, e.route, p.anyContext(), f.affinityScope(e.policy))
			return timeout > 0 && time.Since(used) > expiryAge(timeout)
		}
	}
	return false
}

// ownAcceptsNewSessions reports whether the application is enabled on the session's worker, and no
// rollout sends all new sessions elsewhere.
func (e *selection) ownAcceptsNewSessions() bool {
	c := e.nodeContext
	if c == nil || c.status != enabled {
		return false
	}
	t := e.rolloutAt(string(c.context.Path))
	return t == nil || !t.startsNoSessionsOn(c.node.Record())
}

// appendLastUse appends a Set-Cookie value and a line feed if the time of last use of d.Node is due for
// renewal, or its scope has grown.
func (d *Decision) appendLastUse(to []byte, f *Request, form *cookieForm) []byte {
	name, route := d.Policy.OwnCookie, d.Node.Route
	timeout := d.table.affinityTimeout(name, route, d.Context, form.scope)
	if timeout == 0 {
		return d.appendLastUseDeletion(to, f, route, form)
	}
	now := time.Now()
	used, found := f.lastUse(name, route)
	if found && now.Sub(used).Abs() < renewalInterval(timeout) && form.scope == f.affinityScope(d.Policy) {
		return to
	}
	var memory [maxLastUseName]byte
	timeName := bytesconv.UnsafeString(appendLastUseName(memory[:0], name, route))
	domain := d.cookieDomain(f)
	if found {
		to = d.appendNarrowerDeletions(to, f, timeName, "/", domain, form)
	}
	to = append(to, timeName...)
	to = append(to, '=')
	to = strconv.AppendInt(to, now.UnixMilli(), 10)
	to = form.appendLifetime(to)
	to = append(to, "; Path=/"...)
	return d.Policy.appendCookieAttributes(to, domain, form)
}

// appendLastUseDeletion appends Set-Cookie values and line feeds that delete the time of last use of a
// worker, if the request has one.
func (d *Decision) appendLastUseDeletion(to []byte, f *Request, route string, form *cookieForm) []byte {
	_, found := f.lastUse(d.Policy.OwnCookie, route)
	if !found {
		return to
	}
	var memory [maxLastUseName]byte
	timeName := bytesconv.UnsafeString(appendLastUseName(memory[:0], d.Policy.OwnCookie, route))
	domain := d.cookieDomain(f)
	to = d.appendNarrowerDeletions(to, f, timeName, "/", domain, form)
	return d.appendDeletion(to, timeName, "/", domain, form)
}

// appendReplacedLastUses deletes the times of the entries that a new affinity cookie drops, so that they
// do not accumulate in the browser.
func (d *Decision) appendReplacedLastUses(to []byte, f *Request, form *cookieForm) []byte {
	var memory [maxAffinityEntries]string
	for _, entry := range f.affinityEntries(f.affinityName(d.Policy), &memory) {
		_, route, _ := strings.Cut(entry, ".")
		if route == d.Node.Route {
			continue
		}
		w, ok := d.table.nodes.get(route)
		isRemoved := !ok || w.balancer == nil
		if isRemoved || d.competesWith(w, f) {
			to = d.appendLastUseDeletion(to, f, route, form)
		}
	}
	return to
}
