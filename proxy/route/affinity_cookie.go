package route

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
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
				if strings.HasPrefix(value[i:], domainMarker) || strings.HasPrefix(value[i:], scopeMarker) {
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
	hash := f.addressHash()
	for _, line := range f.Cookies {
		hash = mix(hash, xxhash.Sum64String(line))
	}
	return hash
}

// A Response holds what quorate's cookies depend on in a worker's response. See Decision.ReadCookie.
type Response struct {
	Failed         bool // the status is 5xx
	MayHideCookies bool // the request had no route, but the client can have cookies that it lacked

	setsCookie bool        // the worker sets a cookie, so it may have started a session
	scope      cookieScope // where the worker's cookies go
	takesName  bool        // one of them has the name of the affinity cookie
}

// AppendCookies appends the Set-Cookie values that the response r of d.Node must get, and ends each with
// a line feed: the version cookie of a rollout, the affinity cookie, and its time of last use. No shared
// cache may store a response with any of them.
func (d *Decision) AppendCookies(to []byte, f *Request, r Response) []byte {
	if r.MayHideCookies && !r.setsCookie {
		return to // the client may be bound already
	}
	if d.assignment.setsCookie {
		to = d.appendVersionCookie(to, f)
	}
	hasSession := d.Sticky || r.setsCookie
	if d.Policy.OwnCookie == "" || !d.Policy.Sticky || (r.Failed && !hasSession) {
		return to
	}
	var memory [maxCookieForms]cookieForm
	forms := d.appendCookieForms(memory[:0], f, &r)
	to, replaces := d.appendAffinityCookies(to, f, forms)
	forms = lastUseForms(forms)
	for i := range forms {
		if replaces {
			to = d.appendReplacedLastUses(to, f, &forms[i])
		}
		to = d.appendLastUse(to, f, &forms[i])
	}
	return to
}

// IsOwnCookie reports whether the text NAME=VALUE is a cookie of quorate, which means nothing to the application.
func (p *Policy) IsOwnCookie(pair string) bool {
	name, value, _ := strings.Cut(pair, "=")
	if name == p.Cookie || strings.Contains(value, "=") { // some servers would find another cookie in such a value
		return false
	}
	isAffinity := p.OwnCookie != "" && (name == p.OwnCookie || name == p.alternateCookie)
	return (isAffinity && strings.HasPrefix(value, ".")) || strings.HasPrefix(name, lastUsePrefix) || strings.HasPrefix(name, versionCookiePrefix)
}

// SetsCookies reports whether AppendCookies can append anything.
func (d *Decision) SetsCookies() bool { return d.Policy.OwnCookie != "" || d.assignment.setsCookie }

// appendAffinityCookies appends the affinity cookie in each form, unless the request's cookie selects d.Node
// and has the right name, scope and domain. It also reports whether that replaces a cookie of the request.
//
// The cookie's path changes with the rules and the worker's contexts. A browser keeps a cookie for
// each path and sends the one with the longer path first (RFC 6265, section 5.4). A cookie for "/"
// that replaces an entry therefore comes with a value that deletes the cookie for the context's path.
func (d *Decision) appendAffinityCookies(to []byte, f *Request, forms []cookieForm) (_ []byte, replaces bool) {
	var memory [maxAffinityEntries]string
	var routes [2 * maxAffinityEntries]string
	name := f.affinityName(d.Policy)
	entries := f.affinityEntries(name, &memory)
	losesName := name == d.Policy.OwnCookie && forms[0].name != name
	widens := forms[0].scope != f.affinityScope(d.Policy) || (d.Policy.cookieDomain != "" && d.mustWidenCookie(f))
	list := d.appendRoutes(routes[:0], f, entries, losesName || widens)
	if len(list) == 0 {
		return to, false
	}
	replaces = len(entries) > 0
	path := d.cookiePath()
	domain := d.cookieDomain(f)
	for i := range forms {
		form := &forms[i]
		if replaces {
			to = d.appendNarrowerDeletions(to, f, form.name, path, domain, form)
		}
		to = append(to, form.name...)
		to = append(to, "=."...)
		to = append(to, list[0]...)
		for _, route := range list[1:] {
			to = append(to, entrySeparator...)
			to = append(to, route...)
		}
		to = form.scope.appendMarker(to)
		if domain != "" {
			to = append(to, domainMarker...)
			to = append(to, domain...)
		}
		to = form.appendLifetime(to)
		to = append(to, "; Path="...)
		to = append(to, path...)
		to = d.Policy.appendCookieAttributes(to, domain, form)
		if narrow := d.contextCookiePath(); replaces && narrow != path {
			to = d.appendNarrowerDeletions(to, f, form.name, narrow, domain, form)
			to = d.appendDeletion(to, form.name, narrow, domain, form)
		}
	}
	return to, replaces
}

// appendRoutes appends the routes of a new affinity cookie to the empty list kept, or nothing if the
// request's entries need no change. Those of other applications stay. If outdated is true, it also replaces
// a cookie that selects d.Node.
func (d *Decision) appendRoutes(kept []string, f *Request, entries []string, outdated bool) []string {
	route := d.Node.Route
	var memory [maxAffinityEntries]string
	after := memory[:0] // the routes that follow that of d.Node in the new cookie; kept precedes it
	drops := false
	for _, entry := range entries {
		_, other, _ := strings.Cut(entry, ".")
		if other == route && !outdated {
			return nil
		}
		if slices.Contains(kept, other) || slices.Contains(after, other) {
			continue // a browser can send several forms of the cookie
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
			after = append(after, other)
			outdated = true
		default:
			kept = append(kept, other)
			continue
		}
		drops = true
	}
	if !drops && !d.Policy.hasApplicationCookie() && affinityCookieOf(d.Node.Record()) == "" {
		return nil // this worker uses no affinity cookie, and no entry needs to be dropped
	}
	if strings.ContainsAny(route, "; \t") || strings.Contains(route, entrySeparator) {
		return nil // the route contains characters that would break the cookie's syntax
	}

	// If the entries do not all fit with that of d.Node, drop those that follow it, and then the oldest.
	excess := max(0, len(kept)+1-maxAffinityEntries)
	kept = append(kept[excess:], route)
	room := maxAffinityEntries - len(kept)
	return append(kept, after[:min(len(after), room)]...)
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
	spansHosts := f.widestCookieDomain(f.affinityName(d.Policy)) != ""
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
