package fsm_test

import (
	"math/rand/v2"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// This file generates the commands of TestRandomCommandsMatchRelease. It uses only the API of release
// 0.4.0, and sets the fields of each command directly, so that it also compiles with that release.
// Any change to the sequence of commands invalidates the recorded digests.

// A commandGenerator returns valid and invalid commands. It uses few names and reads the current
// state, so that many commands have an effect.
type commandGenerator struct {
	random    *rand.PCG
	state     *fsm.State
	maxSchema uint16 // the highest version that an OpSchema requests
}

// below returns a number from 0 to n-1. It does not use rand.Rand, so that the sequence depends only
// on the PCG algorithm.
func (g *commandGenerator) below(n int) int { return int(g.random.Uint64() % uint64(n)) }

func (g *commandGenerator) oneIn(n int) bool { return g.below(n) == 0 }

type randomSource interface{ below(n int) int }

func choose[T any](g randomSource, values ...T) T { return values[g.below(len(values))] }

// listOf returns between one and three values.
func listOf[T any](g randomSource, element func() T) []T {
	list := make([]T, 1+g.below(3))
	for i := range list {
		list[i] = element()
	}
	return list
}

func (g *commandGenerator) route() fsm.JVMRoute {
	return choose[fsm.JVMRoute](g, "w1", "w2", "w3", "w4", "w5")
}

func (g *commandGenerator) alias() string {
	return choose(g, "a.example", "a.example", "a.example", "A.example", "b.example", "*")
}

func (g *commandGenerator) path() fsm.Path { return choose[fsm.Path](g, "/", "/x", "/x", "/y") }

// oddText returns a text that is empty, has a forbidden character, or is near a length limit.
func (g *commandGenerator) oddText() string {
	if g.oneIn(2) {
		return choose(g, "", "", "a,b", "a\x01", "<a>", "caf\xe9", "caf\u00e9", "x")
	}
	limit := choose(g, 19, 29, 39, 63, 79, 254, 255, 1024)
	return "/" + strings.Repeat("x", limit-g.below(2))
}

// next returns a command. One in four has fields that are invalid or that its operation does not use.
func (g *commandGenerator) next() fsm.Command {
	c := fsm.Command{Op: g.op(), Replica: choose(g, "lb1", "lb2"), Source: choose(g, "10.0.0.9", "cli:ops", "system")}
	c.Origin = choose(g, fsm.FromWorker, fsm.FromOperator, fsm.FromOperator, fsm.FromSystem)
	if !g.oneIn(4) {
		c.ID = fsm.CommandID{1, byte(g.below(256)), byte(g.below(8))}
	}
	if c.Op > fsm.OpStatus {
		c.By, c.Reason = choose(g, "ops", "dev"), choose(g, "", "ticket 1")
	}
	g.setFields(&c)
	if g.oneIn(4) {
		for range 1 + g.below(3) {
			g.disturb(&c)
		}
	}
	return c
}

func (g *commandGenerator) op() fsm.Op {
	switch roll := g.below(100); {
	case roll == 0:
		return choose[fsm.Op](g, 0, 200, 255)
	case roll < 30:
		return choose(g, fsm.OpConfig, fsm.OpEnable, fsm.OpEnable, fsm.OpStatus)
	case roll < 50 && g.state.Schema() >= 5:
		return fsm.OpRollout
	}
	return fsm.Op(1 + g.below(int(fsm.OpToken)))
}

// setFields sets the fields that the operation of c uses.
func (g *commandGenerator) setFields(c *fsm.Command) {
	switch c.Op {
	case fsm.OpConfig:
		c.Route = g.route()
		c.Config = g.nodeConfig(c.Route)
		g.sometimesSetGone(c)
		if g.oneIn(3) {
			c.Aliases, c.Contexts = listOf(g, g.alias), listOf(g, g.path)
		}
	case fsm.OpEnable, fsm.OpDisable, fsm.OpStop, fsm.OpRemove:
		c.Route, c.Whole = g.route(), g.oneIn(4)
		if !c.Whole {
			c.Aliases, c.Contexts = listOf(g, g.alias), listOf(g, g.path)
		}
	case fsm.OpStatus:
		c.Route, c.Load = g.route(), choose(g, -1, 0, 1, 50, 50, 100)
		g.sometimesSetGone(c)
	case fsm.OpDrain, fsm.OpHold, fsm.OpRelease:
		g.setHoldFields(c)
	case fsm.OpDrop, fsm.OpExpire:
		c.Route = g.route()
		g.sometimesSetGone(c)
	case fsm.OpForm:
		c.ClusterID, c.Version = choose(g, "c1", "c2"), g.maxSchema
		g.sometimesSetSettings(c)
	case fsm.OpSettings:
		c.Settings = g.settings()
	case fsm.OpSchema:
		c.Version = uint16(g.below(int(g.maxSchema) + 1))
		g.sometimesSetSettings(c)
	case fsm.OpBar:
		c.ReplicaID = choose(g, "r1", "r2", "r3")
	case fsm.OpAssign:
		c.Alias, c.ReplicaID, c.Load = choose(g, "192.0.2.1", "192.0.2.2"), choose(g, "lb1", "lb2"), g.below(3)
	case fsm.OpWeight:
		c.Route, c.Load = g.route(), choose(g, 0, 50, fsm.DefaultWeight, fsm.MaxWeight)
		g.sometimesSetGone(c)
	case fsm.OpForget:
		c.Context, c.Alias = g.path(), choose(g, "", g.alias())
	case fsm.OpOutage:
		c.Route, c.Context, c.Aliases, c.Load = g.route(), g.path(), listOf(g, g.alias), 1+g.below(3)
		c.Config = &fsm.NodeConfig{Balancer: choose(g, "mycluster", "two")}
	case fsm.OpACME:
		c.ACME = g.acmeRecord()
	case fsm.OpRollout:
		c.Rollout, c.Load = g.rollout(), choose(g, 1, 1, 2, 2, 2, 2, 3, 4, 5, 6, 7)
		g.sometimesSetGone(c)
	case fsm.OpToken:
		c.Token = g.token()
	}
}

func (g *commandGenerator) setHoldFields(c *fsm.Command) {
	c.Route, c.Load = g.route(), choose(g, 0, 0, 1, 2)
	g.sometimesSetGone(c)
	if g.oneIn(2) {
		return
	}
	c.Context, c.Alias = g.path(), choose(g, "", g.alias())
	if g.oneIn(4) {
		c.Route, c.Page = "", choose(g, "", "Back soon.")
	}
}

func (g *commandGenerator) sometimesSetGone(c *fsm.Command) {
	if g.oneIn(3) {
		c.Gone = listOf(g, g.route)
	}
}

func (g *commandGenerator) sometimesSetSettings(c *fsm.Command) {
	if g.oneIn(3) {
		c.Settings = g.settings()
	}
}

func (g *commandGenerator) nodeConfig(route fsm.JVMRoute) *fsm.NodeConfig {
	if g.oneIn(8) {
		route = g.route() // takes the address of another worker
	}
	return &fsm.NodeConfig{
		Balancer: choose(g, "", "", "", "", "Two"), Domain: choose(g, "blue", "green"),
		Type: "http", Host: string(route) + ".internal", Port: 8080,
		Sticky: g.oneIn(2), Cookie: choose(g, "JSESSIONID", "SID"), Fixed: g.oneIn(12), KeepsBalancer: g.oneIn(8),
	}
}

func (g *commandGenerator) settings() *fsm.Settings {
	s := fsm.DefaultSettings()
	s.MaxWorkers, s.MaxAliases, s.MaxContexts = choose(g, 3, 100, 100), choose(g, 1, 100, 100), choose(g, 2, 100, 100)
	s.RemoveDelay, s.UseAlias = choose[int64](g, 0, 10_000), choose(g, "auto", "true", "false")
	if g.oneIn(3) {
		s.Rules = []fsm.Rule{choose(g,
			fsm.Rule{Hosts: []string{g.alias()}, Action: "reject", Status: 403},
			fsm.Rule{PathPrefix: "/adm*", Action: "reject", Status: 403},
			fsm.Rule{Path: "/x", RequestHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "Authorization", Value: "Basic eA=="}}}},
		)}
	}
	if g.state.Schema() >= 4 || g.oneIn(8) {
		s.FloatingIPs = choose(g, []string{"192.0.2.1"}, []string{"192.0.2.1", "192.0.2.2"})
		s.ACME = fsm.ACMESettings{Hosts: []string{"a.example"}, Email: choose(g, "", "ops@example.org"), AcceptTerms: true}
	}
	if g.oneIn(12) {
		s.Voters = 2
	}
	return &s
}

