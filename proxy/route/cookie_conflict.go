package route

import (
	"bytes"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
)

// The affinity cookie can have the name of a cookie that the application sets, or that another load
// balancer has left. Overwriting that could end the user's session, so quorate then uses the alternate
// name. It recognizes the conflict in a request, which works on every replica, and in a response.

// isNameTaken reports whether the name of the affinity cookie is known to hold a value that quorate must
// not overwrite. Its own entries start with a dot. A bare route is not the application's either.
func (d *Decision) isNameTaken(f *Request) bool {
	if d.Context.setsCookie(d.Policy.OwnCookie) && !f.hasOwnCookie(d.Policy) {
		return true
	}
	var memory [maxAffinityEntries]string
	for _, entry := range f.affinityEntries(d.Policy.OwnCookie, &memory) {
		if entry[0] == '.' {
			continue
		}
		_, registered := d.table.nodes.get(entry)
		_, remembered := d.table.tombstoneDomain(entry)
		if !registered && !remembered {
			return true
		}
	}
	return false
}

// ReadCookie adds a Set-Cookie value of the worker's response to r. If the application uses the name of
// the affinity cookie of its own accord, quorate stops using that name for this context, and
// isNewConflict is true the first time.
func (d *Decision) ReadCookie(r *Response, f *Request, setCookie string) (isNewConflict bool) {
	r.setsCookie = true
	if d.Policy.OwnCookie == "" {
		return false
	}
	// An application can delete all cookies at a logout, or repeat those of the request.
	attributes := parseCookieAttributes(setCookie)
	if attributes.hasExpired {
		return false
	}
	r.scope |= d.Policy.scopeOf(attributes, f)
	name, value := parseSetCookie(setCookie)
	isForeignValue := value != "" && value[0] != '.' // quorate's entries start with a dot
	if name != d.Policy.OwnCookie || !isForeignValue {
		return false
	}
	r.takesName = true
	if d.Context.setsCookie(name) || d.table.mayBeEcho(f, name, value) {
		return false
	}
	d.Context.takenCookie.Store(&d.Policy.OwnCookie)
	return true
}

// YieldCookie takes a Set-Cookie value of the worker's response, and removes the cookies of that name from
// own, a result of AppendCookies.
func YieldCookie(own []byte, setCookie string) []byte {
	name, _ := parseSetCookie(setCookie)
	rest := own[:0]
	for line := range bytes.Lines(own) {
		if other, _, _ := strings.Cut(bytesconv.UnsafeString(line), "="); other != name {
			rest = append(rest, line...)
		}
	}
	return rest
}

// mayBeEcho reports whether the client may have caused the response to set a cookie, by sending it.
// Such a response proves nothing about the application, and must not affect other clients.
func (t *Table) mayBeEcho(f *Request, name, value string) bool {
	// The application may parse cookies more leniently than quorate does.
	if slices.ContainsFunc(f.Cookies, func(line string) bool { return strings.Contains(line, value) }) {
		return true
	}
	// It may also encode a value that it repeats, so only those that quorate has set are beyond doubt.
	var memory [maxAffinityEntries]string
	entries := f.affinityEntries(name, &memory)
	return len(entries) == maxAffinityEntries || slices.ContainsFunc(entries, func(entry string) bool {
		route, hasDot := strings.CutPrefix(entry, ".")
		_, registered := t.nodes.get(route)
		return !hasDot || !registered
	})
}

// setsCookie reports whether ReadCookie has seen the application set the named affinity cookie.
func (c *Context) setsCookie(name string) bool {
	taken := c.takenCookie.Load()
	return taken != nil && *taken == name
}

// CookieConflicts returns the affinity cookies that this replica has seen an application set itself,
// by worker.
func (t *Table) CookieConflicts() map[fsm.JVMRoute]string {
	found := map[fsm.JVMRoute]string{}
	t.nodes.each(func(route string, w *worker) {
		for i := range w.entries {
			c := w.entries[i].context
			name := c.Application().SessionCookie
			if name == "" && c.Application().RouteCookie != w.cookie {
				name = w.cookie
			}
			if c.setsCookie(name) {
				found[fsm.JVMRoute(route)] = name
			}
		}
	})
	return found
}
