package fsm_test

import "github.com/quorate/quorate/fsm"

// This file generates the commands that need the API of release 0.9.0. Earlier checkouts omit it.

func init() {
	addSchema10Sequence = func(g *deploymentGenerator) {
		choose(g, g.setLiveVersion, g.holdOnAllWorkers, g.drainUntilIdle, g.useSchema10Settings, g.rollOutByListedNames)()
	}
}

func (g *deploymentGenerator) setLiveVersion() {
	v := &fsm.LiveVersion{Path: g.context(), Alias: g.selector(), Balancer: choose(g, "mycluster", "mycluster", "two")}
	if g.oneIn(2) {
		v.Target.Domains = []string{choose(g, "blue", "green")}
	} else {
		v.Target.Names = []fsm.JVMRoute{g.route()}
	}
	g.add(fsm.FromOperator, fsm.SetLiveVersion(v))
}

// holdOnAllWorkers adds a drain or hold that has other names, and that a team has sometimes set.
func (g *deploymentGenerator) holdOnAllWorkers() {
	c := fsm.Command{Op: choose(g, fsm.OpDrain, fsm.OpHold), Origin: fsm.FromOperator, Context: g.context(), Alias: g.selector()}
	c.Aliases = listOf(g, func() string { return choose(g, "a.example", "b.example", fsm.AnyName) })
	if g.oneIn(2) {
		finalized, _ := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: 10})
		finalized.MarkForTeam(&c)
	}
	release := fsm.Command{Op: fsm.OpRelease, Context: c.Context, Alias: c.Alias}
	g.add(fsm.FromOperator, c)
	if !g.oneIn(4) {
		g.add(fsm.FromOperator, release)
	}
}

func (g *deploymentGenerator) drainUntilIdle() {
	c := fsm.Command{Op: choose(g, fsm.OpDrain, fsm.OpDrain, fsm.OpHold), Route: g.route(), Context: choose(g, "", g.context())}
	c.SetIdle(choose[int64](g, 60_000, 5000, -1))
	g.add(fsm.FromOperator, c)
}

func (g *deploymentGenerator) useSchema10Settings() {
	s := fsm.DefaultSettings()
	s.Rules = []fsm.Rule{choose(g,
		fsm.Rule{PathPrefix: "/ping", Action: "respond", Status: 200},
		fsm.Rule{PathPrefix: "/ping", Action: "respond", Status: 200, Body: "pong"},
		fsm.Rule{PathPrefix: "/assets", Action: "files", Root: "/srv", Precompressed: true},
		fsm.Rule{PathPrefix: "/poll", Log: new(false)},
		fsm.Rule{PathPrefix: "/x", RequestHeaders: fsm.HeaderChanges{Remove: []string{"X-B3-*"}}},
	)}
	if g.oneIn(3) {
		s.Applications = []fsm.Application{{Context: "/x", IgnoresLag: true, WaitWorker: new(5)}}
	}
	g.add(fsm.FromOperator, fsm.Command{Op: fsm.OpSettings, Settings: &s})
}

func (g *deploymentGenerator) rollOutByListedNames() {
	r := g.newRollout()
	r.Alias, r.Unnamed, r.ByListedNames = "", true, true
	g.add(fsm.FromOperator, r.Command(fsm.RolloutStart, fsm.Figures{}))
}
