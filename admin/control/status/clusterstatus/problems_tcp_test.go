package clusterstatus

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

func (s scenario) tcpWorker(name fsm.JVMRoute, balancer string) scenario {
	next := s.worker(name, balancer, fsm.TCPAlias, fsm.TCPPath(balancer))
	next[len(s)].Config.Type = fsm.TypeTCP
	return next
}

// listenForTCP gives lb2 a TCP listener.
func listenForTCP(balancer string) func(*Input) {
	return atPeer(func(r *raftnode.Report) {
		r.Addresses.Traffic = append(r.Addresses.Traffic, ":5432")
		r.Addresses.TCP = map[string]string{":5432": balancer}
	})
}

func TestTCPListenersAndWorkersMustMatch(t *testing.T) {
	silencePeer := func(in *Input) { in.Members[1].Reachable = false }
	for name, c := range map[string]struct {
		problemCase
		want []string
	}{
		"a peer has the listener":  {problemCase{"", shop.tcpWorker("t1", "blue"), listenForTCP("blue")}, nil},
		"only HTTP workers":        {problemCase{"", shop, listenForTCP("blue")}, []string{problem.TCPWorkersMissing}},
		"a typo":                   {problemCase{"", shop.tcpWorker("t1", "db"), listenForTCP("bd")}, []string{problem.TCPWorkersMissing, problem.TCPListenerMissing}},
		"held on purpose":          {problemCase{"", shop.operator(fsm.OpHold, "", "/tcp:db"), listenForTCP("db")}, nil},
		"the last worker has died": {problemCase{"", shop.lost("t1", fsm.TCPAlias, "/tcp:blue"), listenForTCP("blue")}, []string{problem.NoUsableWorker}},
		"a peer is silent":         {problemCase{"", shop.tcpWorker("t1", "db"), silencePeer}, nil},
	} {
		s := Build(c.input(t))
		got := slices.DeleteFunc(codesOf(s.Problems), func(code string) bool { return code == problem.ReplicaUnreachable })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %+v, want %q", name, s.Problems, c.want)
		}
	}
}

func TestTCPWorkersCannotMoveToAnotherBalancer(t *testing.T) {
	s := scenario{}.tcpWorker("t1", "db").state(t)
	roll := fsm.Roll{Path: "/tcp:db", Balancer: "db", ToBalancer: "other", Workers: []fsm.RollWorker{{Route: "t1"}}}
	if why := whatif.CheckMove(s, &roll); !strings.Contains(why, "their listeners name the balancer") {
		t.Errorf("got %q", why)
	}
}

func TestStatusOfDatabasesWithRoles(t *testing.T) {
	failing := func(worker fsm.JVMRoute) raftnode.Unhealthy {
		return raftnode.Unhealthy{Route: worker, VHost: 1, Context: "/tcp:db", State: route.HealthUnhealthy, Barred: true}
	}
	standby := func(worker fsm.JVMRoute) raftnode.Unhealthy {
		u := failing(worker)
		u.Standby = true
		return u
	}
	last := failing("t1")
	last.Barred, last.AllFailing = false, true
	for name, c := range map[string]struct {
		reports []raftnode.Unhealthy
		want    []string
	}{
		"a standby":      {[]raftnode.Unhealthy{standby("t2")}, nil},
		"a dead standby": {[]raftnode.Unhealthy{failing("t2")}, []string{problem.HealthCheckFailing}},
		"none passes":    {[]raftnode.Unhealthy{last, standby("t2")}, []string{problem.AllChecksFailing, problem.HealthCheckFailing}},
		"none ever has":  {[]raftnode.Unhealthy{standby("t1"), standby("t2")}, []string{problem.NoUsableWorker}},
	} {
		in := problemCase{"", shop.tcpWorker("t1", "db").tcpWorker("t2", "db"), listenForTCP("db")}.input(t)
		for _, u := range c.reports {
			reportEverywhere(in, u)
		}
		if s := Build(in); !slices.Equal(codesOf(s.Problems), c.want) {
			t.Errorf("%s: got %+v, want %q", name, s.Problems, c.want)
		}
	}
}

func TestStandbyIsNotDescribedAsFailing(t *testing.T) {
	in := inputOf(scenario{}.tcpWorker("t1", "db").state(t))
	reportEverywhere(in, raftnode.Unhealthy{Route: "t1", VHost: 1, Context: "/tcp:db", State: route.HealthUnhealthy, Barred: true, Standby: true})
	list, _ := in.View.Workers(raftnode.Applied{State: in.State}, nil)
	w := list.Workers[0]
	if w.Usable || !strings.HasPrefix(w.Why, "on standby") || w.Contexts[0].Health.Phrase() != "is on standby" {
		t.Errorf("got %+v", w)
	}
}
