package proxy

import (
	"strings"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route"
)

// A destination describes where a request is forwarded, apart from the choice of a worker.
type destination struct {
	application appid.ID
	balancer    *route.Balancer
	path        string // as the worker receives it
}

// A pathLookup is the result of routing a path from a response.
type pathLookup struct {
	destination
	isPublishedByPath bool // see route.Table.PublishesByPath
}

// LeadsToNeighbor implements rewrite.Router.
func (w *responseWriter) LeadsToNeighbor(prefixed, unchanged string) bool {
	x := w.x
	t := x.p.table.Load()
	own := t.ApplicationOf(&x.facts, &x.attempt.decision)
	withoutPrefix, ok := x.lookUpPath(t, unchanged)
	if !ok {
		return false
	}
	if withoutPrefix.isPublishedByPath {
		return withoutPrefix.application != own || withoutPrefix.balancer != x.attempt.decision.Balancer
	}
	withPrefix, ok := x.lookUpPath(t, prefixed)
	return ok && withPrefix.destination == withoutPrefix.destination && withPrefix.application != own
}

// lookUpPath returns where the client's GET request for another path of the same host would be
// forwarded. The path can have a query and a fragment. ok is false if the request would reach no
// application, for example because a rule rejects it.
func (x *exchange) lookUpPath(t *route.Table, path string) (found pathLookup, ok bool) {
	f := route.NewFacts(x.req.host(), route.Path{}, x.facts.Cookies)
	f.Method = "GET"
	f.Client, f.OtherClient = x.facts.Client, x.facts.OtherClient
	f.Port = x.facts.Port
	f.HTTPS = x.facts.HTTPS
	f.Certificate = x.facts.Certificate
	f.Headers = x.facts.Headers
	f.PublicHost = x.facts.PublicHost

	var m route.Matched
	target, _, _ := strings.Cut(path, "#")
	if _, why := t.ParseTarget(&f, &m, target, x.p.cfg.Path, nil); why != route.None {
		return pathLookup{}, false
	}
	t.Match(&f, &m)
	var d route.Decision
	if d.ByRules(&f) || m.ServesFiles() || m.FixedResponse() != nil {
		return pathLookup{}, false
	}
	d.Decide(t, &f)
	to := destination{t.ApplicationOf(&f, &d), d.Balancer, f.Path.Match}
	return pathLookup{to, t.PublishesByPath(&f)}, d.Path != ""
}
