package proxy

import (
	"net/netip"
	"reflect"
	"time"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route"
)

// A request gets 404 if its application is not published for it; see route.Unpublished. Only the demand shows whether
// that is what the operator wants, so the replica counts those requests.

const (
	// Clients keep asking for an application if they have sent minUnpublishedDemand requests under one host name,
	// without a pause of unpublishedMemory.
	minUnpublishedDemand = 5
	unpublishedMemory    = 5 * time.Minute

	maxUnpublished = 10 // the length of the result of Proxy.Unpublished
)

// An Unpublished is an application that clients keep asking for in vain.
type Unpublished struct {
	route.Unpublished
	Host string // the normalized name that the clients use
}

// countUnpublished counts a request whose decision has a route.Decision.UnpublishedCause.
func (x *exchange) countUnpublished(t *route.Table) {
	if id := t.UnpublishedApplication(&x.facts); id.Path != "" && len(x.facts.Host()) <= maxHostLength {
		x.p.unpublished.add(requestSubject{host: x.facts.Host(), path: string(id.Path)}, x, unpublishedMemory)
	}
}

// maxHostLength is the maximum length of a domain name.
const maxHostLength = 253

// Unpublished lists the applications that clients keep asking for, and that the current table does not publish for
// them. Those with the most requests come first.
func (p *Proxy) Unpublished() (list []Unpublished) {
	t := p.Table()
	for _, count := range p.unpublished.recent(time.Now(), unpublishedMemory) {
		if count.requests < minUnpublishedDemand || len(list) == maxUnpublished {
			break
		}
		f, ok := count.sample.request(t, p.cfg.Path)
		if !ok {
			continue
		}
		x, isUnpublished := t.ExplainUnpublished(f)
		if !isUnpublished {
			continue
		}
		// Scanners ask an IP address for pages that nobody else uses, such as /manager.
		if _, err := netip.ParseAddr(f.Host()); err != nil || x.Worker.Elected() == 0 {
			list = append(list, Unpublished{x, f.Host()})
		}
	}
	return list
}

// HasHadUsers reports whether this replica has had requests for an application since its start and since the last
// change of the rules, other than those of a scanner.
func (p *Proxy) HasHadUsers(id appid.ID) bool {
	var earlier uint64
	if counts := p.requestsBeforeRules.Load(); counts != nil {
		earlier = (*counts)[id]
	}
	return p.stats.userRequests(id) > earlier
}

// followRules notes the applications' requests if the table next has other rules than old.
func (p *Proxy) followRules(old, next *route.Table) {
	was, is := old.State().Settings(), next.State().Settings()
	if was == is || reflect.DeepEqual(was.Rules, is.Rules) {
		return
	}
	counts := map[appid.ID]uint64{}
	for id := range p.stats.contexts.snapshot() {
		counts[id] = p.stats.userRequests(id)
	}
	p.requestsBeforeRules.Store(&counts)
}
