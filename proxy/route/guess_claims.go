package route

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// hostClaims mirrors what the state knows about host names that are being added to a site's workers. All
// names are normalized.
type hostClaims struct {
	unclaimed    trie[*aliasSet] // registered names that count as unknown unless they are remembered, each with a virtual host
	sessionHosts trie[[]string]  // by route; see fsm.State.SessionHosts
}

// noteUnclaimed records the unclaimed names of w, whose record is n. An entry ends with the claim, or with the last
// virtual host that has the name.
func (b *builder) noteUnclaimed(w *worker, n *fsm.Node) {
	for _, v := range w.vhosts {
		for _, name := range b.state.UnclaimedHosts(n, v.raw) {
			b.claims.unclaimed.put(b.cow, hostname.NormalizeAlias(name), v)
		}
	}
}

func (t *Table) isUnclaimed(name string) bool {
	_, listed := t.claims.unclaimed.get(name)
	return listed && !t.remembers(name) && t.remembered.bytes < fsm.MaxHostBytes
}

// noteSessionHosts follows the record of the worker r, which can be nil.
func (b *builder) noteSessionHosts(r fsm.JVMRoute, n *fsm.Node) {
	var names []string
	if n != nil {
		for _, name := range b.state.SessionHosts(n) {
			names = append(names, hostname.NormalizeAlias(name))
		}
	}
	if names == nil {
		b.claims.sessionHosts.remove(b.cow, string(r))
	} else {
		b.claims.sessionHosts.put(b.cow, string(r), names)
	}
}

func (c *hostClaims) isInProgress() bool { return c.unclaimed.size+c.sessionHosts.size > 0 }

// applyClaims corrects d if the request's host is being added to a site.
func (d *Decision) applyClaims(t *Table, f *Request, tr *trace) {
	if t.claims.unclaimed.size > 0 {
		d.refuseOtherSites(t, f, tr)
	}
	if t.claims.sessionHosts.size > 0 {
		d.keepEarlierSession(t, f, tr)
	}
}

// refuseOtherSites replaces d if it sends the request for an unclaimed name to another site.
func (d *Decision) refuseOtherSites(t *Table, f *Request, tr *trace) {
	if d.Node == nil || d.Context.ID().Host == "" {
		return
	}
	site := d.Context.ID().Host
	for name := f.host; name != "" && !t.isKnownAlias(name); name = parentWildcard(name) {
		if own, waits := t.claims.unclaimed.get(name); waits && !own.has(site) && !slices.Contains(own.raw, site) {
			if tr != nil {
				tr.add("host", "%s belongs to another site", d.Node.Route)
			}
			*d = Decision{Why: NoContext, Status: cmp.Or(t.settings.NoContextStatus, http.StatusNotFound)}
			return
		}
	}
}

// parentWildcard returns the next less specific alias for a normalized name, or "".
func parentWildcard(name string) string {
	dot := strings.IndexByte(name[1:], '.')
	if dot < 0 || len(name) > maxDomainLength {
		return ""
	}
	return name[dot+1:]
}

// keepEarlierSession replaces d if the request's session is on a worker that served its host before other
// workers claimed that name.
func (d *Decision) keepEarlierSession(t *Table, f *Request, tr *trace) {
	name, known := t.aliasForHost(f.host)
	mayHaveSession := len(f.Cookies) > 0 || f.Path.inner().HasParams()
	if !known || d.Sticky || !mayHaveSession {
		return
	}
	var earlier Decision
	var steps *trace
	if tr != nil {
		steps = &trace{request: tr.request}
		steps.add("host", "other workers have claimed %s, but the session's worker served it before that", f.host)
	}
	earlier.decideForHost(t, f, anyHost, steps)
	if !earlier.Sticky {
		return
	}
	if names, _ := t.claims.sessionHosts.get(earlier.Node.Route); slices.Contains(names, name) {
		*d = earlier
		if tr != nil {
			*tr = *steps
		}
	}
}
