package proxy

import (
	"strings"

	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/proxy/route"
)

// A destination describes where a request is forwarded, apart from the choice of a worker.
type destination struct {
	application appid.ID
	balancer    *route.Balancer
	path        string // as the worker receives it
}

// LeadToSameNeighbor implements rewrite.Router.
func (w *responseWriter) LeadToSameNeighbor(prefixed, unchanged string) bool {
	x := w.x
	t := x.p.table.Load()
	withPrefix, ok := x.destinationOf(t, prefixed)
	if !ok || withPrefix.application == t.ApplicationOf(&x.facts, &x.attempt.decision) {
		return false
	}
	withoutPrefix, ok := x.destinationOf(t, unchanged)
	return ok && withoutPrefix == withPrefix
}

// destinationOf returns where the client's GET request for another path of the same host would be
// forwarded. The path can have a query and a fragment. ok is false if the request would reach no
// application, for example because a rule rejects it.
func (x *exchange) destinationOf(t *route.Table, path string) (to destination, ok bool) {
	f := route.NewFacts(x.req.host(), route.Path{}, x.facts.Cookies)
	f.Method = "GET"
	f.Client = x.facts.Client
	f.Port = x.facts.Port
	f.HTTPS = x.facts.HTTPS
	f.Certificate = x.facts.Certificate
	f.Headers = x.facts.Headers
	f.PublicHost = x.facts.PublicHost

	var m route.Matched
	target, _, _ := strings.Cut(path, "#")
	if _, why := t.ParseTarget(&f, &m, target, x.p.cfg.Path, nil); why != route.None {
		return destination{}, false
	}
	t.Match(&f, &m)
	var d route.Decision
	if d.ByRules(&f) || m.ServesFiles() {
		return destination{}, false
	}
	d.Decide(t, &f)
	return destination{t.ApplicationOf(&f, &d), d.Balancer, f.Path.Match}, d.Path != ""
}
