package fsm_test

import (
	"encoding/json"
	"reflect"

	"github.com/quorate/quorate/fsm"
)

// This file generates the commands of TestRandomCommandsMatchRelease for release 0.5.0 and later. It
// must compile with each of them, and give each the sequence that it has recorded. Generate a feature
// of a later schema version only if maxSchema has reached that version, and draw no random number for
// it otherwise. Use its fields and methods through setField, decodeField and callMethod.

// A deploymentGenerator mixes the commands of a commandGenerator with the sequences that workers and
// operators send. Independent commands rarely complete a rollout or restart a worker.
type deploymentGenerator struct {
	*commandGenerator
	pending []fsm.Command
	backup  *fsm.State
	restore restoreSource
	vhosts  [][]string // the aliases of the few virtual hosts in this run
}

func newDeploymentGenerator(base *commandGenerator, restore restoreSource) *deploymentGenerator {
	g := &deploymentGenerator{commandGenerator: base, backup: base.state, restore: restore}
	g.vhosts = listOf(g, func() []string {
		return choose(g, []string{"localhost"}, []string{"a.example"}, []string{"a.example", "localhost"},
			[]string{"b.example", "localhost"}, []string{"a.example", "b.example"}, []string{"shop2", "localhost"})
	})
	return g
}

// setField sets a field that earlier releases lack.
func setField(record any, name string, value any) {
	reflect.ValueOf(record).Elem().FieldByName(name).Set(reflect.ValueOf(value))
}

// decodeField sets a field whose type earlier releases lack.
func decodeField(record any, name, jsonValue string) {
	field := reflect.ValueOf(record).Elem().FieldByName(name)
	err := json.Unmarshal([]byte(jsonValue), field.Addr().Interface())
	if err != nil {
		panic(err)
	}
}

// callMethod calls a method that earlier releases lack.
func callMethod(c *fsm.Command, name string) {
	reflect.ValueOf(c).MethodByName(name).Call(nil)
}

func (g *deploymentGenerator) next() fsm.Command {
	for len(g.pending) == 0 {
		g.addSequence()
	}
	c := g.pending[0]
	g.pending = g.pending[1:]
	if g.oneIn(30) {
		g.disturb(&c)
	}
	return c
}

func (g *deploymentGenerator) add(origin fsm.Origin, commands ...fsm.Command) {
	for _, c := range commands {
		c.Origin = origin
		if origin == fsm.FromOperator {
			c.By, c.Reason = "ops", choose(g, "", "ticket 1")
		}
		g.pending = append(g.pending, c)
	}
}

// addSchema10Sequence is set by random_schema10_test.go.
var addSchema10Sequence func(*deploymentGenerator)

func (g *deploymentGenerator) addSequence() {
	if g.maxSchema >= 10 && g.oneIn(8) {
		addSchema10Sequence(g)
		return
	}
	if g.maxSchema >= 10 && g.oneIn(20) {
		g.replaceVHost()
		return
	}
	if g.maxSchema >= 10 && g.oneIn(15) {
		g.startTCPWorker(g.route())
		return
	}
	if g.maxSchema >= 9 && g.oneIn(10) {
		choose(g, g.setCookieDomain, g.addDeployToken, g.useDNSChallenge)()
		return
	}
	if g.maxSchema >= 8 && g.oneIn(8) {
		g.addSchema8Sequence()
		return
	}
	switch n := g.below(100); {
	case n < 20:
		g.pending = append(g.pending, g.commandGenerator.next())
	case n < 36:
		g.startWorker(g.route())
	case n < 42:
		g.stopWorker(g.route())
	case n < 43:
		for _, node := range g.state.Nodes() {
			g.stopWorker(node.Route)
		}
	case n < 73:
		g.changeRollout()
	case n < 85:
		g.changeHold()
	case n < 89:
		g.changeRoll()
	case n < 92:
		g.changeSettings()
	case n < 95:
		names := listOf(g, g.hostName)
		g.add(fsm.FromOperator, choose(g, fsm.RememberHosts(names...), fsm.ForgetHosts(names...)))
	case n < 96:
		token := g.token()
		token.Expires = g.state.Time() + 1000
		g.add(fsm.FromOperator, fsm.Command{Op: fsm.OpToken, Token: token})
	case n < 97:
		c := fsm.Command{Op: fsm.OpSchema, Version: min(g.state.Schema()+1, g.maxSchema)}
		c.Aliases = []string{g.hostName()} // the initial host names
		g.add(fsm.FromSystem, c)
	case n < 98:
		g.add(fsm.FromOperator, fsm.Command{Op: fsm.OpToken + fsm.Op(1+g.below(4))}) // lacks its payload
	case n < 99:
		g.backup = g.state
	default:
		g.pending = g.restore(g.state, g.backup) // the only source of valid LOST-DOMAIN commands
	}
}

