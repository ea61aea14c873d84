package route

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/rewrite"
)

// A worker might not write routes into its session IDs. If the application or a static worker has an
// affinity_cookie, quorate sets a cookie that contains only the route: ROUTEID=.api-1. This
// cookie takes precedence over the session IDs of applications, so it is set again whenever another
// worker responds.
//
// The cookie covers all contexts of the worker, usually with Path=/. Workers of other applications
// on the same host can use the same cookie name. The value therefore has one entry per application,
// ROUTEID=.api-1|.shop-2, and a request uses the first entry whose worker has the request's
// context. A new entry comes last, except that it precedes those of workers that may regain the context.

const (
	entrySeparator     = "|." // "|" separates two entries, and every entry starts with a dot
	maxAffinityEntries = 16   // entries beyond this number in a request's cookies are ignored
)

// affinityCookieOf returns the name of the affinity cookie of a worker, or "" if it has none.
func affinityCookieOf(n *fsm.Node) string {
	if n.Config.Fixed {
		return n.Config.Cookie
	}
	return ""
}

// updateAffinityCookie updates the affinity cookie names in the balancers' policies after a worker
// has changed. The old and next arguments are the worker's data before and after the change.
func (b *builder) updateAffinityCookie(old, next *worker) {
	if old.cookie == next.cookie && old.balancer == next.balancer && old.node == next.node {
		return
	}
	b.countCookie(old, -1)
	b.countCookie(next, +1)
	for _, w := range []*worker{old, next} {
		if w.cookie == "" {
			continue
		}
		was := w.balancer.Policy()
		name := b.affinityCookie(w.balancer, cmp.Or(was.OwnCookie, w.cookie))
		if name != was.OwnCookie {
			p := *was
			p.setStaticCookie(name)
			w.balancer.policy.Store(&p)
		}
	}
}

// countCookie adds delta to two counters of the worker's balancer: the one for the worker's cookie
// name, and the total, which is stored under the empty name.
func (b *builder) countCookie(w *worker, delta int) {
	if w.cookie != "" {
		b.cookies.add(b.cow, cookieKey(w.balancer, w.cookie), delta)
		b.cookies.add(b.cow, cookieKey(w.balancer, ""), delta)
	}
}

func cookieKey(of *Balancer, name string) string {
	return strconv.FormatInt(of.Number, 10) + " " + name
}

// affinityCookie returns the affinity cookie name of a balancer, which is taken from its earliest
// registered worker that has such a cookie. The workers are scanned only if some of them use a name
// other than the expected argument.
func (b *builder) affinityCookie(of *Balancer, expected string) (name string) {
	total, _ := b.cookies.get(cookieKey(of, ""))
	matching, _ := b.cookies.get(cookieKey(of, expected))
	switch total {
	case 0:
		return ""
	case matching:
		return expected
	}
	var first int64
	b.nodes.each(func(_ string, w *worker) {
		if w.balancer != of || w.cookie == "" {
			return
		}
		if name == "" || w.node.Number < first {
			name = w.cookie
			first = w.node.Number
		}
	})
	return name
}

// affinityEntries returns the entries of all cookies with the given name, in order, but those
// with the widest domain first. To avoid an allocation, the result is stored in the array that the
// caller provides.
func (f *Request) affinityEntries(name string, memory *[maxAffinityEntries]string) []string {
	n := 0
	for _, line := range f.Cookies {
		_, start, end := findCookie(line, name, 0)
		for end > start {
			value := bytesconv.TrimQuotes(line[start:end])
			for value != "" {
				if n == len(memory) {
					return memory[:]
				}
				i := strings.Index(value[1:], entrySeparator) + 1
				if i == 0 { // the last entry of this cookie
					memory[n] = value
					n++
					break
				}
				if strings.HasPrefix(value[i:], domainMarker) {
					return f.entriesByDomain(name, memory)
				}
				memory[n] = value[:i]
				n++
				value = value[i+1:]
			}
			_, start, end = findCookie(line, name, end)
		}
	}
	return memory[:n]
}

// clientHash replaces the session ID as the rendezvous hash key when the session is identified only
// by its route, which is the same for all clients of a worker. Hashing the client's address and
// cookies distinguishes clients, yet sends concurrent requests from one browser to the same worker.
func (f *Request) clientHash() uint64 {
	address := f.Client.As16()
	hash := xxhash.Sum64(address[:])
	for _, line := range f.Cookies {
		hash = mix(hash, xxhash.Sum64String(line))
	}
	return hash
}

