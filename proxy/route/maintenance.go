package route

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unsafe"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// An operator can drain or hold an application on all workers. Affected clients receive the
// maintenance page even if no worker has the application, because workers are often stopped during
// maintenance. Holds are therefore looked up by path, independently of the contexts.

// maintenance lists the drained and held applications, longest path first.
type maintenance struct {
	source   []fsm.AppHold // the holds from fsm.State.AppHolds, kept to detect whether they have changed
	settings *fsm.Settings
	list     []heldApp
}

// A heldApp is an application that is drained or held on all workers.
type heldApp struct {
	*fsm.AppHold
	hosts  []string // the hold's normalized alias; empty means all hosts
	listed appid.ListedSite

	otherNames    []string // normalized and sorted, without fsm.AnyName
	coversAnyName bool
	sparedNames   map[string]bool // normalized; includes fsm.AnyName

	siteKey string // the key of the virtual host of the declared site to which the name belongs, or ""
}

// updatedFor returns the list for a newer state, or m itself if the holds and the settings have not changed.
func (m maintenance) updatedFor(s *fsm.State) maintenance {
	now := s.AppHolds()
	if len(now) == len(m.source) && unsafe.SliceData(now) == unsafe.SliceData(m.source) && s.Settings() == m.settings {
		return m
	}
	next := maintenance{source: now, settings: s.Settings()}
	for i := range now {
		c := heldApp{AppHold: &now[i], sparedNames: map[string]bool{}}
		for _, name := range c.SparedNames() {
			c.sparedNames[hostname.NormalizeAlias(name)] = true
		}
		if c.Alias != "" {
			c.hosts = []string{hostname.NormalizeAlias(c.Alias)}
			c.listed = appid.ListedSiteOf(s, c.AppHold)
			c.setOtherNames()
			if site := s.SiteAt(c.Alias, c.Path); site != nil {
				c.siteKey = newSiteAliases(site.Hosts, site.Balancer).key
			}
		}
		next.list = append(next.list, c)
	}
	slices.SortStableFunc(next.list, func(a, b heldApp) int {
		return cmp.Or(cmp.Compare(len(b.Path), len(a.Path)), cmp.Compare(b.Hold.Mode, a.Hold.Mode))
	})
	return next
}

// appHoldFor returns the application hold that applies to a request, or nil. g is the group that
// matched the path. The closed result is true if no worker can receive the request, because the
// application is held or no worker has it.
func (t *Table) appHoldFor(f *Request, s *contextFilter, g *pathGroup) (h *fsm.AppHold, closed bool) {
	if len(t.maintenance.list) == 0 {
		return nil, false
	}
	own := t.siteOf(f)
	if own != nil && own.Path != "/" {
		h, closed = t.holdOfURL(f, own, g)
	}
	if closed {
		return h, true
	}
	for i := range t.maintenance.list {
		c := &t.maintenance.list[i]
		if g != nil && len(c.Path) < len(g.path) {
			break // the request is for an application nested below the held one
		}
		if !f.canBelongTo(string(c.Path)) || c.isOfAnotherSite(own, s.site) || (h != nil && c.coversURL(f, own, g)) {
			continue
		}
		here := g != nil && len(c.Path) == len(g.path)
		if isWithinContext(f.Path.Match, string(c.Path)) && c.coversHost(t, f.host, s, g, here) {
			return c.AppHold, c.Hold.Mode == fsm.HoldAll || !here
		}
	}
	return h, false
}

// coversHost reports whether the hold applies to a request within its path. isDeployed is set if g has that path.
func (h *heldApp) coversHost(t *Table, host string, s *contextFilter, g *pathGroup, isDeployed bool) bool {
	if !isDeployed && h.spares(t, host, s) {
		return false
	}
	if s.site != nil {
		return s.site.isHeldBy(h, host, isDeployed)
	}
	if len(h.hosts) == 0 || h.coversOtherName(t, host) {
		return true
	}
	if hostname.Matches(h.hosts, host) && !h.yieldsTo(t, host, s, g) {
		return true
	}
	if isDeployed {
		return t.admitsOnlyHeld(s, g, h)
	}
	// Stock servers serve the names that nobody lists, and are often stopped during maintenance.
	_, isListed := t.aliasForHost(host)
	return h.coversAnyName && isStockName(h.hosts[0]) && !isListed
}

// isWithinContext reports whether path is in the context, comparing whole segments. Unlike in a
// path_prefix, "*" has no special meaning in a context.
func isWithinContext(path, context string) bool {
	if context == "/" {
		return true
	}
	return strings.HasPrefix(path, context) && (len(path) == len(context) || path[len(context)] == '/')
}

// respondOnHold sets d to the maintenance response for h.
func (d *Decision) respondOnHold(h *fsm.AppHold, tr *trace) {
	d.Path = string(h.Path)
	d.OnHold = h
	d.RetryAfter = maintenanceRetry
	d.respondLocally(OnHold, http.StatusServiceUnavailable)
	if tr != nil {
		tr.addAppHold(h)
	}
}

// maintenanceRetry is the Retry-After of a maintenance response, in seconds.
const maintenanceRetry = 60

func (tr *trace) addAppHold(h *fsm.AppHold) {
	where := ""
	if h.Alias != "" {
		where = " on " + h.Alias
	}
	if len(h.OtherNames()) > 0 {
		where += " and its other host names"
	}
	status := StatusDraining
	if h.Hold.Mode == fsm.HoldAll {
		status = StatusHeld
	}
	reason := ""
	if h.Hold.Reason != "" {
		reason = fmt.Sprintf(" (%q)", h.Hold.Reason)
	}
	tr.add("hold", "%s%s is %s on all workers, by %s%s", h.Path, where, status, h.Hold.By, reason)
}