func (g *commandGenerator) acmeRecord() *fsm.ACMERecord {
	r := g.state.ACMERecord(choose(g, "", "a.example", "a.example", "b.example"))
	r.Key, r.OrderKey, r.Chain, r.Failures = choose(g, "", "key"), choose(g, "", "next key"), "chain", g.below(3)
	if g.oneIn(6) {
		r.Revision++
	}
	return &r
}

func (g *commandGenerator) rollout() *fsm.Rollout {
	r := fsm.Rollout{Path: g.path(), Alias: choose(g, "", "", "a.example"), Balancer: "mycluster", Domain: choose(g, "green", "green", "")}
	r.Plan = fsm.RolloutPlan{Steps: choose(g, []int{100}, []int{10, 100}), HoldOnFailure: g.oneIn(2)}
	if r.Domain == "" && !g.oneIn(4) {
		r.NewWorkers = []fsm.JVMRoute{g.route()}
	}
	current := g.state.Rollout(r.Path)
	if current != nil && !g.oneIn(8) {
		r.ID, r.Step, r.Plan = current.ID, current.Step, current.Plan
	}
	r.Figures.New.Requests, r.Figures.Old.Requests = int64(g.below(100)), int64(g.below(100))
	return &r
}

func (g *commandGenerator) token() *fsm.Token {
	return &fsm.Token{Name: choose(g, "alice", "bob", "carol"), Role: choose(g, "", "", "view", "admin", "root"), Hash: "ab12", Expires: int64(g.below(2)) << 41}
}