func (g *deploymentGenerator) addSchema8Sequence() {
	if g.state.Schema() < 8 && !g.oneIn(4) {
		return
	}
	choose(g, g.stopOneVersion, g.changeZoneHold, g.declareSites)()
}

// stopOneVersion adds the messages of a Tomcat that undeploys a parallel version.
func (g *deploymentGenerator) stopOneVersion() {
	stop := fsm.Command{Op: fsm.OpStop, Route: g.route(), Aliases: choose(g, g.vhosts...), Contexts: []fsm.Path{g.context()}}
	enable := stop
	enable.Op = fsm.OpEnable
	callMethod(&stop, "SetForOneVersion")
	g.add(fsm.FromWorker, stop)
	if g.oneIn(2) {
		g.add(fsm.FromWorker, fsm.Command{Op: fsm.OpStatus, Route: stop.Route, Load: 50})
	}
	if g.oneIn(2) {
		g.add(fsm.FromWorker, enable)
	}
}

func (g *deploymentGenerator) changeZoneHold() {
	c := fsm.Command{Op: choose(g, fsm.OpDrain, fsm.OpHold, fsm.OpRelease), Route: g.route()}
	if g.oneIn(3) {
		c.Context = g.context()
	}
	callMethod(&c, "SetForZone")
	g.add(fsm.FromOperator, c)
}

func (g *deploymentGenerator) declareSites() {
	s := fsm.DefaultSettings()
	decodeField(&s, "Sites", choose(g,
		`[]`,
		`[{"Hosts": ["a.example"], "Path": "/", "Balancer": "two"}]`,
		`[{"Hosts": ["b.example", "a.example"], "Path": "/x", "Balancer": "two"}]`,
		`[{"Hosts": ["a.example"], "Path": "/", "Balancer": "two"}, {"Hosts": ["*.example"], "Path": "/x", "Balancer": "two"}]`,
		`[{"Hosts": ["a.example"], "Path": "/", "Balancer": "mycluster"}]`,
	))
	if g.oneIn(3) {
		s.Rules = []fsm.Rule{{PathPrefix: "/poll"}}
		setField(&s.Rules[0], "Judge", new(false))
	}
	g.add(fsm.FromOperator, fsm.Command{Op: fsm.OpSettings, Settings: &s})
}

// replaceVHost makes later workers register aliases that schema version 10 treats differently.
func (g *deploymentGenerator) replaceVHost() {
	g.vhosts[g.below(len(g.vhosts))] = choose(g, []string{"default-host"}, []string{"default-host", "localhost", "example.com"},
		[]string{"localhost", "node7"}, []string{"localhost", "A.example:80", "node8"}, []string{"tools.internal"}, []string{"localhost"})
}

func (g *deploymentGenerator) setCookieDomain() {
	s := fsm.DefaultSettings()
	s.Applications = []fsm.Application{{Context: "/x"}}
	setField(&s.Applications[0], "CookieDomain", choose(g, "a.example", "example", "not a domain"))
	g.add(fsm.FromOperator, fsm.Command{Op: fsm.OpSettings, Settings: &s})
}

// addDeployToken adds a token that has the deploy role, a balancer, or both. Only the last is valid.
func (g *deploymentGenerator) addDeployToken() {
	token := g.token()
	token.Role = choose(g, "deploy", "deploy", "view")
	setField(token, "Balancer", choose(g, "mycluster", "two", ""))
	g.add(fsm.FromOperator, fsm.Command{Op: fsm.OpToken, Token: token})
}