// AppendCookie appends the value of a Set-Cookie header if the response of d.Node must set the affinity cookie,
// because the client's cookie does not select this worker. Entries of other applications are kept.
func (d *Decision) AppendCookie(to []byte, f *Request) []byte {
	to, _ = d.appendCookie(to, f, false)
	return to
}

// AppendCookies is like AppendCookie, but can append several values, including the time of last use and
// the version cookie of a rollout, and ends each with a line feed.
func (d *Decision) AppendCookies(to []byte, f *Request) []byte {
	to = d.appendVersionCookie(to, f)
	if d.Policy.OwnCookie == "" {
		return to
	}
	return d.appendAffinityCookies(to, f, false)
}

func (d *Decision) appendVersionCookie(to []byte, f *Request) []byte {
	if !d.assignment.setsCookie {
		return to
	}
	return d.assignment.appendCookie(to, d.Node, f.HTTPS)
}

// appendAffinityCookies appends the affinity cookie and its time of last use, if they must change.
//
// The cookie's path changes with the rules and the worker's contexts. A browser keeps a cookie for
// each path and sends the one with the longer path first (RFC 6265, section 5.4). A cookie for "/"
// that replaces an entry therefore comes with a value that deletes the cookie for the context's path.
func (d *Decision) appendAffinityCookies(to []byte, f *Request, isCacheable bool) []byte {
	if d.Policy.OwnCookie == "" || !d.Policy.Sticky {
		return to
	}
	// Widening can wait for a response that no shared cache hands to other clients.
	widens := d.Policy.cookieDomain != "" && !isCacheable && d.mustWidenCookie(f)
	start := len(to)
	to, replaces := d.appendCookie(to, f, widens)
	if len(to) > start {
		to = append(to, '\n')
	}
	if replaces {
		to = d.addDeletions(to, start, f)
		to = d.appendReplacedLastUses(to, f)
	}
	return d.appendLastUse(to, f, isCacheable)
}

// addDeletions deletes the affinity cookies that would compete with the new one, which is to[start:].
func (d *Decision) addDeletions(to []byte, start int, f *Request) []byte {
	name := d.Policy.OwnCookie
	path := d.cookiePath()
	domain := d.cookieDomain(f)
	if domain != "" {
		// Move the new cookie behind these deletions.
		end := len(to)
		to = d.appendNarrowerDeletions(to, f, name, path, domain)
		to = append(to, to[start:end]...)
		to = slices.Delete(to, start, end)
	}
	if narrow := d.contextCookiePath(); narrow != path {
		to = d.appendNarrowerDeletions(to, f, name, narrow, domain)
		to = d.appendDeletion(to, f, name, narrow, domain)
	}
	return to
}

// appendCookie implements AppendCookie, and also reports whether the cookie replaces one of the request's.
// If widens is true, it also replaces a cookie that selects d.Node.
func (d *Decision) appendCookie(to []byte, f *Request, widens bool) (_ []byte, replaces bool) {
	name := d.Policy.OwnCookie
	route := d.Node.Route
	if name == "" || !d.Policy.Sticky {
		return to, false
	}
	var memory, more [maxAffinityEntries]string
	entries := f.affinityEntries(name, &memory)
	if d.Context.setsCookie(name) || d.table.hasForeignEntry(entries) {
		return to, false // see cookie_conflict.go
	}
	kept := entries[:0] // the entries that precede that of d.Node in the new cookie
	after := more[:0]   // the entries that follow it
	outdated := widens
	for _, entry := range entries {
		_, other, _ := strings.Cut(entry, ".")
		if other == route && !outdated {
			return to, false
		}
		w, ok := d.table.nodes.get(other)
		switch {
		case !ok || w.balancer == nil:
			// The entry's worker was removed, so drop the entry. If a later entry selects d.Node, that
			// requires a new cookie only if the worker would take the session back when it returns.
			outdated = outdated || d.table.recentlyHadPath(other, d.Context)
		case d.competesWith(w, f):
			outdated = true
		case len(w.entries) == 0 || d.table.recentlyHadPath(other, d.Context):
			// The worker is restarting or redeploying, and must not take the session back afterwards.
			// Its entry may still serve another application.
			after = append(after, entry)
			outdated = true
		default:
			kept = append(kept, entry)
		}
	}
	if len(kept) == len(entries) && !d.Policy.hasApplicationCookie() && affinityCookieOf(d.Node.Record()) == "" {
		return to, false // this worker uses no affinity cookie, and no entry needs to be dropped
	}
	if strings.ContainsAny(route, "; \t") || strings.Contains(route, entrySeparator) {
		return to, false // the route contains characters that would break the cookie's syntax
	}

	// If the entries do not all fit beside that of d.Node, drop those that follow it, and then the oldest.
	excess := max(0, len(kept)+1-maxAffinityEntries)
	kept = kept[excess:]
	room := maxAffinityEntries - 1 - len(kept)
	after = after[:min(len(after), room)]

	to = append(to, name...)
	to = append(to, '=')
	for _, entry := range kept {
		_, other, _ := strings.Cut(entry, ".")
		to = append(to, '.')
		to = append(to, other...)
		to = append(to, '|')
	}
	to = append(to, '.')
	to = append(to, route...)
	for _, entry := range after {
		_, other, _ := strings.Cut(entry, ".")
		to = append(to, entrySeparator...)
		to = append(to, other...)
	}
	domain := d.cookieDomain(f)
	if domain != "" {
		to = append(to, domainMarker...)
		to = append(to, domain...)
	}
	to = append(to, "; Path="...)
	to = append(to, d.cookiePath()...)
	to = d.Policy.appendCookieAttributes(to, domain, f.HTTPS)
	return to, len(entries) > 0
}

