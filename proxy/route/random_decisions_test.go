package route_test

import (
	"bufio"
	"cmp"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route"
)

var (
	clusterCount  = flag.Int("clusters", 150, "number of clusters in TestRandomDecisions, each with 20 tables and requests")
	decisionsFile = flag.String("decisions", "", "file to which TestRandomDecisions writes its decisions")
)

// TestRandomDecisions checks what must hold for any combination of features. It is deterministic and uses
// only the public API. To see which decisions a change affects, run this before and after it, and compare
// the files:
//
//	go test ./proxy/route -run TestRandomDecisions -clusters 5000 -decisions /tmp/before
func TestRandomDecisions(t *testing.T) {
	file, err := os.Create(cmp.Or(*decisionsFile, filepath.Join(t.TempDir(), "decisions")))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	out := bufio.NewWriter(file)
	for seed := range *clusterCount {
		synctest.Test(t, func(t *testing.T) {
			c := newRandomCluster(t, seed)
			for i := range 20 {
				c.change()
				c.send(out, fmt.Sprintf("%d.%d", seed, i))
			}
		})
	}
	if err := out.Flush(); err != nil {
		t.Fatal(err)
	}
}

type randomCluster struct {
	*rand.Rand
	t       *testing.T
	state   *fsm.State
	table   *route.Table
	workers int
	cookies []string // those that the last response has set
}

func pick[T any](c *randomCluster, list ...T) T { return list[c.IntN(len(list))] }

func (c *randomCluster) oneIn(n int) bool { return c.IntN(n) == 0 }
func (c *randomCluster) worker() fsm.JVMRoute {
	return fsm.JVMRoute(fmt.Sprint("w", c.IntN(c.workers)))
}

func newRandomCluster(t *testing.T, seed int) *randomCluster {
	c := &randomCluster{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), t: t, state: fsm.New()}
	c.table, c.workers = route.Compile(c.state, route.Options{}), 2+c.IntN(8)
	c.table.Locality().SetHome(pick(c, "dc1", "dc2", ""))
	c.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.Command{Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: "test"})
	c.configure()
	for i := range c.workers {
		c.register(i)
	}
	if c.oneIn(2) {
		r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w0", "w1"}[:1+c.IntN(2)],
			Plan: fsm.RolloutPlan{Steps: []int{pick(c, 30, 70), 100}, PreviewCookie: "beta=1"}}
		c.apply(r.Command(fsm.RolloutStart, fsm.Figures{}))
	}
	if c.oneIn(4) {
		r := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "w0", Port: 1, Stage: fsm.RollUpdated}, {Route: "w1", Port: 1, Stage: fsm.RollPending}}}
		c.apply(r.StartCommand(0))
	}
	return c
}

// apply ignores refusals, which random commands often deserve.
func (c *randomCluster) apply(commands ...fsm.Command) {
	next, results, err := fsm.Apply(c.state, fsm.Entry{Schema: fsm.SchemaVersion, Time: time.Now().UnixMilli(), Commands: commands})
	if err != nil {
		c.t.Fatal(err)
	}
	c.state = next
	for _, r := range results {
		c.table = c.table.Update(next, r.Nodes, r.Balancers, r.Settings)
	}
}

var sampleRules = []fsm.Rule{
	{Hosts: []string{"b.example"}, Action: "route", Balancer: "other"},
	{When: []fsm.Condition{{Cookie: "beta", Equals: "1"}}, Action: "route", Balancer: "other"},
	{PathPrefix: "/shop/admin", Hosts: []string{"*.example"}, AllowClients: []string{"10.0.0.0/30"}},
	{PathPrefix: "/shop/admin", ClientCertificate: "required"},
	{When: []fsm.Condition{{Query: "a", Equals: "1"}}, Methods: []string{"POST"}, Action: "reject", Status: 403},
	{PathPrefix: "/old", ReplacePrefix: "/shop"},
	{PathRegex: "^/old/x?(.*)", RewritePath: "/shop/$1"},
	{PathRegex: "^/old/x?(.*)", Action: "redirect", To: "https://$host/new/$1"},
	{PathPrefix: "/old", Action: "redirect", To: "/shop", KeepPath: true, Status: 301},
	{PathPrefix: "/api", RedirectToHTTPS: new(true)},
	{PathPrefix: "/api", Action: "files", Root: "/srv"},
	{EncodedSlash: "keep", EncodedBackslash: "keep"},
}