// useDNSChallenge adds ACME settings, and the record of a pending DNS-01 challenge for their host.
func (g *deploymentGenerator) useDNSChallenge() {
	host := choose(g, "a.example", "*.a.example")
	s := fsm.DefaultSettings()
	s.ACME = fsm.ACMESettings{Hosts: []string{host}, AcceptTerms: true}
	s.ACME.Challenges = choose(g, nil, []string{"dns-01"}, []string{"http-01", "tls-alpn-01", "dns-01"})
	g.add(fsm.FromOperator, fsm.Command{Op: fsm.OpSettings, Settings: &s})

	record := g.state.ACMERecord(host)
	setField(&record, "TXTName", "_acme-challenge.a.example")
	setField(&record, "TXTValue", choose(g, "", "digest"))
	g.add(fsm.FromSystem, record.WriteCommand(""))
}

func (g *deploymentGenerator) hostName() string {
	return choose(g, "a.example", "a.example", "b.example", "shop2", "localhost", "")
}

func (g *deploymentGenerator) context() fsm.Path { return choose[fsm.Path](g, "/x", "/x", "/x", "/") }

// selector returns an alias of a virtual host, or "" for all.
func (g *deploymentGenerator) selector() string {
	return choose(g, "", choose(g, choose(g, g.vhosts...)...))
}

// usesFeatureOf reports whether to use a feature of a schema version. It rarely does so too early.
func (g *deploymentGenerator) usesFeatureOf(schema uint16) bool {
	return g.oneIn(4) && (g.state.Schema() >= schema || g.oneIn(8))
}

func (g *deploymentGenerator) sometimesSkipJudgement(deployment any) {
	if g.maxSchema >= 7 && g.usesFeatureOf(7) {
		setField(deployment, "SkipsJudgement", true)
	}
}

func (g *deploymentGenerator) startWorker(route fsm.JVMRoute) {
	config := g.nodeConfig(route)
	config.Domain = choose(g, "blue", "blue", "green", "green", "")
	if g.usesFeatureOf(6) {
		config.Zone = "east"
	}
	if g.maxSchema >= 8 && g.oneIn(4) {
		config.Balancer = "two"
	}
	origin := fsm.FromWorker
	if config.Fixed {
		origin = fsm.FromOperator
	}
	g.add(origin, fsm.Command{Op: fsm.OpConfig, Route: route, Config: config})
	for range choose(g, 1, 1, 1, 2) {
		g.add(origin, fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: choose(g, g.vhosts...), Contexts: listOf(g, g.context)})
	}
	g.add(origin, fsm.Command{Op: fsm.OpStatus, Route: route, Load: 50})
}

// startTCPWorker registers a TCP worker, which often has the route of another worker, and sometimes restricts its application.
func (g *deploymentGenerator) startTCPWorker(route fsm.JVMRoute) {
	config := g.nodeConfig(route)
	config.Type = "tcp"
	config.Balancer = choose(g, "mycluster", "two")
	path := fsm.Path("/tcp:" + config.Balancer)
	g.add(fsm.FromOperator,
		fsm.Command{Op: fsm.OpConfig, Route: route, Config: config, Gone: []fsm.JVMRoute{route}},
		fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: []string{"*"}, Contexts: []fsm.Path{path}},
		fsm.Command{Op: fsm.OpStatus, Route: route, Load: 50})
	if g.oneIn(3) {
		g.add(fsm.FromOperator, fsm.Command{Op: choose(g, fsm.OpDrain, fsm.OpHold, fsm.OpRelease), Route: choose(g, route, ""), Context: path})
	}
}

func (g *deploymentGenerator) stopWorker(route fsm.JVMRoute) {
	switch g.below(4) {
	case 0:
		g.add(fsm.FromSystem, fsm.Command{Op: fsm.OpExpire, Route: route})
	case 1:
		g.add(fsm.FromWorker, fsm.Command{Op: fsm.OpRemove, Route: route, Aliases: choose(g, g.vhosts...), Contexts: listOf(g, g.context)})
	default:
		g.add(fsm.FromWorker, fsm.Command{Op: fsm.OpRemove, Route: route, Whole: true})
	}
}

