package route

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// This file creates all simulated requests: a sample stands for the clients that an application serves, and a probe
// for those that an access rule is meant to stop.

// sampleClient is the address of an ordinary client in simulated requests (RFC 5737).
var sampleClient = netip.AddrFrom4([4]byte{192, 0, 2, 1})

// A Reach says where the new sessions of ordinary clients go, regardless of the workers' health and of access keys.
type Reach struct {
	IsForwarded bool         // false if a rule responds to these clients
	Why         Reason       // why there is no worker
	Contexts    []Deployment // the enabled contexts that share the sessions
	Unpublished *Unpublished // set if the clients get 404 although workers have the application
}

// Reach routes a sample for the requests below a public path. The host can be a wildcard, or "" for a name that
// nothing lists.
func (t *Table) Reach(host, path string) Reach {
	f, _, ok := t.sampleRequest(nil, cmp.Or(hostname.NormalizeAlias(host), anyHost), path)
	if !ok {
		return Reach{}
	}
	d := Decide(t, &f)
	r := Reach{IsForwarded: true, Why: d.Why}
	g, filter := t.matchGroup(&f, f.matched.RequiredBalancer())
	if d.Balancer != nil {
		r.Contexts = slices.DeleteFunc(t.contextsIn(g, &filter, d.Balancer), func(x Deployment) bool { return !x.Enabled })
	}
	if d.exclusion != notExcluded {
		r.Unpublished = new(t.describeExcluded(&filter, t.excludedGroup(&filter, f.Path.Match, nil)))
	}
	return r
}

// sampleRequest returns a request for the application at path that r matches, or one from an ordinary
// client if r is nil. Of the rules, it retains only the rewritten path and the action, because the
// access keys admit some clients. ok is false if the request is not forwarded.
func (t *Table) sampleRequest(r *rules.Rule, host, path string) (f Request, action *rules.Rule, ok bool) {
	if fsm.Path(path).IsTCP() {
		return newTCPRequest(path), nil, r == nil
	}
	// PartialBody keeps the request out of the experiments of outlier detection.
	f = Request{
		Method:      http.MethodGet,
		Client:      sampleClient,
		HTTPS:       true,
		PartialBody: true,
		host:        host,
	}
	// A path inside the application avoids the rules for its start page.
	path = strings.TrimSuffix(path, "/") + "/-"
	public := path
	if r != nil {
		adaptSample(&f, r)
		public = r.SamplePath(path)
	}
	f.Path, ok = parseSamplePath(public)
	if !ok {
		return f, nil, false
	}
	t.Match(&f, new(Matched))
	action = f.matched.ActionRule()
	// The sample may not satisfy the patterns and conditions of r, and it may satisfy negated conditions
	// of earlier rules that other clients do not.
	canApply := r != nil && r.Action != "" && r.AcceptsRegistry(t.rules.Registry, host, f.OriginalPath())
	if canApply {
		isShadowed := action != nil && action.Number <= r.Number && !action.TestsRequest()
		if !isShadowed {
			action = r
		}
	}
	if r != nil && r.ReplacesPath() {
		f.Path, ok = parseSamplePath(path)
	}
	*f.matched = rules.OnlyAction(action)
	return f, action, ok && (action == nil || action.Forwards())
}

// adaptSample makes f match r as far as possible, apart from its path.
func adaptSample(f *Request, r *rules.Rule) {
	f.HTTPS = r.Scheme != "http"
	if len(r.Methods) > 0 {
		f.Method = r.Methods[0]
	}
	if len(r.Ports) > 0 {
		f.Port = r.Ports[0]
	}
	if len(r.ClientNetworks) > 0 {
		f.Client = r.ClientNetworks[0].Addr()
	}
}

func parseSamplePath(decoded string) (Path, bool) {
	p, why := ParsePath((&url.URL{Path: decoded}).EscapedPath(), PathOptions{})
	return p, why == None
}

// A prober creates the requests of an anonymous client that a rule matches, apart from the host and the path.
type prober struct {
	sample rules.Sample
	client netip.Addr
	port   int
	https  bool
}

func (t *Table) proberFor(r *rules.Rule) prober {
	return prober{sample: r.Sample(), client: r.Stranger(), port: t.probePort(r), https: r.Scheme != "http"}
}

// probePort returns a port that r matches, preferring a port that some rule lists.
func (t *Table) probePort(r *rules.Rule) int {
	if len(r.Ports) > 0 {
		return r.Ports[0]
	}
	return cmp.Or(t.rules.FirstPort, 443)
}

// request returns the request for a normalized host and a decoded path. ok is false if the path is invalid.
func (p prober) request(host, path string) (f Request, ok bool) {
	f = Request{Method: p.sample.Method, Cookies: p.sample.Cookies, Headers: p.sample.Headers, Client: p.client,
		HTTPS: p.https, Port: p.port, PublicHost: host, host: host}
	target := url.URL{Path: path, RawQuery: p.sample.Query}
	target.RawPath = strings.ReplaceAll(target.EscapedPath(), ";", "%3B") // otherwise it would start a path parameter
	var why Reason
	f.Path, why = ParsePath(target.RequestURI(), PathOptions{KeepBackslash: true}) // a rule can allow it
	return f, why == None
}
