package route_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// The digest of the decisions in the first frozenClusters clusters.
const (
	frozenClusters = 1000
	frozenDigest   = "e5101786d22f35de53c8354e1b98027c94f49b6ee3299e55b29868a57387b595"
)

// TestRoutingInTransitionIsFrozen pins which workers can receive a request until an upgrade is finalized. The
// decisions are those of 0.8.0, except for sessions on a worker without names (see keepSession). To see what has changed, use
// -decisions and -clusters as for TestRandomDecisions.
func TestRoutingInTransitionIsFrozen(t *testing.T) {
	var out bytes.Buffer
	for seed := range max(frozenClusters, *clusterCount) {
		synctest.Test(t, func(t *testing.T) {
			c := newAliasCluster(t, seed)
			for i := range 20 {
				c.change()
				c.send(&out, fmt.Sprintf("%d.%d", seed, i))
			}
		})
		if seed+1 != frozenClusters {
			continue
		}
		if got := fmt.Sprintf("%x", sha256.Sum256(out.Bytes())); got != frozenDigest {
			t.Errorf("the digest of the decisions is %s, want %s", got, frozenDigest)
		}
	}
	if *decisionsFile == "" {
		return
	}
	if err := os.WriteFile(*decisionsFile, out.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

// An aliasCluster varies host names, and omits the features that only choose among a site's workers.
type aliasCluster struct {
	*randomCluster
	names []string // lists of host names; a cluster has few, so that workers, settings and requests share them
}

func newAliasCluster(t *testing.T, seed int) aliasCluster {
	c := aliasCluster{randomCluster: &randomCluster{Rand: rand.New(rand.NewPCG(uint64(seed), 1)), t: t, state: fsm.New()}}
	c.table, c.workers = route.Compile(c.state, route.Options{}), 2+c.IntN(4)
	for range 1 + c.IntN(3) {
		c.names = append(c.names, c.oneOf("a.example", "a.example www.a.example", "www.a.example", "a.example b.example",
			"b.example", "*.example", "*.a.example", "shop2", "intranet", "w1.example"))
	}
	c.apply(fsm.Command{Op: fsm.OpSchema, Version: 9}, fsm.Command{Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: "test"})
	c.configure()
	for i := range c.workers - 1 {
		c.register(i)
	}
	return c
}

func (c aliasCluster) oneOf(list ...string) string { return pick(c.randomCluster, list...) }
func (c aliasCluster) hosts() []string             { return strings.Fields(c.oneOf(c.names...)) }
func (c aliasCluster) host() string                { return c.oneOf(c.hosts()...) }
func (c aliasCluster) path() fsm.Path              { return fsm.Path(c.oneOf("/", "/", "/shop", "/shop", "/api")) }

func (c aliasCluster) configure() {
	s := fsm.DefaultSettings()
	s.UseAlias = c.oneOf("auto", "auto", "auto", "auto", "true", "false")
	for _, path := range []string{"/", "/shop", "/api"} {
		item := fsm.Application{Context: path, MinWorkers: c.IntN(2), Balancer: c.oneOf("", "", "", "other")}
		if !c.oneIn(5) {
			item.Hosts = c.hosts()
		}
		if c.oneIn(3) {
			s.Applications = append(s.Applications, item)
		}
	}
	if c.oneIn(8) {
		s.Rules = append(s.Rules, fsm.Rule{Hosts: c.hosts(), Action: "route", Balancer: "other"})
	}
	if c.oneIn(8) {
		s.Rules = append(s.Rules, fsm.Rule{Hosts: c.hosts(), PathPrefix: "/api", Action: "reject", Status: 403})
	}
	c.apply(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s})
}

// register starts a worker, or adds a virtual host to it.
func (c aliasCluster) register(i int) {
	r, origin := fsm.JVMRoute(fmt.Sprint("w", i)), fsm.FromWorker
	config := &fsm.NodeConfig{Balancer: "mycluster", Type: "http", Host: "10.0.0.1", Port: 8000 + i, Cookie: "JSESSIONID", PathParam: "jsessionid", Sticky: true}
	if c.oneIn(8) {
		config.Balancer = "other"
	}
	names := c.oneOf(c.names...)
	aliases := c.oneOf("localhost", "localhost", "default-host localhost "+string(r), names, "localhost "+names, "localhost "+names, "localhost "+strings.ToUpper(c.host()))
	if c.oneIn(8) {
		config.Fixed, origin, aliases = true, fsm.FromOperator, c.oneOf("*", names)
	}
	c.apply(fsm.Command{Op: fsm.OpConfig, Origin: origin, Route: r, Config: config})
	for range 1 + c.IntN(2) {
		c.apply(fsm.Command{Op: fsm.OpEnable, Origin: origin, Route: r, Aliases: strings.Fields(aliases), Contexts: []fsm.Path{c.path()}})
	}
	if !c.oneIn(4) {
		c.apply(fsm.Command{Op: fsm.OpStatus, Origin: origin, Route: r, Load: 100})
	}
}

// change draws the same random numbers whatever the state is, so that one difference causes no others.
func (c aliasCluster) change() {
	i := c.IntN(c.workers)
	r := fsm.JVMRoute(fmt.Sprint("w", i))
	leave := fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: r, Whole: true}
	switch c.IntN(12) {
	case 0, 1:
		c.register(i)
	case 2, 3:
		c.apply(leave)
		c.register(i)
	case 4:
		c.apply(leave)
	case 5:
		c.apply(fsm.Command{Op: fsm.OpExpire, Origin: fsm.FromSystem, Route: r})
	case 6, 7:
		c.apply(fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: r, Load: 100})
	case 8, 9:
		c.apply(fsm.Command{Op: pick(c.randomCluster, fsm.OpDrain, fsm.OpHold, fsm.OpRelease), Origin: fsm.FromOperator,
			Route: pick(c.randomCluster, r, ""), Alias: c.oneOf("", "localhost", c.host(), c.host()), Context: c.path()})
	case 10:
		time.Sleep(pick(c.randomCluster, 30*time.Second, 6*time.Minute))
		c.apply(fsm.Command{Op: fsm.OpTick, Origin: fsm.FromSystem})
	default:
		c.configure()
	}
}

// send writes the application of a random request, and the workers that can receive it.
func (c aliasCluster) send(out io.Writer, name string) {
	host := strings.Replace(c.oneOf(c.host(), c.host(), c.host(), c.host()+":80", "www."+c.host(), "localhost", "unknown"), "*", "x", 1)
	target := string(c.path()) + c.oneOf("", ";jsessionid=1."+string(c.worker()))
	path, _ := route.ParsePath(target, route.PathOptions{})
	f := route.NewFacts(host, path, nil)
	x := route.Explain(c.table, &f)
	d := &x.Decision
	fmt.Fprintf(out, "%s %s%s status=%d path=%s held=%t sticky=%t", name, host, target, d.Status, d.Path, d.OnHold != nil, d.Sticky)
	fmt.Fprint(out, " application=", c.table.ApplicationOf(&f, d))
	for _, worker := range x.Candidates(time.Now().UnixMilli()) {
		fmt.Fprint(out, " ", worker.Route, ":", worker.Status)
	}
	fmt.Fprintln(out)
}