func (g *deploymentGenerator) changeRollout() {
	var c fsm.Command
	if current := g.state.Rollouts(); len(current) == 0 || g.oneIn(5) {
		c = g.newRollout().Command(fsm.RolloutStart, fsm.Figures{})
	} else {
		action := choose(g, fsm.RolloutPromote, fsm.RolloutPromote, fsm.RolloutPromote, fsm.RolloutFinish, fsm.RolloutFinish,
			fsm.RolloutRollBack, choose(g, fsm.RolloutPause, fsm.RolloutResume))
		c = choose(g, current...).Command(action, fsm.Figures{})
	}
	g.sometimesSkipJudgement(c.Rollout)
	g.sometimesSetGone(&c)
	g.add(choose(g, fsm.FromOperator, fsm.FromOperator, fsm.FromSystem), c)
}

func (g *deploymentGenerator) newRollout() *fsm.Rollout {
	r := &fsm.Rollout{Path: g.context(), Alias: g.selector(), Balancer: "mycluster", Domain: choose(g, "blue", "green", "green", "")}
	r.Plan = fsm.RolloutPlan{Steps: choose(g, []int{100}, []int{100}, []int{10, 100}), HoldOnFailure: g.oneIn(3)}
	r.Unnamed, r.ReusesWorkers = r.Alias == "" && g.usesFeatureOf(6), g.usesFeatureOf(6)
	if r.Domain == "" {
		r.NewWorkers = []fsm.JVMRoute{g.route()}
	}
	if g.usesFeatureOf(6) {
		r.Deadline = g.state.Time() + 5000
	}
	if g.maxSchema >= 8 && g.oneIn(3) {
		r.Balancer = "two"
	}
	return r
}

func (g *deploymentGenerator) changeHold() {
	c := fsm.Command{Op: choose(g, fsm.OpDrain, fsm.OpDrain, fsm.OpHold, fsm.OpRelease, fsm.OpRelease), Route: g.route(), Load: g.below(2)}
	if !g.oneIn(4) {
		c.Context, c.Alias = g.context(), g.selector()
	}
	if g.oneIn(4) { // as a restore does for an absent worker
		c.Route = choose[fsm.JVMRoute](g, "away1", "away2", "away3", "away4")
		c.Gone = []fsm.JVMRoute{c.Route}
	}
	g.add(fsm.FromOperator, c)
}

func (g *deploymentGenerator) changeRoll() {
	r := &fsm.Roll{Path: g.context(), Alias: choose(g, "", "", "a.example"), Run: choose[int64](g, 1, 2), Script: "ab12",
		OnlyContext: g.oneIn(2), Domain: choose(g, "", "blue"), Failure: choose(g, "", "not ready")}
	r.Workers = []fsm.RollWorker{{Route: g.route(), Host: "10.0.0.1", Port: 8080, Stage: fsm.RollStage(g.below(4))}}
	g.sometimesSkipJudgement(r)
	if g.maxSchema >= 8 && g.usesFeatureOf(8) {
		setField(r, "Balancer", choose(g, "mycluster", "two"))
		setField(r, "ToBalancer", choose(g, "", "two"))
	}
	g.add(fsm.FromOperator, choose(g, r.StartCommand(int64(g.below(3))), r.UpdateCommand(), r.EndCommand()))
}

func (g *deploymentGenerator) changeSettings() {
	s := g.settings()
	if g.state.Schema() >= 4 && g.oneIn(2) {
		app := fsm.Application{Context: "/x", Hosts: listOf(g, g.hostName), SlowStart: choose[int64](g, 0, 5000)}
		app.IgnoresZones = g.usesFeatureOf(6)
		s.Applications = []fsm.Application{app}
	}
	if g.usesFeatureOf(6) {
		s.Zones = []fsm.Zone{{Name: "west", Networks: []string{"10.0.0.0/24"}}}
	}
	g.add(fsm.FromOperator, fsm.Command{Op: fsm.OpSettings, Settings: s})
}
