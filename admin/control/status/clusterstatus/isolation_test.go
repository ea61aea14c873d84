package clusterstatus

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/outcome"
)

var isolationSequences = flag.Uint64("sequences", 200, "the number of sequences for TestSitesDoNotInterfere")

// A modelSite is an application at / with four workers of its own. All sites use the same balancer and
// the same domains, blue and green.
type modelSite struct {
	name    string
	aliases []string
}

func (s modelSite) host() string { return s.name + ".example" }

func (s modelSite) worker(n int) fsm.JVMRoute { return fsm.JVMRoute(fmt.Sprint(s.name, "-", n)) }

const workersPerSite = 4

func (s modelSite) start(c *modelCluster, n int) {
	w := s.worker(n)
	delete(c.crashed, w)
	config := &fsm.NodeConfig{Type: "http", Host: string(w), Port: 8080, Domain: []string{"blue", "green"}[n%2], Sticky: true, Cookie: "JSESSIONID"}
	c.apply(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: w, Config: config},
		fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: w, Aliases: s.aliases, Contexts: []fsm.Path{"/"}},
		fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: w, Load: 100})
}

// A siteStep is something that is done to a site or happens to it. It returns the status code of the
// API, or 0.
type siteStep struct {
	name string
	run  func(*modelCluster) int
}

// randomStep returns a step that concerns only s. An operator who is careless omits the host name.
func (s modelSite) randomStep(rng *rand.Rand, isCareless bool) siteStep {
	pick := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	n := rng.IntN(workersPerSite)
	w, application := s.worker(n), s.host()+"/"
	event := func(name string, happen func(*modelCluster)) siteStep {
		return siteStep{string(w) + " " + name, func(c *modelCluster) int { happen(c); return 0 }}
	}
	commit := func(command fsm.Command) siteStep {
		command.Route = w
		return event(command.Op.String(), func(c *modelCluster) { c.apply(command) })
	}
	post := func(path, format string, args ...any) siteStep {
		body := fmt.Sprintf(format, args...)
		return siteStep{path + " " + body, func(c *modelCluster) int { return c.post(path, body) }}
	}
	switch rng.IntN(16) {
	case 0, 1:
		return event("starts", func(c *modelCluster) { s.start(c, n) })
	case 2:
		return commit(fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Whole: true})
	case 3:
		return event("crashes", func(c *modelCluster) { c.crashed[w] = true })
	case 4:
		return commit(fsm.Command{Op: fsm.OpExpire, Origin: fsm.FromSystem})
	case 5:
		return commit(fsm.Command{Op: []fsm.Op{fsm.OpDisable, fsm.OpStop}[n%2], Origin: fsm.FromWorker, Aliases: s.aliases, Contexts: []fsm.Path{"/"}})
	case 6:
		return event("fails requests", func(c *modelCluster) { s.failRequests(c, w) })
	case 7:
		return post("workers/"+string(w)+"/"+pick("drain", "hold"), `{"keep": %d, "context": %q}`, rng.IntN(3), pick("", "/", application))
	case 8:
		return post("workers/"+string(w)+"/release", `{}`)
	case 9:
		return post("contexts/"+pick("drain", "hold", "release", "release"), `{"context": %q}`, application)
	case 10, 11:
		if isCareless {
			application = pick("/", application)
		}
		start := post("rollouts/start", `{"context": %q, %s, "steps": %s, "manual": true}`,
			application, pick(`"to": "green"`, `"to": "blue"`, `"to_workers": ["`+string(w)+`"]`), pick("[100]", "[50, 100]"))
		return siteStep{start.name, func(c *modelCluster) int {
			if application == "/" && !s.isDeployed(c) {
				return 0 // the path would unambiguously name another site
			}
			return start.run(c)
		}}
	}
	return post("rollouts/"+pick("promote", "promote", "promote", "finish", "finish", "rollback"), `{"context": %q}`, application)
}

func (s modelSite) isDeployed(c *modelCluster) bool {
	return slices.ContainsFunc(c.table.State().Nodes(), func(n *fsm.Node) bool { return n.Removed == 0 && n.Context(s.host(), "/") != nil })
}

