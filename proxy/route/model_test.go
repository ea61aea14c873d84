package route

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/test/testenv"
)

// This file compares the table with a model of the manual's rules for hosts, balancers, settings and access, in random
// set-ups. The model shares no code with the table.

var (
	modelHosts     = []string{"shop.example", "www.shop.example", "blog.example", "staging.example", "localhost", "203.0.113.10"}
	modelBalancers = []string{"mycluster", "shop", "api", "beta"}
	modelContexts  = []string{"/", "/shop", "/api"}
	modelPaths     = []string{"/page", "/admin/page", "/shop/page", "/shop/admin/page", "/api/page", "/api/admin/page"}
	modelPrefixes  = []string{"", "", "/shop", "/api", "/admin", "/shop/admin"}

	// modelAliases maps a worker's aliases to the names that it lists.
	modelAliases = [][2]string{
		{"localhost", ""}, {"localhost", ""}, {"default-host,localhost", ""}, {"default-host,localhost,example.com", ""},
		{"localhost,shop.example", "shop.example"}, {"shop.example,www.shop.example", "shop.example,www.shop.example"},
		{"localhost,blog.example", "blog.example"}, {"localhost,node7", "node7"},
	}
)

type modelWorker struct {
	route, balancer, aliases string
	names, contexts          []string
	state                    fsm.Op // the last command for its contexts
}

type modelSetUp struct {
	workers []modelWorker // from the oldest to the newest
	sites   []fsm.Site
	rules   []fsm.Rule

	servesWithoutSite bool
}

// A modelRequest has a canonical host and path, and the spellings that the client sends.
type modelRequest struct {
	host, path           string
	sentHost, sentPath   string
	session              string // the route of a worker, or ""
	isTester, isInOffice bool
	forgedHeader         string // the forwarding header in which a client outside claims to be in the office, or ""
}

func (s modelSetUp) String() string {
	text := fmt.Sprintf("workers %+v\nsites %v, serve_without_site: %t", s.workers, s.sites, s.servesWithoutSite)
	for _, r := range s.rules {
		text += fmt.Sprintf("\nrule for %v%s when %v: %s %s %v", r.Hosts, r.PathPrefix, r.When, r.Action, r.Balancer, r.AllowClients)
	}
	return text
}

