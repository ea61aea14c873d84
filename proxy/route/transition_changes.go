package route

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// This file finds what the finalization of an upgrade changes, by routing a request with and without it.

// A Change is a difference that the finalization makes for some requests.
type Change struct {
	Host   string // normalized; "" stands for the names that nobody lists
	Path   string // of the context, or else the first segment of the request's
	Effect string
	Remedy string
	ByRule bool // the effect is that of a rule, so Host and Path are only an example
}

// MayChange reports whether the finalization can change the routing of any request.
func (t *Table) MayChange() bool {
	return t.InTransition() && (t.listingCount > 0 || t.rules.MayChange())
}

// Finalized returns t as it will route after the finalization. Use it only for ChangeOf.
func (t *Table) Finalized() *Table {
	next := t.newBuilder().Table
	next.rules.InTransition = false
	return next
}

// A Comparison holds the scratch memory of ChangeOf. The zero value is ready to use.
type Comparison struct {
	before, after     Request
	matched, matching Matched
}

// ChangeOf returns the first difference for a request between t and next, the result of t.Finalized. f must have its
// original path. hasFile is set if a rule with the action files has a file for the request.
func (c *Comparison) ChangeOf(t, next *Table, f *Request, hasFile bool) (change Change, isChanged bool) {
	defer c.reset()
	c.before, c.after = f.unrouted(), f.unrouted()
	t.Match(&c.before, &c.matched)
	next.Match(&c.after, &c.matching)
	before, after := c.before.matched, c.after.matched

	var was, will Decision
	isAnswered := was.byRules(&c.before, before)
	if !isAnswered {
		will.byRules(&c.after, after)
		if r := cmp.Or(will.rule, before.AddedAuth(after)); r != nil {
			return accessChange(f, r), true
		}
	}
	usesWorker := !isAnswered && (!before.ServesFiles() || (before.Files().ToWorkers && !hasFile))
	if usesWorker {
		change, isChanged = c.changeOfWorkers(t, next)
		if isChanged {
			return change, true
		}
	}
	if usesWorker && after.ServesFiles() {
		after.FallBack()
	}
	if r, settings := before.LostSettings(after); r != nil {
		return settingChange(f, r, before.ActionRule(), settings), true
	}
	return Change{}, false
}

// PendingChange returns a Change for a request that the finalization would have affected, if t has no worker for it.
// Until one is back, nothing shows that the cause has gone. f must have its original path.
func (t *Table) PendingChange(f *Request) (change Change, isPending bool) {
	unrouted := f.unrouted()
	switch Decide(t, &unrouted).Why {
	case NoContext, NoWorker, Unavailable, Forced, OnHold:
		return Change{Host: f.host, Path: firstSegment(f.Path.Match),
			Effect: "these requests would have been routed differently, and no worker serves them now",
			Remedy: "If their application is out of service, run the command again when it is back. If it has lost these URLs on purpose, add --force."}, true
	}
	return Change{}, false
}

func (c *Comparison) reset() {
	c.matched.Reset()
	c.matching.Reset()
	c.before, c.after = Request{}, Request{}
}

// unrouted returns the properties of f that its client has determined.
func (f *Request) unrouted() Request {
	// PartialBody keeps the request out of the experiments of outlier detection.
	return Request{Path: f.Path, Cookies: f.Cookies, HTTPS: f.HTTPS, Certificate: f.Certificate, Method: f.Method, Client: f.Client,
		Port: f.Port, Headers: f.Headers, PublicHost: f.PublicHost, host: f.host, PartialBody: true}
}

func accessChange(f *Request, r *rules.Rule) Change {
	remedy := "If these clients are meant to pass, give the rule that routes them its own allow_clients or auth, which replaces that of all later rules."
	if r.Action == "reject" {
		remedy = "If these clients are meant to pass, limit the rejection by hosts instead."
	}
	effect := r.Name() + " will also apply to the requests that its balancer serves under other URLs"
	return Change{Host: f.host, Path: firstSegment(f.Path.Match), Effect: effect, Remedy: remedy, ByRule: true}
}

func settingChange(f *Request, r, action *rules.Rule, settings []string) Change {
	handler := action.Name() + " handles"
	if r == action {
		handler = "fall back to workers"
	}
	effect := fmt.Sprintf("%s will no longer apply %s to the requests that %s", r.Name(), strings.Join(settings, ", "), handler)
	remedy := "Move the settings that are meant for them to a rule without an action."
	return Change{Host: f.host, Path: firstSegment(f.Path.Match), Effect: effect, Remedy: remedy, ByRule: true}
}

// firstSegment shortens a path, whose other segments can identify a user.
func firstSegment(path string) string {
	if end := strings.IndexByte(path[1:], '/'); end >= 0 {
		return path[:end+2]
	}
	return path
}

