package proxy

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route"
)

// hostDemand records the remembered host names under which requests have found no application. Only the
// demand tells a name that clients need from that of a retired machine. The limit on remembered names
// bounds its size.
type hostDemand struct {
	mu          sync.Mutex
	lastRequest map[string]time.Time
}

// note records a request for a host that has found no application.
func (d *hostDemand) note(t *route.Table, host string, now time.Time) {
	if vacant, _ := t.HostUsage(); vacant == 0 || len(host) > maxHostLength {
		return
	}
	for name := range appid.AliasesFor(host) {
		if !t.State().HasHost(name) {
			continue
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.lastRequest == nil {
			d.lastRequest = map[string]time.Time{}
		}
		d.lastRequest[strings.Clone(name)] = now // the host is part of the request's buffer
		return
	}
}

// sweep forgets the names that have had no request for a demandPeriod.
func (d *hostDemand) sweep(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.lastRequest, func(_ string, last time.Time) bool { return now.Sub(last) >= demandPeriod })
}

// RefusedHosts returns the remembered host names under which recent requests have found no application, in
// no particular order.
func (p *Proxy) RefusedHosts() []string {
	d := &p.refusedHosts
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.lastRequest))
}
