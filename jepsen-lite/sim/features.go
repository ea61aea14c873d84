package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// The applications of the workers. The clients use only shopPath, whose workers are interchangeable,
// as the checks of single requests assume. The features that distinguish between workers apply to
// the other paths, which the inspections request.
const (
	shopPath    = "/shop"    // on the production workers
	portalPath  = "/portal"  // also on the test worker and the first static worker
	stoppedPath = "/stopped" // on the first production worker, which never starts it
	docsPath    = "/docs"    // only on the static workers
)

const (
	testBalancer = "test"
	testerCookie = "tester"
)

// simulatedFeatures lists the features of the simulation. The others depend on the HTTP proxy, which
// it does not include.
var simulatedFeatures = feature.Set{feature.Rules, feature.StaticWorkers, feature.AffinityCookies, feature.TwoBalancers,
	feature.Domains, feature.SlowStart, feature.Weights, feature.Zones, feature.DeclaredSites}

// selectFeatures returns the features of a seed for the value of --features.
func selectFeatures(text string, seed uint64) (feature.Set, error) {
	set, err := feature.Select(text, seed)
	needsProxy := func(name string) bool { return !simulatedFeatures.Has(name) }
	if i := slices.IndexFunc(set, needsProxy); i >= 0 && text != "" && text != "all" {
		err = fmt.Errorf("%s needs the HTTP proxy, so use jepsen-lite run", set[i])
	}
	if err != nil {
		return nil, fmt.Errorf("--features: %w", err)
	}
	return slices.DeleteFunc(set, needsProxy), nil
}

// randomSettings returns shared settings with the features of this run. Apart from one name of a
// declared site, the values that vary have no effect on which workers can serve a request.
func (sr *simRunner) randomSettings(rng *rand.Rand) *fsm.Settings {
	s := sr.baseSettings()
	s.MaxAliases += rng.IntN(20)
	if sr.features.Has(feature.Rules) {
		release := fsm.HeaderChanges{Set: []fsm.Header{{Name: "X-Release", Value: fmt.Sprint(rng.IntN(10))}}}
		s.Rules = append(s.Rules,
			fsm.Rule{PathPrefix: "/private", Action: "reject", Status: 403},
			fsm.Rule{PathPrefix: "/old", Action: "redirect", Status: 302, To: "/shop/"},
			fsm.Rule{PathPrefix: "/store", ReplacePrefix: shopPath},
			fsm.Rule{PathPrefix: shopPath, ResponseHeaders: release})
	}
	if sr.features.Has(feature.TwoBalancers) {
		s.Rules = append(s.Rules, fsm.Rule{PathPrefix: portalPath, When: []fsm.Condition{{Cookie: testerCookie}}, Action: "route", Balancer: testBalancer})
	}
	if sr.features.Has(feature.SlowStart) {
		for _, path := range []string{portalPath, shopPath} {
			s.Applications = append(s.Applications, fsm.Application{Context: path, SlowStart: int64(1000 + rng.IntN(2000))})
		}
	}
	if sr.features.Has(feature.Zones) {
		s.Zones = simulatedZones()
	}
	if sr.features.Has(feature.DeclaredSites) {
		s.Sites = feature.RandomSites(rng)
	}
	return &s
}

// simulatedZones returns a zone for each replica. The first also has the spare replica and every other
// production worker, so that sessions can fail over within a zone. New sessions do not stay in their
// zone, because that needs the proxy.
func simulatedZones() []fsm.Zone {
	var zones []fsm.Zone
	for i, name := range feature.ZoneNames {
		zones = append(zones, fsm.Zone{Name: name, Networks: []string{replicaHost(i) + "/32"}})
	}
	zones[0].Networks = append(zones[0].Networks, replicaHost(len(zones))+"/32")
	for i := range workers {
		z := &zones[i%2]
		z.Networks = append(z.Networks, fmt.Sprintf("10.0.1.%d/32", i+1))
	}
	return zones
}

// enableFeatures applies the settings of this run, and starts and registers its static workers.
func (sr *simRunner) enableFeatures(ctx context.Context) error {
	commands := []fsm.Command{{Op: fsm.OpSettings, Settings: sr.randomSettings(sr.rng)}}
	if sr.features.Has(feature.StaticWorkers) {
		for i, paths := range [][]fsm.Path{{docsPath, portalPath}, {docsPath}} {
			s, err := sr.startServer(fmt.Sprintf("s%d", i+1), fmt.Sprintf("10.0.4.%d:8080", i+1))
			if err != nil {
				return err
			}
			sr.staticServers = append(sr.staticServers, s)
			commands = append(commands, sr.staticRegistration(s, paths)...)
		}
	}
	return sr.poll(ctx, stepTimeout, func() error { // a new cluster first has to activate the log schema
		for _, c := range commands {
			if sr.sendOperatorCommand(ctx, sr.replicas[0], "set-up", c) != history.OK {
				return errors.New("the cluster does not accept the features " + sr.features.String())
			}
		}
		return nil
	})
}

// staticRegistration returns the commands of `quorate workers add`.
func (sr *simRunner) staticRegistration(s *workerServer, paths []fsm.Path) []fsm.Command {
	name, at := fsm.JVMRoute(s.name), s.address()
	c := &fsm.NodeConfig{Fixed: true, Type: "http", Host: at.IP.String(), Port: at.Port,
		Ping: 10_000, TTL: 60_000, Smax: -1, Sticky: true, PathParam: "jsessionid", MaxAttempts: 1}
	if sr.features.Has(feature.AffinityCookies) {
		c.Cookie = "WORKER"
	}
	return []fsm.Command{
		{Op: fsm.OpConfig, Route: name, Config: c},
		{Op: fsm.OpEnable, Route: name, Aliases: []string{"*"}, Contexts: paths},
		{Op: fsm.OpStatus, Route: name, Load: 100},
	}
}
