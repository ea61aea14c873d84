package clusterstatus

import (
	"maps"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// admitProvisionalWorker adds a worker to the routing table as a replica without a quorum does.
func admitProvisionalWorker(in *Input) {
	config := &fsm.NodeConfig{Host: "10.9.9.9", Port: 8080, Type: "http"}
	in.Table, _ = new(route.Updater).Override(in.Table, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "new", Config: config})
}

func TestProvisionalWorkerIsListedAsReachedByThisReplicaOnly(t *testing.T) {
	in := inputOf(shop.state(t))
	admitProvisionalWorker(in)
	list, _ := in.Workers(raftnode.Applied{State: in.State}, nil)
	if len(list.Workers) != 3 || list.Workers[0].Provisional {
		t.Fatalf("want two registered workers and a provisional one: %+v", list.Workers)
	}
	w := list.Workers[2]
	if w.Route != "new" || !w.Provisional || !maps.Equal(w.Reachable, map[string]bool{"lb1": true}) {
		t.Errorf("%+v", w)
	}
}

func TestStatusFollowsTheLocalCopyOfTheState(t *testing.T) {
	in := inputOf(shop.state(t))
	leaves, stays := in.State.Nodes()[0], in.State.Nodes()[1]
	config := stays.Config
	config.WaitWorker++
	var u route.Updater
	in.Table, _ = u.Override(in.Table, fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: leaves.Route, Whole: true})
	in.Table, _ = u.Override(in.Table, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: stays.Route, Config: &config})
	if list, _ := in.Workers(raftnode.Applied{State: in.State}, nil); len(list.Workers) != 1 {
		t.Errorf("the workers are %+v", list.Workers)
	}
	if problems := disagreementProblems(analyze(in)); len(problems) > 0 {
		t.Errorf("the only worker disagrees with its balancer: %+v", problems)
	}
}