// competesWith reports whether worker w could serve the request in place of d.Node, regardless of
// w's status.
func (d *Decision) competesWith(w *worker, f *Request) bool {
	if only := f.matched.RequiredBalancer(); only != "" && only != w.balancer.Name {
		return false
	}
	hasSites := d.table.sites.of(w.balancer.Name) != nil || d.table.sites.of(d.Balancer.Name) != nil
	if hasSites && w.balancer.Name != d.Balancer.Name {
		return false
	}
	// A cookie with a domain also has the entries of other hosts, whose sessions must survive.
	spansHosts := f.widestCookieDomain(d.Policy.OwnCookie) != ""
	for i := range w.entries {
		x := &w.entries[i]
		if string(x.id.path) == d.Path && (!spansHosts || d.admitsHostOf(w, x, f)) {
			return true
		}
	}
	return false
}

// admitsHostOf reports whether the virtual host of x, an entry of w, can serve the request's host.
func (d *Decision) admitsHostOf(w *worker, x *entry, f *Request) bool {
	var filter contextFilter
	d.table.findGroupIn(&filter, d.table.siteOf(f), f.host, d.Path, f.matched.RequiredBalancer())
	return filter.admits(&hostGroup{balancer: w.balancer, aliases: x.aliases})
}

// cookiePath returns a path that covers all URLs of d.Node. It is the context's path if the worker has no other
// context and no rule can publish the context under another path. Then the cookies of different applications stay
// separate, and concurrent first requests to them cannot overwrite each other's entries.
func (d *Decision) cookiePath() string {
	w, ok := d.table.nodes.get(d.Node.Route)
	if !ok || d.table.rules.ReplacesPaths {
		return "/"
	}
	for i := range w.entries {
		if string(w.entries[i].id.path) != d.Path {
			return "/"
		}
	}
	return d.contextCookiePath()
}

// contextCookiePath returns the context's path, or "/" if the cookie cannot have that path.
func (d *Decision) contextCookiePath() string {
	if rewrite.IsHostCookie(d.Policy.OwnCookie) || strings.ContainsAny(d.Path, "; \t") {
		return "/"
	}
	return Escape(d.Path)
}

// appendCookieAttributes appends the attributes of the affinity cookie that follow its path.
func (p *Policy) appendCookieAttributes(to []byte, domain string, https bool) []byte {
	if domain != "" {
		to = append(to, "; Domain="...)
		to = append(to, domain...)
	}
	secure := https
	overrideIfSet(&secure, p.secure)
	secure = secure || rewrite.RequiresSecure(p.OwnCookie)
	if secure {
		to = append(to, "; Secure"...)
	}
	to = append(to, "; HttpOnly"...)
	// The default lets the POST of an identity provider reach its session. The cookie only selects a
	// worker, and needs no protection from other sites.
	sameSite := cmp.Or(p.sameSite, "None")
	if !secure && sameSite == "None" {
		return to // browsers reject SameSite=None without Secure
	}
	to = append(to, "; SameSite="...)
	return append(to, sameSite...)
}