func pickOne[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

func randomSetUp(r *rand.Rand) (s modelSetUp) {
	for i := range 1 + r.IntN(6) {
		aliases := pickOne(r, modelAliases)
		s.workers = append(s.workers, modelWorker{
			route:    fmt.Sprint("w", i),
			balancer: pickOne(r, append(modelBalancers, "mycluster")),
			aliases:  aliases[0],
			names:    strings.FieldsFunc(aliases[1], func(c rune) bool { return c == ',' }),
			contexts: slices.Compact([]string{pickOne(r, modelContexts), pickOne(r, modelContexts)}),
			state:    pickOne(r, []fsm.Op{fsm.OpEnable, fsm.OpEnable, fsm.OpEnable, fsm.OpStop, fsm.OpRemove}),
		})
	}
	for _, host := range modelHosts[:3] {
		if r.IntN(6) == 0 {
			s.sites = append(s.sites, fsm.Site{Hosts: []string{host}, Path: "/", Balancer: pickOne(r, modelBalancers[1:])})
		}
	}
	for i := range r.IntN(5) {
		rule := randomModelRule(r)
		if rule.Action != "reject" {
			rule.ResponseHeaders.Set = []fsm.Header{{Name: fmt.Sprint("X-Rule-", i), Value: "1"}}
		}
		s.rules = append(s.rules, rule)
	}
	s.servesWithoutSite = r.IntN(2) == 0
	return s
}

// randomModelRule returns a route or an access rule. No rule is an exception to another one's allowlist.
func randomModelRule(r *rand.Rand) fsm.Rule {
	rule := fsm.Rule{PathPrefix: pickOne(r, modelPrefixes)}
	if r.IntN(3) == 0 {
		rule.Hosts = []string{pickOne(r, modelHosts[:4])}
	}
	ofBalancer := []fsm.Condition{{Field: "registered_balancer", Equals: pickOne(r, modelBalancers)}}
	switch r.IntN(8) {
	case 0:
		rule.When = []fsm.Condition{{Cookie: "beta", Equals: "1"}}
		fallthrough
	case 1, 2, 3:
		rule.Action, rule.Balancer = "route", pickOne(r, modelBalancers)
		if r.IntN(8) == 0 {
			rule.AllowClients = []string{"10.0.0.0/8"}
		}
	case 4:
		rule.When, rule.Action, rule.Status = ofBalancer, pickOne(r, []string{"reject", "respond"}), http.StatusForbidden
	case 5, 6:
		rule.When = ofBalancer
		fallthrough
	default:
		rule.AllowClients = []string{"10.0.0.0/8"}
	}
	return rule
}

func randomModelRequest(r *rand.Rand, s modelSetUp) modelRequest {
	q := modelRequest{host: pickOne(r, modelHosts), path: pickOne(r, modelPaths), isTester: r.IntN(3) == 0, isInOffice: r.IntN(3) == 0}
	q.sentHost = pickOne(r, []string{q.host, strings.ToUpper(q.host), q.host + ":8080", q.host + "."})
	q.sentPath = q.path
	q.forgedHeader = pickOne(r, []string{"", "", "X-Forwarded-For", "Forwarded"})
	if r.IntN(2) == 0 {
		spelling := pickOne(r, [][2]string{{"/admin", "//admin"}, {"/admin", "/./admin"}, {"/admin", "/x/../admin"}, {"/admin", "/%61dmin"},
			{"/admin", "/admin;x=1"}, {"/admin", "/x/..;/admin"}, {"/admin", "/x/%2e%2e/admin"}, {"/api", "//api"}, {"/shop", "/sh%6fp;x"}})
		q.sentPath = strings.Replace(q.path, spelling[0], spelling[1], 1)
	}
	if r.IntN(2) == 0 {
		q.session = pickOne(r, s.workers).route
	}
	return q
}

// start applies the settings, starts all workers, and then stops some.
func (s modelSetUp) start(t *testing.T, w *fixture) {
	w.change(t, func(settings *fsm.Settings) {
		settings.Sites, settings.Rules, settings.ServeWithoutSite = s.sites, s.rules, s.servesWithoutSite
	})
	for _, x := range s.workers {
		w.startIn(t, x.route, x.balancer, x.aliases, x.contexts...)
	}
	for _, x := range s.workers {
		w.apply(t, appCommand(x.state, x.route, x.aliases, x.contexts...))
	}
}

func isBelow(path, prefix string) bool {
	return strings.HasPrefix(path, strings.TrimSuffix(prefix, "/")+"/")
}

// matches reports whether a rule matches q, if the given balancer has the application.
func (q modelRequest) matches(rule fsm.Rule, balancer string) bool {
	for _, c := range rule.When {
		if (c.Cookie != "" && !q.isTester) || (c.Field != "" && c.Equals != balancer) {
			return false
		}
	}
	return isBelow(q.path, rule.PathPrefix) && (rule.Hosts == nil || slices.Contains(rule.Hosts, q.host))
}

// routeOf returns the index of the route that handles q, or -1.
func (s modelSetUp) routeOf(q modelRequest) int {
	return slices.IndexFunc(s.rules, func(rule fsm.Rule) bool { return rule.Action == "route" && q.matches(rule, "") })
}

// siteOf returns the balancer of the site that has a host, or "".
func (s modelSetUp) siteOf(host string) string {
	for _, site := range s.sites {
		if site.Hosts[0] == host {
			return site.Balancer
		}
	}
	return ""
}

func (s modelSetUp) hasSite(balancer string) bool {
	return slices.ContainsFunc(s.sites, func(site fsm.Site) bool { return site.Balancer == balancer })
}

// reachesBalancer is the rule for balancers: one that a site or a rule names gets only what they send to it.
func (s modelSetUp) reachesBalancer(q modelRequest, balancer string) bool {
	if i := s.routeOf(q); i >= 0 {
		return balancer == s.rules[i].Balancer
	}
	if own := s.siteOf(q.host); own != "" {
		return balancer == own
	}
	isNamed := slices.ContainsFunc(s.rules, func(rule fsm.Rule) bool { return rule.Balancer == balancer })
	return balancer == "mycluster" || !(isNamed || s.hasSite(balancer))
}

// isLeftOut is the rule for a worker that has neither a site nor an alias: once a site is declared, only a route reaches it.
func (s modelSetUp) isLeftOut(q modelRequest, x modelWorker) bool {
	return len(s.sites) > 0 && !s.servesWithoutSite && !s.hasSite(x.balancer) && len(x.names) == 0 && s.routeOf(q) < 0
}

// servesHost is the rule for hosts: a worker serves the names that it lists, or else those that nobody has listed.
func (s modelSetUp) servesHost(q modelRequest, x modelWorker) bool {
	if s.hasSite(x.balancer) {
		return true
	}
	if slices.ContainsFunc(s.workers, func(other modelWorker) bool { return s.takesHost(q, other, x.balancer) }) {
		return slices.Contains(x.names, q.host)
	}
	publishesHost := slices.ContainsFunc(s.rules, func(rule fsm.Rule) bool {
		return rule.Balancer == x.balancer && x.balancer != "mycluster" && slices.Contains(rule.Hosts, q.host)
	})
	return len(x.names) == 0 || publishesHost
}

// takesHost reports whether x keeps q from the workers of a balancer that do not list its host. If a rule sends a
// site's request to another balancer, only the aliases of the application in that balancer count.
func (s modelSetUp) takesHost(q modelRequest, x modelWorker, balancer string) bool {
	if !slices.Contains(x.names, q.host) || s.hasSite(x.balancer) {
		return false
	}
	return s.siteOf(q.host) == "" || (x.balancer == balancer && x.state != fsm.OpRemove && x.contextOf(q) != "")
}

// keepsSession is the exception for a session on a worker that lists no name, while newer ones add the host.
func (s modelSetUp) keepsSession(q modelRequest, x modelWorker) bool {
	restrictsByHost := slices.ContainsFunc(s.rules, func(rule fsm.Rule) bool { return rule.Hosts != nil && rule.AllowClients != nil })
	return q.session == x.route && len(x.names) == 0 && !restrictsByHost && slices.ContainsFunc(s.workers, func(newer modelWorker) bool {
		return newer.route > x.route && newer.balancer == x.balancer && slices.Contains(newer.names, q.host)
	})
}

// isDenied reports whether the access rules for a balancer deny q.
func (s modelSetUp) isDenied(q modelRequest, balancer string) bool {
	return slices.ContainsFunc(s.rules, func(rule fsm.Rule) bool {
		return q.matches(rule, balancer) && (rule.Status == http.StatusForbidden || (rule.AllowClients != nil && !q.isInOffice))
	})
}

// contextOf returns the longest context of x that contains the path of q, or "".
func (x modelWorker) contextOf(q modelRequest) (longest string) {
	for _, context := range x.contexts {
		if isBelow(q.path, context) && len(context) > len(longest) {
			longest = context
		}
	}
	return longest
}

// mustServe reports whether the longest context that is published for q is running, and no rule can deny q.
func (s modelSetUp) mustServe(q modelRequest) bool {
	var longest string
	var isRunning bool
	for _, x := range s.workers {
		if x.state == fsm.OpRemove || !s.reachesBalancer(q, x.balancer) || !s.servesHost(q, x) || s.isLeftOut(q, x) {
			continue
		}
		if context := x.contextOf(q); len(context) > len(longest) {
			longest, isRunning = context, x.state == fsm.OpEnable
		} else if context != "" && context == longest && x.state == fsm.OpEnable {
			isRunning = true
		}
	}
	mayBeDenied := slices.ContainsFunc(modelBalancers, func(balancer string) bool { return s.isDenied(q, balancer) })
	return isRunning && !mayBeDenied && q.sentPath == q.path
}

// findOrigin returns the origin of q behind a trusted front end, which writes the forwarding header that the client
// has not forged, and passes on the other.
func (q modelRequest) findOrigin() (origin forwarded.Origin) {
	const office, outside = "10.0.0.1", "192.0.2.1"
	clients := map[string]string{"X-Forwarded-For": outside, "Forwarded": outside}
	for header := range clients {
		if q.isInOffice || header == q.forgedHeader {
			clients[header] = office
		}
	}
	head := fmt.Appendf(nil, "GET / HTTP/1.1\r\nHost: %s\r\nX-Forwarded-For: %s\r\nForwarded: for=%s\r\n\r\n",
		q.sentHost, clients["X-Forwarded-For"], clients["Forwarded"])
	var request http1.Request
	if _, err := request.Parse(head, http1.Limits{}); err != nil {
		panic(err)
	}
	frontEnd := forwarded.Peer{Addr: netip.MustParseAddr("127.0.0.1"), Address: "127.0.0.1", Trusted: true}
	origin.Find(&request, head, &frontEnd, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")})
	return origin
}

// send returns the route of the worker that receives q, or "", and the response headers that the rules set.
func (q modelRequest) send(table *Table) (worker string, headers http.Header) {
	var cookies []string
	if q.session != "" {
		cookies = append(cookies, "JSESSIONID=1."+q.session)
	}
	if q.isTester {
		cookies = append(cookies, "beta=1")
	}
	f := NewFacts(q.sentHost, Path{}, cookies)
	origin := q.findOrigin()
	f.Client, f.OtherClient = origin.Addr, origin.OtherAddr
	var m Matched
	if _, why := table.ParseTarget(&f, &m, q.sentPath, PathOptions{}, nil); why != None {
		return "", nil
	}
	table.Match(&f, &m)
	d := Decide(table, &f)
	if d.Node == nil {
		return "", nil
	}
	headers = http.Header{}
	for _, h := range m.Response {
		headers.Set(h.Name, "1")
	}
	return d.Node.Route, headers
}

// judge returns the subject of the rule that a response breaks, or "served" or "refused" if it breaks none.
func (s modelSetUp) judge(q modelRequest, worker string, headers http.Header) string {
	if worker == "" {
		if s.mustServe(q) {
			return "availability"
		}
		return "refused"
	}
	x := s.workers[slices.IndexFunc(s.workers, func(x modelWorker) bool { return x.route == worker })]
	switch {
	case x.state != fsm.OpEnable || x.contextOf(q) == "":
		return "contexts"
	case !s.reachesBalancer(q, x.balancer):
		return "balancers"
	case s.isLeftOut(q, x):
		return "sites"
	case !s.servesHost(q, x) && !s.keepsSession(q, x):
		return "hosts"
	case s.isDenied(q, x.balancer):
		return "access"
	}
	for i, rule := range s.rules {
		if rule.Action == "route" && (headers.Get(fmt.Sprint("X-Rule-", i)) != "") != (i == s.routeOf(q)) {
			return "settings"
		}
	}
	return "served"
}

// compareWithModel counts the verdicts for random requests, and describes one example of each.
func compareWithModel(t *testing.T, disturb func(*fsm.Settings), setUps int) (counts map[string]int, examples map[string]string) {
	counts, examples = map[string]int{}, map[string]string{}
	for seed := range uint64(setUps) {
		r := rand.New(rand.NewPCG(seed, 0))
		s, w := randomSetUp(r), newFixture()
		s.start(t, w)
		if disturb != nil {
			w.change(t, disturb)
		}
		for range 100 {
			q := randomModelRequest(r, s)
			worker, headers := q.send(w.table)
			verdict := s.judge(q, worker, headers)
			if counts[verdict]++; counts[verdict] == 1 {
				examples[verdict] = fmt.Sprintf("%+v for %q, with the seed %d:\n%s", q, worker, seed, s)
			}
		}
	}
	t.Log("figure:", counts)
	return counts, examples
}

func TestRoutingFollowsTheModel(t *testing.T) {
	counts, examples := compareWithModel(t, nil, testenv.IfShort(300, 3000))
	for verdict, example := range examples {
		if verdict != "served" && verdict != "refused" {
			t.Errorf("%d responses break the rule for %s, such as %s", counts[verdict], verdict, example)
		}
	}
	if counts["served"] < counts["refused"]/10 {
		t.Errorf("too few requests are served: %v", counts)
	}
}

func TestModelRejectsATableWithOtherSettings(t *testing.T) {
	disturb := func(s *fsm.Settings) {
		s.UseAlias, s.ServeWithoutSite = "false", true
		s.Rules = slices.Clone(s.Rules[len(s.Rules)/2:])
		slices.Reverse(s.Rules)
	}
	counts, _ := compareWithModel(t, disturb, 300)
	for _, subject := range []string{"hosts", "sites", "balancers", "settings", "access"} {
		if counts[subject] == 0 {
			t.Errorf("no response breaks the rule for %s", subject)
		}
	}
}

// routesPartOf reports whether the route of q has only some of the paths of an access rule.
func (s modelSetUp) routesPartOf(rule fsm.Rule, q modelRequest) bool {
	i := s.routeOf(q)
	return i >= 0 && len(s.rules[i].PathPrefix) > len(rule.PathPrefix)
}

// A change is refused, or causes a warning, if the search reports a rule.
func TestSearchReportsEachAllowlistThatAnotherHostPasses(t *testing.T) {
	var bypasses int
	for seed := range uint64(testenv.IfShort(300, 3000)) {
		r := rand.New(rand.NewPCG(seed, 1))
		s, w := randomSetUp(r), newFixture()
		s.rules = slices.DeleteFunc(s.rules, func(rule fsm.Rule) bool { return rule.AllowClients != nil })
		allowlist := fsm.Rule{Hosts: []string{pickOne(r, modelHosts[:4])}, PathPrefix: pickOne(r, modelPrefixes), AllowClients: []string{"10.0.0.0/8"}}
		s.rules = append(s.rules, allowlist)
		s.start(t, w)
		isReported := len(NewBypassSearch(w.table).Of(len(s.rules)-1)) > 0
		for range 100 {
			inside := modelRequest{host: allowlist.Hosts[0], path: pickOne(r, modelPaths), session: pickOne(r, s.workers).route, isInOffice: true}
			inside.sentHost, inside.sentPath = inside.host, inside.path
			outside := inside
			outside.host, outside.isInOffice = pickOne(r, modelHosts), false
			outside.sentHost = outside.host
			protected, _ := inside.send(w.table)
			if reached, _ := outside.send(w.table); protected == "" || reached != protected || !inside.matches(allowlist, "") {
				continue
			}
			if s.routesPartOf(allowlist, inside) || s.routesPartOf(allowlist, outside) {
				continue // the route publishes a shared application, such as a login service
			}
			if bypasses++; !isReported {
				t.Fatalf("with the seed %d, %+v reaches %s:\n%s", seed, outside, protected, s)
			}
		}
	}
	t.Log("figure: requests that pass a reported allowlist:", bypasses)
	if bypasses == 0 {
		t.Error("no request has passed an allowlist")
	}
}