// changeOfWorkers finds workers that can receive the request before the finalization, but not afterwards.
func (c *Comparison) changeOfWorkers(t, next *Table) (Change, bool) {
	was := Decide(t, &c.before)
	if was.Node == nil {
		return Change{}, false
	}
	g, filter := t.matchGroup(&c.before, c.before.matched.RequiredBalancer())
	_, nextFilter := next.matchGroup(&c.after, c.after.matched.RequiredBalancer())
	if g == nil || filter.site != nil {
		return Change{}, false
	}
	change := Change{Host: c.before.host, Path: g.path}
	for i := range g.hostGroups {
		p := &g.hostGroups[i]
		isCandidate := p.balancer == was.Balancer && len(p.enabled) > 0
		if was.Sticky {
			isCandidate = p.hasNode(was.Node)
		}
		if !isCandidate || !filter.admits(p) {
			continue
		}
		if !nextFilter.admits(p) {
			x := next.describeExcluded(&nextFilter, p)
			change.Effect, change.Remedy = x.Cause, x.Remedy
			return change, true
		}
		if worker, name := t.keeperOf(p, c.before.host); worker != "" {
			change.Effect = fmt.Sprintf("%s no longer registers %s, and will stop serving that name", worker, name)
			change.Remedy = fmt.Sprintf("Add the alias again, or run `quorate hosts forget %s`.", name)
			return change, true
		}
	}
	return Change{}, false
}

func (p *hostGroup) hasNode(n *Node) bool {
	return p.enabledIndexOf(n) >= 0 || slices.ContainsFunc(p.notEnabled, func(c candidate) bool { return c.node == n })
}

// keeperOf returns a worker of p that serves host only because it has registered that name earlier, and the name.
func (t *Table) keeperOf(p *hostGroup, host string) (worker, name string) {
	alias, isListed := t.aliasForHost(host)
	if !isListed || t.useAlias == aliasNever {
		return "", ""
	}
	name = hostname.Display(alias)
	for i := range p.enabled {
		if n := p.enabled[i].node; n.Record().KeepsHost(name) {
			return n.Route, name
		}
	}
	return "", ""
}

// PossibleChanges lists what the finalization changes for sample requests to each application and each rule, whether
// or not clients send such requests. Each effect appears once.
func (t *Table) PossibleChanges() (list []Change) {
	if !t.InTransition() {
		return nil
	}
	next, seen := t.Finalized(), map[string]bool{}
	add := func(change Change) {
		if change.Host == anyHost {
			change.Host = ""
		}
		if !seen[change.Effect] {
			seen[change.Effect] = true
			list = append(list, change)
		}
	}
	var c Comparison
	try := func(like *rules.Rule, host, path string) {
		parsed, isValid := parseSamplePath(path)
		if !isValid {
			return // a rule can match a path that no request has, such as one with a dot segment
		}
		f := Request{Method: http.MethodGet, Client: netip.AddrFrom4([4]byte{192, 0, 2, 1}), HTTPS: true, host: host}
		adaptSample(&f, like)
		f.Path = parsed
		if change, isChanged := c.ChangeOf(t, next, &f, false); isChanged {
			add(change)
		}
	}
	if t.MayChange() {
		t.eachContextSample(func(host, path string) { try(new(rules.Rule), host, path) })
		t.eachRuleSample(try)
	}
	t.eachLeavingSession(add)
	t.eachHeaderPattern(add)
	return list
}

// eachRuleSample visits requests that each rule probably matches. A rule for a balancer's paths is also tried under
// the hosts of the rules that select a balancer.
func (t *Table) eachRuleSample(visit func(like *rules.Rule, host, path string)) {
	routedHosts := []string{anyHost}
	for i := range t.rules.List {
		if r := &t.rules.List[i]; r.BalancerName != "" && len(r.HostNames) > 0 && len(routedHosts) < maxSampleHosts {
			routedHosts = append(routedHosts, sampleOfSiteHost(hostname.Display(r.HostNames[0])))
		}
	}
	for i := range t.rules.List {
		r := &t.rules.List[i]
		hosts := routedHosts[:1]
		if len(r.HostNames) > 0 {
			hosts = []string{sampleOfSiteHost(hostname.Display(r.HostNames[0]))}
		} else if r.TestsRegistry() {
			hosts = routedHosts
		}
		for _, host := range hosts {
			for _, path := range r.ExamplePaths("/") {
				visit(r, host, cmp.Or(path, "/"))
			}
		}
	}
}

// eachLeavingSession visits the balancers whose sessions now stay although the rule that has started them no longer
// matches. A cookie matches for as long as a session lasts.
func (t *Table) eachLeavingSession(visit func(Change)) {
	for _, name := range slices.Sorted(maps.Keys(t.rules.Balancers)) {
		reserving := t.rules.ReservingRules(name)
		if len(reserving) == 0 || slices.ContainsFunc(reserving, (*rules.Rule).TestsCookie) {
			continue
		}
		visit(Change{Path: reserving[0].WorkerPrefix(), ByRule: true,
			Effect: fmt.Sprintf("a session will leave the balancer %s when %s no longer matches its requests", name, reserving[0].Name()),
			Remedy: "If the sessions must stay, also select the balancer by a cookie."})
	}
}

// eachHeaderPattern visits the names such as X-B3-* that rules remove, and that are taken literally in transition.
func (t *Table) eachHeaderPattern(visit func(Change)) {
	for i := range t.rules.List {
		r := &t.rules.List[i]
		for _, pattern := range r.HeaderPatterns() {
			visit(Change{Path: r.WorkerPrefix(), ByRule: true, Effect: fmt.Sprintf("%s will remove all headers that match %s", r.Name(), pattern),
				Remedy: "If that is not intended, delete the pattern."})
		}
	}
}

// addChange records what the finalization will change for the request f, which has its original path.
func (tr *trace) addChange(t *Table, f *Request) {
	if !t.MayChange() {
		return
	}
	if change, isChanged := new(Comparison).ChangeOf(t, t.Finalized(), f, false); isChanged {
		tr.add("upgrade", "this state is routed as in 0.8.0. After `quorate upgrade finalize`, %s", change.Effect)
	}
}