func (c *randomCluster) configure() {
	s := fsm.DefaultSettings()
	s.UseAlias, s.Deterministic = pick(c, "auto", "auto", "auto", "true", "false"), !c.oneIn(4)
	if c.oneIn(2) {
		s.Zones = []fsm.Zone{{Name: "dc1", Networks: []string{"10.1.0.0/16"}}, {Name: "dc2", Networks: []string{"10.2.0.0/16"}}}
	}
	for range c.IntN(5) {
		s.Rules = append(s.Rules, pick(c, sampleRules...))
	}
	if !c.oneIn(4) {
		s.Applications = []fsm.Application{{Context: "/shop", MinWorkers: c.IntN(2), OutlierDetection: true, LeastRequests: c.oneIn(3),
			SlowStart: pick[int64](c, 0, 60_000), SessionTimeout: pick[int64](c, 0, 10_000), SessionCookie: pick(c, "", "", "ROUTEID"),
			Failover: pick(c, nil, nil, nil, new(true), new(false)), IgnoresZones: c.oneIn(8), HealthCheck: fsm.HealthCheck{Path: pick(c, "", "/health")}}}
	}
	c.apply(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s})
}

func (c *randomCluster) register(i int) {
	r, origin := fsm.JVMRoute(fmt.Sprint("w", i)), fsm.FromWorker
	config := &fsm.NodeConfig{Balancer: "mycluster", Type: "http", Host: fmt.Sprintf("10.%d.0.1", pick(c, 0, 1, 1, 2, 2)), Port: 8000 + i,
		Domain: pick(c, "", "d1", "d2"), Cookie: "JSESSIONID", PathParam: "jsessionid", MaxAttempts: 1, WaitWorker: c.IntN(2),
		Sticky: !c.oneIn(15), StickyForce: c.oneIn(5), StickyDrop: c.oneIn(4)}
	if c.oneIn(7) {
		config.Balancer = "other"
	}
	if c.oneIn(12) {
		config.Fixed, config.Cookie, origin = true, "ROUTEID", fsm.FromOperator
	}
	aliases := strings.Fields(pick(c, "a.example", "a.example", "a.example", "a.example localhost", "a.example b.example", "b.example", "*.example", "*"))
	paths := pick(c, []fsm.Path{"/shop"}, []fsm.Path{"/shop", "/api"}, []fsm.Path{"/shop", "/shop/admin"}, []fsm.Path{"/shop", "/"}, []fsm.Path{"/api"})
	c.apply(fsm.Command{Op: fsm.OpConfig, Origin: origin, Route: r, Config: config},
		fsm.Command{Op: fsm.OpEnable, Origin: origin, Route: r, Aliases: aliases, Contexts: paths},
		fsm.Command{Op: fsm.OpStatus, Origin: origin, Route: r, Load: pick(c, 100, 100, 100, 40, 0)})
}

// change makes one change to the state, or to what the replica has observed.
func (c *randomCluster) change() {
	r := c.worker()
	n := c.table.Node(string(r))
	switch kind := c.IntN(14); {
	case kind == 0 || n == nil:
		c.register(c.IntN(c.workers))
	case kind == 1:
		c.apply(fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: r, Load: pick(c, -1, 0, 10, 100)})
	case kind <= 3 && len(n.Record().VHosts) > 0:
		c.apply(fsm.Command{Op: pick(c, fsm.OpEnable, fsm.OpDisable, fsm.OpStop, fsm.OpRemove, fsm.OpRemove), Origin: fsm.FromWorker, Route: r,
			Whole: c.oneIn(3), Aliases: n.Record().VHosts[0].Aliases, Contexts: []fsm.Path{"/shop"}})
	case kind == 4:
		c.apply(fsm.Command{Op: pick(c, fsm.OpDrain, fsm.OpHold, fsm.OpRelease), Origin: fsm.FromOperator, Route: pick(c, r, r, r, ""), Context: pick[fsm.Path](c, "", "/shop")})
	case kind == 5:
		time.Sleep(pick(c, time.Second, 30*time.Second, 6*time.Minute))
		c.apply(fsm.Command{Op: fsm.OpTick, Origin: fsm.FromSystem})
	case kind == 6:
		c.table.SetSuspect(n, !n.Suspect())
		n.Failure.Fail(pick(c, failure.Alive, failure.Silent, failure.Dead), time.Now(), time.Second)
	case kind == 7:
		n.SetSlow(c.oneIn(2))
	case kind <= 9 && c.state.Rollout("/shop") != nil:
		command := c.state.Rollout("/shop").Command(pick(c, fsm.RolloutPromote, fsm.RolloutPromote, fsm.RolloutPromote, fsm.RolloutPause, fsm.RolloutRollBack), fsm.Figures{})
		command.Origin = fsm.FromOperator
		c.apply(command)
	case kind == 10:
		c.configure()
	default:
		health := pick(c, nil, &route.Health{State: route.HealthUnhealthy}, &route.Health{State: route.HealthEjected}, &route.Health{State: route.HealthOutlier})
		for d := range c.table.Deployments() {
			if d.Node == n {
				d.Context.SetChecked(true)
				d.Context.SetHealth(health)
			}
		}
	}
}

