package route

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// Reached returns the enabled contexts that share the new sessions of ordinary clients below a public path,
// regardless of their health. The host can be a wildcard, or "" for a name that nothing lists. isForwarded is
// false if a rule responds to these clients.
func (t *Table) Reached(host, path string) (list []Deployment, isForwarded bool) {
	f, _, ok := t.sampleRequest(nil, cmp.Or(hostname.NormalizeAlias(host), anyHost), path)
	if !ok {
		return nil, false
	}
	d := Decide(t, &f)
	if d.Balancer == nil {
		return nil, true
	}
	g, filter := t.matchGroup(&f, f.matched.RequiredBalancer())
	return slices.DeleteFunc(t.contextsIn(g, &filter, d.Balancer), func(x Deployment) bool { return !x.Enabled }), true
}
