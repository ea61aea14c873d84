package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// teamSites returns the settings command for sites of the balancer "team", each written as HOST,HOST/PATH.
func teamSites(urls ...string) Command {
	settings := DefaultSettings()
	for _, url := range urls {
		hosts, path, _ := strings.Cut(url, "/")
		settings.Sites = append(settings.Sites, Site{Hosts: strings.Split(hosts, ","), Path: "/" + path, Balancer: "team"})
	}
	return Command{Op: OpSettings, Settings: &settings}
}

func configInBalancer(balancer string) Command {
	return Command{Op: OpConfig, Origin: FromWorker, Route: "w1", Config: &NodeConfig{Type: "http", Host: "10.0.0.1", Port: 8080, Balancer: balancer}}
}

func teamMessage(op Op, alias string, paths ...Path) Command {
	return Command{Op: op, Origin: FromWorker, Route: "w1", Aliases: []string{alias}, Contexts: paths}
}

func listVHosts(vhosts []VHost) string {
	var list []string
	for _, v := range vhosts {
		for _, c := range v.Contexts {
			list = append(list, strings.Join(v.Aliases, ",")+string(c.Path))
		}
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

func TestSitesSelectTheContextsOfAWorker(t *testing.T) {
	wildFly := []Command{teamMessage(OpEnable, "localhost", "/", "/a", "/a/b", "/ab")}
	twoHosts := []Command{teamMessage(OpEnable, "X", "/"), teamMessage(OpEnable, "y", "/", "/a")}
	for name, c := range map[string]struct {
		sites            []string
		rules            []Rule
		messages         []Command
		routed, unrouted string
	}{
		"whole host":                 {[]string{"x,y/"}, nil, wildFly, "x,y/ x,y/a x,y/a/b x,y/ab", ""},
		"path":                       {[]string{"x/a"}, nil, wildFly, "x/a x/a/b", "localhost/ localhost/ab"},
		"part of a context":          {[]string{"x/ab/admin"}, nil, wildFly, "x/ab", "localhost/ localhost/a localhost/a/b"},
		"nested sites":               {[]string{"x/", "x,y/a"}, nil, wildFly, "x,y/a x,y/a/b x/ x/ab", ""},
		"rewrite":                    {[]string{"x/shop"}, []Rule{{PathPrefix: "/shop", ReplacePrefix: "/ab"}}, wildFly, "x/ x/ab", "localhost/a localhost/a/b"},
		"another host's rewrite":     {[]string{"x/ab"}, []Rule{{Hosts: []string{"y"}, PathPrefix: "/ab", ReplacePrefix: "/"}}, wildFly, "x/ab", "localhost/ localhost/a localhost/a/b"},
		"rule for the balancer":      {[]string{"x/a"}, []Rule{{PathPrefix: "/ab", Action: "route", Balancer: "team"}}, wildFly, "x/a x/a/b x/ab", "localhost/"},
		"several virtual hosts":      {[]string{"www,x/", "z/"}, nil, twoHosts, "www,x/", "y/ y/a"},
		"their shutdown":             {[]string{"x/"}, nil, append(twoHosts, teamMessage(OpRemove, "x", "/")), "", "y/ y/a"},
		"removal by the site's name": {[]string{"x/a"}, nil, append(wildFly, teamMessage(OpRemove, "x", "/a")), "x/a/b", "localhost/ localhost/ab"},
	} {
		declare := teamSites(c.sites...)
		declare.Settings.Rules = c.rules
		s := mustAccept(t, mustAccept(t, raisedState(t, declaredSitesSchema), declare, configInBalancer("team")), c.messages...)
		n := s.Node("w1")
		if routed, unrouted := listVHosts(n.VHosts), listVHosts(s.UnroutedContexts(n)); routed != c.routed || unrouted != c.unrouted {
			t.Errorf("%s: got %q and unrouted %q, want %q and %q", name, routed, unrouted, c.routed, c.unrouted)
		}
		if len(s.Hosts()) > 0 {
			t.Errorf("%s: %q are remembered", name, s.Hosts())
		}
	}
}

func TestDefaultVHostServesTheSitesUnlessAnotherIsMeantForOne(t *testing.T) {
	up := func(alias string) Command { return teamMessage(OpEnable, alias, Path("/"+alias)) }
	down := func(alias string) Command { return teamMessage(OpRemove, alias, Path("/"+alias)) }
	const both = "*.y/localhost x/localhost"
	for name, c := range map[string]struct {
		messages     []Command
		before, want string // before schema version 10, and from it on
	}{
		"a second virtual host":         {[]Command{up("localhost"), up("tools")}, "", both},
		"the second registers first":    {[]Command{up("tools"), up("default-host")}, "", "*.y/default-host x/default-host"},
		"the second is undeployed":      {[]Command{up("localhost"), up("tools"), down("tools")}, "", both},
		"the default one is undeployed": {[]Command{up("localhost"), up("tools"), down("localhost")}, "", ""},
		"the default one returns":       {[]Command{up("localhost"), up("tools"), down("localhost"), up("localhost")}, "", both},
		"none is the default one":       {[]Command{up("app"), up("tools")}, "", ""},
		"one site has registered":       {[]Command{up("localhost"), up("tools"), up("x")}, "x/x", "x/x"},
		"a site is undeployed":          {[]Command{up("localhost"), up("x"), up("tools"), down("x")}, "", ""},
		"only the default one is left":  {[]Command{up("localhost"), up("x"), down("x")}, "", ""},
		"a name below a site's domain":  {[]Command{up("localhost"), up("a.y")}, "", ""},
	} {
		for schema, want := range map[uint16]string{explicitSchema - 1: c.before, explicitSchema: c.want} {
			s := mustAccept(t, raisedState(t, schema), teamSites("x/", "*.y/"), configInBalancer("team"))
			for _, message := range c.messages { // each step starts from a snapshot
				var err error
				s, err = ReadSnapshot(bytes.NewReader(snapshotBytes(t, mustAccept(t, s, message))))
				if err != nil {
					t.Fatal(err)
				}
			}
			if got := listVHosts(s.Node("w1").VHosts); got != want {
				t.Errorf("%s, schema %d: got %q, want %q", name, schema, got, want)
			}
		}
	}
}

func TestHoldFollowsTheDefaultVHostIntoItsFirstSite(t *testing.T) {
	drain := Command{Op: OpDrain, Origin: FromOperator, By: "ops", Route: "w1", Alias: "localhost", Context: "/"}
	s := mustAccept(t, raisedState(t, explicitSchema), configInBalancer("team"),
		teamMessage(OpEnable, "localhost", "/"), teamMessage(OpEnable, "tools", "/"), drain, teamSites("x/"))
	if c := s.Node("w1").Context("x", "/"); c == nil || c.Hold.Mode == HoldNone {
		t.Errorf("the site's context is %+v", c)
	}
}

func TestRuleThatSelectsTheBalancerReachesTheTargetOfARewrite(t *testing.T) {
	for name, c := range map[string]struct {
		hosts   []string // of the rule that selects the balancer for /old
		rewrite Rule
		want    string
	}{
		"the same path":    {nil, Rule{PathPrefix: "/old", ReplacePrefix: "/new"}, "x/a x/new"},
		"another path":     {nil, Rule{PathPrefix: "/other", ReplacePrefix: "/new"}, "x/a"},
		"one of all hosts": {nil, Rule{Hosts: []string{"z"}, PathPrefix: "/old", ReplacePrefix: "/new"}, "x/a x/new"},
		"the same host":    {[]string{"y"}, Rule{Hosts: []string{"y"}, PathPrefix: "/old", ReplacePrefix: "/new"}, "x/a x/new"},
		"a different host": {[]string{"y"}, Rule{Hosts: []string{"z"}, PathPrefix: "/old", ReplacePrefix: "/new"}, "x/a"},
	} {
		declare := teamSites("x/a")
		declare.Settings.Rules = []Rule{c.rewrite, {Hosts: c.hosts, PathPrefix: "/old", Action: "route", Balancer: "team"}}
		s := mustAccept(t, raisedState(t, declaredSitesSchema), declare, configInBalancer("team"), teamMessage(OpEnable, "localhost", "/a", "/new"))
		if got := listVHosts(s.Node("w1").VHosts); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWorkerOfABalancerWithoutSitesHasNoUnroutedContexts(t *testing.T) {
	s := mustAccept(t, raisedState(t, declaredSitesSchema), teamSites("x/a"), configInBalancer("other"), teamMessage(OpEnable, "localhost", "/b"))
	if unrouted := s.UnroutedContexts(s.Node("w1")); unrouted != nil {
		t.Errorf("got %v", unrouted)
	}
}

func TestNumberOfSitesIsLimited(t *testing.T) {
	var sites []Site
	for i := range MaxSites + 1 {
		sites = append(sites, Site{Hosts: []string{"x" + strconv.Itoa(i)}, Path: "/", Balancer: "team"})
	}
	if why := checkSites(sites[:MaxSites]); why != "" {
		t.Errorf("at the limit: %s", why)
	}
	if why := checkSites(sites); why != "too many sites: the limit is "+strconv.Itoa(MaxSites) {
		t.Errorf("above the limit: got %q", why)
	}
}

func TestInvalidSitesAreRejected(t *testing.T) {
	ofDefault := teamSites("x/")
	ofDefault.Settings.DefaultBalancer = "Team"
	for want, c := range map[string]Command{
		"x/a twice": teamSites("x/a", "y,x/a"), "invalid hosts": teamSites("*/"), "invalid path": teamSites("x/a/"), "default_balancer": ofDefault,
	} {
		if _, why := try(t, raisedState(t, declaredSitesSchema), c); !strings.Contains(why, want) {
			t.Errorf("got %q, want %q", why, want)
		}
	}
	if _, r := Preview(raisedState(t, 7), teamSites("x/")); r.Mess != needsUpgrade("sites") {
		t.Errorf("schema 7: got %q", r.Mess)
	}
}

func TestSiteNeedsHostsThatAreAllWellFormed(t *testing.T) {
	s := raisedState(t, declaredSitesSchema)
	longest := strings.Repeat("a", MaxAlias)
	mustAccept(t, s, teamSites("x,"+longest+"/"))
	for name, hosts := range map[string][]string{
		"no hosts":      nil,
		"an empty host": {"x", ""},
		"all hosts":     {"x", "*"},
		"a long host":   {"x", longest + "a"},
		"markup":        {"x", "<y>"},
		"upper case":    {"x", "Y"},
	} {
		c := teamSites("x/")
		c.Settings.Sites[0].Hosts = hosts
		if _, why := try(t, s, c); !strings.Contains(why, "invalid hosts") {
			t.Errorf("%s: got %q, want invalid hosts", name, why)
		}
	}
}

func TestChangeOfNamesKeepsTheSlowStartAndTheID(t *testing.T) {
	withSlowStart := func(urls ...string) Command {
		c := teamSites(urls...)
		c.Settings.Applications = []Application{{Context: "/", SlowStart: 60_000}}
		return c
	}
	s := mustAccept(t, raisedState(t, declaredSitesSchema), withSlowStart(), configInBalancer("team"),
		teamMessage(OpEnable, "localhost", "/"), Command{Op: OpStatus, Route: "w1", Load: 50})
	want := s.Node("w1").VHosts[0]
	for _, c := range []Command{withSlowStart("x/"), withSlowStart("z/", "x,y/"), teamMessage(OpEnable, "localhost", "/a")} {
		s = mustAccept(t, s, c)
		if got := s.Node("w1").vhostFor([]string{"x"}); got.ID != want.ID || got.Contexts[0].Ramp != want.Contexts[0].Ramp {
			t.Errorf("got %+v, want the ID and the ramp of %+v", got, want)
		}
	}
}

func TestOutageFollowsTheSite(t *testing.T) {
	register := []Command{configInBalancer("team"), teamMessage(OpEnable, "localhost", "/", "/a")}
	s := mustAccept(t, mustAccept(t, raisedState(t, declaredSitesSchema), register...), Command{Op: OpExpire, Route: "w1"}, teamSites("x/a"))
	if got := describeOutages(s); got != "x/a" {
		t.Errorf("after the declaration: got %q", got)
	}
	if got := describeOutages(mustAccept(t, s, register...)); got != "" {
		t.Errorf("after the worker's return: got %q", got)
	}
}

// Whatever the sites, a worker must find what it has registered, or it would register again endlessly.
func TestSitesNeverChangeARegistration(t *testing.T) {
	describe := func(n *Node) string {
		if n == nil {
			return ""
		}
		return fmt.Sprint(n.AsRegistered().VHosts)
	}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		plain := mustAccept(t, raisedState(t, declaredSitesSchema), teamSites())
		s := plain
		for step := range 40 {
			c := randomSiteCommand(random)
			s, _ = Preview(s, c)
			if c.Op != OpSettings {
				plain, _ = Preview(plain, c)
			}
			n := s.registeredNode("w1")
			if got, want := describe(n), describe(plain.registeredNode("w1")); got != want {
				t.Fatalf("seed %d, step %d: registered %s, want %s", seed, step, got, want)
			}
			if _, r := Preview(s, c); r.Changed && c.Op != OpStatus {
				t.Fatalf("seed %d, step %d: repeating %s changes the state", seed, step, c.Op)
			}
			if n != nil && (n.registered != nil) != s.hasSites(n.Config.Balancer) {
				t.Fatalf("seed %d, step %d: the worker is not resolved with the current sites", seed, step)
			}
		}
		read, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s)))
		if err != nil || read.Hash() != s.HashFromNothing() || describe(read.Node("w1")) != describe(s.Node("w1")) {
			t.Fatalf("seed %d: the snapshot differs: %v", seed, err)
		}
		empty := raisedState(t, MinSchema)
		restored := empty.PreviewAll(empty.PlanRestore(s, func(JVMRoute) bool { return false }).Commands)
		if !sameWorker(restored.registeredNode("w1"), s.registeredNode("w1")) {
			t.Fatalf("seed %d: the restore differs", seed)
		}
	}
}

