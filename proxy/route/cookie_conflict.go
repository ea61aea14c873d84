package route

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/bytesconv"
)

// An operator can give the affinity cookie the name of a cookie that the application sets. The
// application's cookie then wins, because overwriting it would end the user's session. quorate
// recognizes the conflict in a request, which works on every replica, and in a response.

// hasForeignEntry reports whether one of the entries of a request's affinity cookie is a value that
// quorate must not overwrite. Its own entries start with a dot. A bare route, which another load
// balancer may have left, is not the application's either.
func (t *Table) hasForeignEntry(entries []string) bool {
	for _, entry := range entries {
		if entry[0] == '.' {
			continue
		}
		_, registered := t.nodes.get(entry)
		_, remembered := t.tombstoneDomain(entry)
		if !registered && !remembered {
			return true
		}
	}
	return false
}

// YieldCookie takes a Set-Cookie value of the worker's response to f, and removes the cookies of that
// name from own, a result of AppendCookies. If the application uses the name of the affinity cookie
// of its own accord, quorate stops setting it for this context, and isNewConflict is true the first time.
func (d *Decision) YieldCookie(own []byte, f *Request, setCookie string) (rest []byte, isNewConflict bool) {
	name, value := parseSetCookie(setCookie)
	rest = own[:0]
	for line := range bytes.Lines(own) {
		if other, _, _ := strings.Cut(bytesconv.UnsafeString(line), "="); other != name {
			rest = append(rest, line...)
		}
	}
	if name == "" || name != d.Policy.OwnCookie {
		return rest, false
	}
	isForeignValue := value != "" && value[0] != '.' // quorate's entries start with a dot
	if !isForeignValue || d.Context.setsCookie(name) {
		return rest, false
	}
	// An application can delete all cookies at a logout, or repeat those of the request.
	if isDeletion(setCookie) || d.table.mayBeEcho(f, name, value) {
		return rest, false
	}
	d.Context.takenCookie.Store(&d.Policy.OwnCookie)
	return rest, true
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

// isDeletion reports whether a Set-Cookie value has already expired (RFC 6265, section 5.3).
func isDeletion(setCookie string) bool {
	_, attributes, _ := strings.Cut(setCookie, ";")
	c, err := http.ParseSetCookie("name=;" + attributes) // the parser rejects some values that browsers accept
	if err != nil {
		return false
	}
	if c.MaxAge != 0 {
		return c.MaxAge < 0 // Max-Age takes precedence over Expires
	}
	return !c.Expires.IsZero() && c.Expires.Before(time.Now())
}

// setsCookie reports whether YieldCookie has seen the application set the named affinity cookie.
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
