package clusterstatus

import (
	"maps"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// loseWorkers makes the member at an index of in.Members unable to reach the workers, which must be sorted.
func loseWorkers(in *Input, member int, workers ...fsm.JVMRoute) {
	m := &in.Members[member]
	m.Report.Unreachable = workers
	if !m.Self {
		return
	}
	in.Probes = map[fsm.JVMRoute]Probe{}
	for _, r := range workers {
		in.Probes[r] = Probe{Unreachable: true}
		in.Table.Node(string(r)).Doubt("timeout", false)
	}
}

func makeWitness(m *raftnode.Member) { m.Report.Name, m.Report.Addresses.Traffic = m.Name, nil }

func firstWorker(in *Input) api.Worker {
	list, _ := in.Workers(raftnode.Applied{State: in.State}, nil)
	return list.Workers[0]
}

func TestWitnessWithoutAccessChangesNoWorker(t *testing.T) {
	for witness, other := range []string{"lb2", "lb1"} {
		in := inputOf(shop.state(t))
		makeWitness(&in.Members[witness])
		loseWorkers(in, witness, "w1", "w2")
		if s := Build(in); !s.Cluster.Healthy || s.Workers.Usable != 2 || len(s.Workers.Trouble) > 0 {
			t.Errorf("witness %d: %+v", witness, s.Workers)
		}
		if w := firstWorker(in); w.Status != route.StatusUp || !w.Usable || !maps.Equal(w.Reachable, map[string]bool{other: true}) {
			t.Errorf("witness %d: %+v", witness, w)
		}
		candidate := route.Candidate{Route: "w1", Status: in.Table.Standing("w1", 0).Status}
		in.UpdateCandidate(&candidate)
		if candidate.Status != route.StatusUp {
			t.Errorf("witness %d: why shows %+v", witness, candidate)
		}
	}
}

func TestWitnessDoesNotHideAnUnreachableWorker(t *testing.T) {
	for witness := range 2 {
		in := inputOf(shop.state(t))
		makeWitness(&in.Members[witness])
		loseWorkers(in, 1-witness, "w1")
		if w := firstWorker(in); w.Status != statusUnreachable || w.Usable {
			t.Errorf("witness %d: %+v", witness, w)
		}
	}
}

func TestWitnessCountsIfNoOtherReplicaResponds(t *testing.T) {
	in := inputOf(shop.state(t))
	makeWitness(&in.Members[0])
	in.Members[1].Reachable = false
	if !in.IsReachable("w1") {
		t.Error("w1 is unreachable")
	}
}

func TestSilentWitnessDoesNotDelayADrain(t *testing.T) {
	members := inputOf(shop.state(t)).Members
	members[0].Report.Draining = []raftnode.Draining{{Route: "w1", Idle: time.Hour.Milliseconds()}}
	makeWitness(&members[1])
	members[1].Reachable, members[1].LastContact = false, 4*time.Second
	d := api.Drain{Route: "w1"}
	AddDraining(&d, []fsm.JVMRoute{"w1"}, members, 0, time.Hour)
	if !d.Over(time.Minute) || len(d.Unconfirmed) > 0 {
		t.Errorf("%+v", d)
	}
}