// failRequests counts errors as the proxy does, and leaves one request in flight.
func (s modelSite) failRequests(c *modelCluster, w fsm.JVMRoute) {
	d, id := c.decide(s.host(), w)
	if !d.Sticky {
		return
	}
	d.Begin()
	counted := c.requests[id]
	counted.Context, counted.Host, counted.Workers = string(id.Path), id.Host, []string{string(w)}
	counted.Outcomes[outcome.WorkerError] += 10
	counted.SetOutcomes(counted.Outcomes)
	c.requests[id] = counted
}

// observe describes the responses, counters and status of the site.
func (s modelSite) observe(c *modelCluster) string {
	var b strings.Builder
	status := Build(c.input())
	isOurs := func(text string) bool { return strings.Contains(text, s.name) }
	for n := range workersPerSite + 1 { // the last session is that of an unknown worker
		d, id := c.decide(s.host(), s.worker(n))
		fmt.Fprintln(&b, "session of", s.worker(n), d.Status, d.Sticky, d.Node != nil && isOurs(d.Node.Route), c.requests[id].Errors)
	}
	d, id := c.decide(s.host(), "")
	fmt.Fprintln(&b, "new session", d.Status, d.Node != nil && isOurs(d.Node.Route), id)
	for _, drain := range c.table.DrainingHosts(time.Hour) {
		if isOurs(drain.Host) {
			fmt.Fprintln(&b, "draining with requests in flight:", drain.Requests)
		}
	}
	for _, r := range status.Rollouts {
		if slices.ContainsFunc(slices.Concat(r.Old.Workers, r.New.Workers, []string{r.Alias}), isOurs) {
			fmt.Fprintln(&b, "rollout", r.Progress(), r.Old.Workers, r.New.Workers)
		}
	}
	for _, h := range status.Workers.Holds {
		if isOurs(h.Route + h.Alias) {
			fmt.Fprintln(&b, "hold", h.Route, h.Context, h.Hold.Mode)
		}
	}
	for _, f := range status.Workers.Failing {
		if slices.ContainsFunc(f.Workers, isOurs) {
			fmt.Fprintln(&b, "failing", f.Errors, f.Requests, f.Workers)
		}
	}
	isUnavailable := slices.ContainsFunc(status.Workers.Unavailable, func(u api.Unavailable) bool { return slices.Contains(u.Hosts, s.host()) })
	fmt.Fprintln(&b, "unavailable", isUnavailable)
	return b.String()
}

// A site shares one cluster with two others at the same path, and has a second cluster to itself. Whatever
// happens to the others, it must behave the same in both.
func TestSitesDoNotInterfere(t *testing.T) {
	shared, alone := startModelCluster(t), startModelCluster(t)
	accepted := map[string]int{}
	for seed := range *isolationSequences {
		rng := rand.New(rand.NewPCG(seed, 0))
		var sites []modelSite
		for _, name := range []string{"git", "sso", "wiki"} {
			further := [][]string{nil, {"localhost"}, {"www." + name + ".example", "default-host"}}[rng.IntN(3)]
			sites = append(sites, modelSite{name, append(further, name+".example")})
		}
		observed := sites[rng.IntN(len(sites))]
		shared.reset()
		alone.reset()
		for n := range 1 + rng.IntN(workersPerSite) {
			observed.start(alone, n)
			for _, s := range sites {
				s.start(shared, n)
			}
		}
		var history []string
		for range 50 {
			s := sites[rng.IntN(len(sites))]
			step := s.randomStep(rng, s.name != observed.name)
			got := step.run(shared)
			history = append(history, fmt.Sprint(step.name, ": ", got))
			want := got
			if s.name == observed.name {
				want = step.run(alone)
			}
			if got == 200 {
				accepted[strings.Fields(step.name)[0]]++
			}
			pause := time.Duration(rng.IntN(2)) * 5 * time.Second
			shared.advance(pause)
			alone.advance(pause)
			if a, b := observed.observe(shared), observed.observe(alone); a != b || got != want {
				t.Fatalf("seed %d, sites %v:\n%s\n\nbeside the others, %d:\n%s\nalone, %d:\n%s", seed, sites, strings.Join(history, "\n"), got, a, want, b)
			}
		}
	}
	for _, path := range []string{"rollouts/start", "rollouts/finish", "rollouts/rollback", "contexts/hold"} {
		if accepted[path] == 0 {
			t.Errorf("%s was never accepted", path)
		}
	}
}