func (c *randomCluster) request() (f route.Request, target string) {
	var cookies []string
	for range c.IntN(3) {
		a, b, id := string(c.worker()), string(c.worker()), fmt.Sprint("JSESSIONID=", c.IntN(100))
		cookies = append(cookies, pick(c, id+"."+a, id+"."+a, id+"."+a, id, id+".gone", id+"."+a+"."+b, "JSESSIONID="+a,
			"ROUTEID=."+a, "ROUTEID=."+a+"|."+b, "beta=1", strings.Join(c.cookies, "; ")))
	}
	f = route.NewFacts(pick(c, "a.example", "a.example", "A.example:80", "b.example", "c.example", "unknown"), route.Path{}, cookies)
	f.Method, f.HTTPS, f.Certificate, f.PartialBody = pick(c, "GET", "POST"), c.oneIn(2), c.oneIn(2), c.oneIn(10)
	f.Client, f.MaxConnections = netip.AddrFrom4([4]byte{10, 0, 0, byte(c.IntN(8))}), c.IntN(3)
	if c.oneIn(4) {
		full := c.Uint64()
		f.IsFull = func(n *route.Node, _ *route.Context) bool { return full>>n.Number&1 == 1 }
	}
	if c.oneIn(10) {
		f.Prefer = c.table.Node(string(c.worker()))
	}
	if !c.oneIn(3) {
		return f, "/shop/cart"
	}
	return f, pick(c, "/shop", "/shop", "/old", "/api", "/none") +
		pick(c, "", "/admin", "//admin", "%2Fadmin", "%5Cadmin", "/a%5Cb%2Fc", "/x..", "/../api", "/%61dmin;p/|", "?a=1&a=2", ";jsessionid=1."+string(c.worker()))
}

// send routes a request and its retries as the proxy does, and writes one line for each attempt.
func (c *randomCluster) send(out io.Writer, name string) {
	f, target := c.request()
	var m route.Matched
	_, why := c.table.ParseTarget(&f, &m, target, route.PathOptions{ResolveDots: c.oneIn(2), MergeSlashes: c.oneIn(4)}, nil)
	if why != route.None {
		fmt.Fprintln(out, name, target, why)
		return
	}
	if c.oneIn(2) {
		c.table.Match(&f, &m)
	}
	// These are drawn in advance, so that a changed decision does not change the later requests.
	attempts, status, ends := pick(c, 1, 1, 2, 3), pick(c, 200, 404, 500), c.oneIn(2)
	var tried []*route.Node
	for range attempts {
		x, d := route.Explain(c.table, &f), route.Decide(c.table, &f)
		if strings.Contains(fmt.Sprint(x.Steps), "drawn at random") {
			d = x.Decision
		}
		if d != x.Decision {
			c.t.Fatalf("%s: decided %+v, but explained %+v", name, d, x.Decision)
		}
		fmt.Fprintln(out, name, f.Path.Target, f.Cookies, x.Outcome, d.Path, d.RetryAfter, d.Session, d.Wanted, d.Sticky, d.HasSession(), d.IsDraining(), x.Steps)
		if d.Node == nil {
			return
		}
		if slices.Contains(tried, d.Node) || d.Node.Load() < 0 || d.Node.Record().Hold.Mode == fsm.HoldAll || string(d.Context.Path) != d.Path {
			c.t.Fatalf("%s: %s must not receive the request: %v", name, d.Node.Route, x.Steps)
		}
		d.Begin()
		d.CountInZone(&f)
		d.RecordOutcome(outcome.OfStatus(status))
		c.writeEffects(out, &d, &f)
		if ends {
			d.End()
		}
		f.Avoid(d.Node)
		tried = append(tried, d.Node)
	}
}

// writeEffects writes the cookies that the response sets, and the counters.
func (c *randomCluster) writeEffects(out io.Writer, d *route.Decision, f *route.Request) {
	c.cookies = nil
	for line := range strings.Lines(string(d.AppendCookies(nil, f, route.Response{}))) {
		pair, _, _ := strings.Cut(line, ";")
		c.cookies = append(c.cookies, pair)
	}
	others, newSessions := d.Context.TakeOutcomes()
	fmt.Fprint(out, "\t", c.cookies, others, newSessions)
	for _, s := range c.table.RolloutOutcomes() {
		fmt.Fprint(out, s.Old.All(), s.Old.Drawn, s.New.All(), s.New.Drawn)
	}
	fmt.Fprintln(out)
}