func randomSiteCommand(random *rand.Rand) Command {
	alias := []string{"localhost", "localhost", "*.example"}[random.IntN(3)]
	path := []Path{"/", "/a", "/a/b"}[random.IntN(3)]
	choices := []Command{
		teamSites(), teamSites("x.example/"), teamSites("y.example,x.example/a", "z/"),
		configInBalancer("team"), configInBalancer("team"), configInBalancer("other"),
		teamMessage(OpEnable, alias, path), teamMessage(OpEnable, alias, path), teamMessage(OpEnable, alias, path),
		teamMessage(OpStop, alias, path), teamMessage(OpRemove, alias, path),
		{Op: OpDisable, Route: "w1", Whole: true}, {Op: OpRemove, Route: "w1", Whole: true},
		{Op: OpStatus, Route: "w1", Load: 50}, {Op: OpExpire, Route: "w1"},
	}
	return choices[random.IntN(len(choices))]
}

func TestUndeployingEndsTheOutageOfEachSiteOfTheContext(t *testing.T) {
	for name, c := range map[string]struct {
		aliases []string // one for each virtual host; the first one loses the context
		want    string
	}{
		"one virtual host":      {[]string{"localhost"}, ""},
		"several virtual hosts": {[]string{"z", "*.example"}, "x.example/a"},
		"wildcard":              {[]string{"*.example", "z"}, "z/a"},
	} {
		s := mustAccept(t, raisedState(t, declaredSitesSchema), teamSites("x.example/", "z/"), configInBalancer("team"))
		for _, alias := range c.aliases {
			s = mustAccept(t, s, teamMessage(OpEnable, alias, "/", "/a"))
		}
		s = mustAccept(t, s, Command{Op: OpExpire, Route: "w1"}, configInBalancer("team"))
		for _, alias := range c.aliases {
			s = mustAccept(t, s, teamMessage(OpEnable, alias, "/"), teamMessage(OpStop, alias, "/a"))
		}
		s = mustAccept(t, s, teamMessage(OpRemove, c.aliases[0], "/a"))
		if got := describeOutages(s); got != c.want {
			t.Errorf("%s: got the outages %q, want %q", name, got, c.want)
		}
	}
}

func TestChangeOfSettingsLeavesAnOutageWithItsSite(t *testing.T) {
	toTeam := []Rule{{PathPrefix: "/a", Action: "route", Balancer: "team"}}
	for name, c := range map[string]struct {
		before, after []string
		rules         []Rule
		want          string
	}{
		"retired":            {[]string{"x/", "z/"}, []string{"z/"}, nil, "z/"},
		"renamed":            {[]string{"x/", "z/"}, []string{"z/", "y/"}, nil, "z/ y/a"},
		"selected by a rule": {[]string{"x/b"}, []string{"x/b"}, toTeam, "x/a"},
	} {
		before, after := teamSites(c.before...), teamSites(c.after...)
		before.Settings.Rules, after.Settings.Rules = c.rules, c.rules
		after.Settings.RemoveDelay++
		s := mustAccept(t, raisedState(t, declaredSitesSchema), before, configInBalancer("team"),
			teamMessage(OpEnable, "x", "/a"), teamMessage(OpEnable, "z", "/"), Command{Op: OpExpire, Route: "w1"}, after)
		if got := describeOutages(s); got != c.want {
			t.Errorf("%s: got the outages %q, want %q", name, got, c.want)
		}
	}
}