// disturb changes one field of c, whether or not its operation uses that field.
func (g *commandGenerator) disturb(c *fsm.Command) {
	switch g.below(18) {
	case 0:
		c.Route = fsm.JVMRoute(g.oddText())
	case 1:
		c.Context = fsm.Path(g.oddText())
	case 2, 3:
		*choose(g, &c.Replica, &c.Source, &c.By, &c.Reason, &c.Alias, &c.ClusterID, &c.ReplicaID) = g.oddText()
	case 4:
		c.Aliases = choose(g, nil, []string{g.alias(), g.oddText()})
	case 5:
		c.Contexts = choose(g, nil, []fsm.Path{g.path(), fsm.Path(g.oddText())})
	case 6:
		c.Load = choose(g, -2, -1, 0, 1, 4, 8, 100, 101, fsm.MaxWeight+1)
	case 7:
		c.Gone = append(c.Gone, c.Route)
	case 8:
		c.Config, c.Settings, c.ACME, c.Rollout, c.Token = nil, nil, nil, nil, nil
	case 9:
		c.ClusterID, c.ReplicaID, c.Context = "", "", ""
	case 10:
		c.Config = g.oddNodeConfig()
	case 11:
		c.Settings = g.settings()
	case 12:
		c.ACME = g.acmeRecord()
	case 13:
		c.Rollout = g.oddRollout()
	case 14:
		c.Token = g.token()
		*choose(g, &c.Token.Name, &c.Token.Hash, &c.Token.By) = g.oddText()
	case 15:
		c.Page = g.page()
	case 16:
		c.Version = choose[uint16](g, 0, 1, 200)
	case 17:
		c.Whole = !c.Whole
	}
}

func (g *commandGenerator) oddNodeConfig() *fsm.NodeConfig {
	c := g.nodeConfig(g.route())
	switch g.below(6) {
	case 0:
		c.Port = choose(g, 0, 65535, 65536)
	case 1:
		*choose(g, &c.Ping, &c.Timeout, &c.TTL, &c.FlushWait) = -1
	default:
		*choose(g, &c.Balancer, &c.Domain, &c.Type, &c.Host, &c.Cookie, &c.PathParam) = g.oddText()
	}
	return c
}

func (g *commandGenerator) oddRollout() *fsm.Rollout {
	r := g.rollout()
	switch g.below(4) {
	case 0:
		r.Plan.Steps = choose(g, nil, []int{50})
	case 1:
		r.Step = choose(g, -1, 3)
	default:
		*choose(g, &r.Alias, &r.Balancer, &r.Domain, &r.By, &r.Reason) = g.oddText()
	}
	return r
}

var longPage = strings.Repeat("p", fsm.MaxCommandBytes)

// page returns a maintenance page. Some pages bring their command close to the size limit, where the
// sizes of the other fields decide whether it is valid.
func (g *commandGenerator) page() string {
	const maxSchema1CommandBytes = 256 << 10
	switch {
	case g.oneIn(8):
		return longPage[:fsm.MaxPage+g.below(2)]
	case g.state.Schema() == 1 && g.oneIn(4):
		return longPage[:maxSchema1CommandBytes-g.below(200)]
	case g.oneIn(40):
		return longPage[g.below(200):]
	}
	return "Back soon."
}
