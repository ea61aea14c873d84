package whatif

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

// This file continues the model test of proxy/route for TCP listeners, which obey no rule. A rule that an operator
// would read as restricting a listener must be refused, and no other may be.

type modelListener struct {
	port     int
	balancer string // "" for HTTP
	hasList  bool   // it has allowed_cidrs
}

func randomListeners(r *rand.Rand) (list []modelListener) {
	for i := range 1 + r.IntN(3) {
		list = append(list, modelListener{port: 8000 + i, balancer: []string{"", "db", "mail"}[r.IntN(3)], hasList: r.IntN(2) == 0})
	}
	return list
}

func randomAccessRule(r *rand.Rand) fsm.Rule {
	office := []string{"10.0.0.0/8"}
	rule := []fsm.Rule{{AllowClients: office}, {Clients: office, Action: "reject"}, {Clients: office, Action: "respond", Status: 403}, {Compress: new(true)}}[r.IntN(4)]
	switch r.IntN(4) {
	case 0:
		rule.Ports = []int{8000 + r.IntN(3)}
	case 1:
		rule.When = []fsm.Condition{{Field: "registered_balancer", Equals: []string{"db", "mail", "shop"}[r.IntN(3)]}}
	case 2:
		rule.PathPrefix = "/admin"
	}
	return rule
}

// seemsRestrictedBy reports whether l is a TCP listener, and the rule is about its clients.
func (l modelListener) seemsRestrictedBy(rule fsm.Rule) bool {
	switch {
	case l.balancer == "" || rule.Compress != nil || rule.PathPrefix != "":
		return false
	case rule.Ports != nil:
		return rule.Ports[0] == l.port
	case rule.When != nil:
		return rule.When[0].Equals == l.balancer
	}
	return rule.AllowClients != nil && !l.hasList
}

func TestNoAcceptedRuleSeemsToRestrictATCPListener(t *testing.T) {
	var refused int
	before := statetest.Newest(t)
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		listeners, rule := randomListeners(r), randomAccessRule(r)
		var configured []config.TrafficListener
		for _, l := range listeners {
			c := config.TrafficListener{Address: fmt.Sprint("0.0.0.0:", l.port), Balancer: l.balancer}
			c.AllowedCIDRs.Given = l.hasList
			configured = append(configured, c)
		}
		settings := *before.Settings()
		settings.Rules = []fsm.Rule{rule}
		isRefused := tcpRules(&Change{Listeners: configured, Before: before, after: statetest.MustApply(t, before, fsm.Command{Op: fsm.OpSettings, Settings: &settings})}) != nil
		if isRefused != slices.ContainsFunc(listeners, func(l modelListener) bool { return l.seemsRestrictedBy(rule) }) {
			t.Fatalf("with the seed %d and the listeners %+v, refused is %t for %+v", seed, listeners, isRefused, rule)
		}
		if isRefused {
			refused++
		}
	}
	if refused == 0 {
		t.Error("no rule was refused")
	}
}
