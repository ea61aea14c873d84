package clusterstatus

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// move records a roll that moves workers from the balancer prod to shop.
func (s scenario) move(workers ...fsm.JVMRoute) scenario {
	r := fsm.Roll{Path: "/", Run: 1, Balancer: "prod", ToBalancer: "shop"}
	for _, name := range workers {
		r.Workers = append(r.Workers, fsm.RollWorker{Route: name, Port: 8080})
	}
	return s.then(r.StartCommand(0))
}

func (s scenario) withSite(host, balancer string) scenario {
	return s.settings(func(x *fsm.Settings) { x.Sites = []fsm.Site{{Hosts: []string{host}, Path: "/", Balancer: balancer}} })
}

func TestMoveIsRefusedIfItAffectsClients(t *testing.T) {
	two := blueAndGreen("/")
	staging := two.worker("s1", "staging", "a.example", "/")
	items := func(list ...fsm.Application) scenario {
		return two.settings(func(s *fsm.Settings) { s.Applications = list })
	}
	const lost = "blue would no longer receive the requests for a.example/"
	for name, c := range map[string]struct {
		scenario
		want string
	}{
		"alone":                       {two, ""},
		"another site stays":          {two.worker("b1", "prod", "b.example", "/"), ""},
		"another worker stays":        {two.worker("w3", "prod", "a.example", "/"), ""},
		"another path is there":       {two.worker("b1", "shop", "a.example", "/api"), ""},
		"the path is there":           {two.worker("s1", "shop", "a.example", "/"), "its worker s1"},
		"staging would be the oldest": {staging, lost},
		"staging has a rule":          {staging.rules(fsm.Rule{Hosts: []string{"staging.example"}, Action: "route", Balancer: "staging"}), ""},
		"a rule for the source":       {two.rules(fsm.Rule{Hosts: []string{"a.example"}, Action: "route", Balancer: "prod"}), lost},
		"a rule for another host":     {two.worker("b1", "prod", "b.example", "/").rules(fsm.Rule{Hosts: []string{"b.example"}, Action: "route", Balancer: "prod"}), ""},
		"a rule for the destination":  {two.rules(fsm.Rule{PathPrefix: "/x", Action: "route", Balancer: "shop"}), "a rule selects"},
		"min_workers for all":         {items(fsm.Application{Context: "/", MinWorkers: 2}), ""},
		"min_workers for the source":  {items(fsm.Application{Context: "/", Balancer: "prod", MinWorkers: 2}), "min_workers of /"},
		"settings for the source":     {items(fsm.Application{Context: "/", Balancer: "prod"}), "apply only to the balancer prod"},
		"settings for both":           {items(fsm.Application{Context: "/", Balancer: "prod"}, fsm.Application{Context: "/", Balancer: "shop"}), ""},
		"staging has a site":          {staging.withSite("staging.example", "staging"), ""},
		"the source has a site":       {two.withSite("a.example", "prod"), "prod has the site a.example/"},
		"the destination has a site":  {two.withSite("b.example", "shop"), "shop has the site b.example/"},
		"a rollout":                   {two.rollOut(t, "/"), "would leave the rollout"},
		"a losing version":            {two.rollOut(t, "/", fsm.RolloutRollBack, fsm.RolloutFinish), "the live version of / would not follow"},
	} {
		s := c.move("blue", "green").state(t)
		if got := whatif.CheckMove(s, s.Rolls()[0]); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyMovedWorkersShareRequestsAndCountForKeep(t *testing.T) {
	halfway := scenario{}.stickyWorker("w1", "prod", "a.example", "/").stickyWorker("s1", "staging", "a.example", "/").stickyWorker("w2", "shop", "a.example", "/")
	moving := halfway.move("w1", "w2")
	stopped := fsm.Roll{Path: "/", Run: 1, Failure: "interrupted"}
	for name, c := range map[string]struct {
		scenario
		cookie, want string
		mayDrain     bool
	}{
		"no move":            {halfway, "", "prod/w1", false},
		"not part of it":     {halfway.move("w1"), "", "prod/w1", false},
		"moving":             {moving, "", "prod/w1 shop/w2", true},
		"stopped":            {moving.then(stopped.UpdateCommand()), "", "prod/w1 shop/w2", true},
		"a session":          {moving, "JSESSIONID=1.w2", "shop/w2", true},
		"failover to shop":   {moving.down("w1"), "JSESSIONID=1.w1", "shop/w2", true},
		"failover from shop": {moving.down("w2"), "JSESSIONID=1.w2", "prod/w1", false},
		"declared halfway":   {halfway.withSite("a.example", "shop").move("w1", "w2"), "JSESSIONID=1.w1", "shop/w2", true},
		"another site":       {halfway.withSite("b.example", "shop").move("w1", "w2"), "JSESSIONID=1.w2", "prod/w1", false},
		"a rule":             {moving.rules(fsm.Rule{Action: "route", Balancer: "prod"}), "", "prod/w1", false},
	} {
		in := inputOf(c.state(t))
		path, _ := route.ParsePath("/", route.PathOptions{})
		reached := map[string]bool{}
		for range 20 {
			f := route.NewFacts("a.example", path, []string{c.cookie})
			d := route.Decide(in.Table, &f)
			if d.Node == nil {
				t.Fatalf("%s: status %d", name, d.Status)
			}
			d.Begin()
			reached[d.Balancer.Name+"/"+d.Node.Route] = true
		}
		if got := strings.Join(slices.Sorted(maps.Keys(reached)), " "); got != c.want {
			t.Errorf("%s: the requests reach %s, want %s", name, got, c.want)
		}
		if why := in.CheckKeep(&fsm.Command{Op: fsm.OpDrain, Route: "w1"}, 1, nil); (why == "") != c.mayDrain {
			t.Errorf("%s: drain of w1: got %q", name, why)
		}
	}
}
