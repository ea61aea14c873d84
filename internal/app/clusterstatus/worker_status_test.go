package clusterstatus

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/connectivity"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// A replica that has not checked a worker yet does not contradict the replicas that cannot reach
// it.
func TestUncheckedReplicaIsIgnored(t *testing.T) {
	for _, c := range []struct {
		reachable map[string]bool
		unchecked []string
		want      map[string]bool
	}{
		{map[string]bool{"lb1": false, "lb2": false, "lb3": true}, []string{"lb3"}, map[string]bool{"lb1": false, "lb2": false}},
		{map[string]bool{"lb1": false, "lb3": true}, nil, map[string]bool{"lb1": false, "lb3": true}},
		{map[string]bool{"lb1": true, "lb3": true}, []string{"lb1", "lb3"}, map[string]bool{"lb1": true, "lb3": true}},
		{map[string]bool{"lb1": false, "lb3": true}, []string{"lb1"}, map[string]bool{"lb1": false, "lb3": true}},
	} {
		if got := dropUnchecked(maps.Clone(c.reachable), c.unchecked); !maps.Equal(got, c.want) {
			t.Errorf("%v, unchecked %v: %v, want %v", c.reachable, c.unchecked, got, c.want)
		}
	}
}

// A worker can be removed between reading the state and asking the proxy about the worker.
func TestWorkerMissingFromRoutingTableIsNotUnreachable(t *testing.T) {
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Time: time.Now().UnixMilli(), Commands: []fsm.Command{
		{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Balancer: "mycluster", Type: "http", Host: "127.0.0.1", Port: 8080}},
		{Op: fsm.OpStatus, Route: "w1", Load: 50},
	}})
	if err != nil {
		t.Fatal(err)
	}
	members := []raftnode.Member{{Name: "lb1", Self: true}, {Name: "lb2", Reachable: true}}
	list, _ := View{Table: proxy.TableOf(fsm.New()), Members: members}.Workers(raftnode.Applied{Index: 1, State: state}, nil)
	got := list.Workers[0].Reachable
	if want := map[string]bool{"lb2": true}; !maps.Equal(got, want) {
		t.Errorf("reachable = %v, want %v", got, want)
	}
}

func TestSuspectWorkerIsAvailableOnEveryReplica(t *testing.T) {
	for cutOff := range 2 {
		in := inputOf(shop.state(t))
		loseWorkers(in, cutOff, "w1")
		if w := firstWorker(in); w.Status != "suspect" || !w.Usable {
			t.Errorf("member %d is cut off: %+v", cutOff, w)
		}
		if got := Build(in).Workers.Usable; got != 2 {
			t.Errorf("member %d is cut off: %d workers are available", cutOff, got)
		}
	}
}

func TestUnreachableWorkerNamesTheReplicasThatWereNotAsked(t *testing.T) {
	for _, c := range []struct {
		exited  bool
		why     string
		unasked []string
	}{
		{false, "no responding replica can connect; lb2 could not be asked", []string{"lb2"}},
		{true, "no replica can connect", nil},
	} {
		in := inputOf(shop.state(t))
		loseWorkers(in, 0, "w1")
		in.Members[0].Report.Links = []connectivity.Link{{To: "lb2", Refused: c.exited}}
		in.Members[1].Reachable = false
		if w := firstWorker(in); w.Why != c.why || !slices.Equal(w.Unasked, c.unasked) {
			t.Errorf("exited %v: %q, unasked %v", c.exited, w.Why, w.Unasked)
		}
		if got := Build(in).Workers.Unasked; !slices.Equal(got, c.unasked) {
			t.Errorf("exited %v: the status lists %v", c.exited, got)
		}
	}
}

// BenchmarkWorkers measures building the worker list, which an open console page requests once per
// second.
func BenchmarkWorkers(b *testing.B) {
	const many, each = 1000, 50
	commands := []fsm.Command{}
	for i := range many {
		enable := fsm.Command{Op: fsm.OpEnable, Route: fsm.JVMRoute(fmt.Sprintf("app-%d", i)), Aliases: []string{"default-host", "localhost"}}
		for k := range each {
			enable.Contexts = append(enable.Contexts, fsm.Path(fmt.Sprintf("/shop-%d", k)))
		}
		commands = append(commands,
			fsm.Command{Op: fsm.OpConfig, Route: enable.Route, Config: &fsm.NodeConfig{Balancer: "mycluster", Type: "http", Host: fmt.Sprintf("10.0.%d.%d", i/250, i%250), Port: 8080}},
			enable, fsm.Command{Op: fsm.OpStatus, Route: enable.Route, Load: 50})
	}
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Time: time.Now().UnixMilli(), Commands: commands})
	if err != nil {
		b.Fatal(err)
	}
	members := []raftnode.Member{{Name: "lb1", Self: true}, {Name: "lb2", Reachable: true}, {Name: "lb3", Reachable: true}}
	view := View{Now: time.Now(), Table: proxy.TableOf(state), Members: members}
	var list admin.Workers
	var cache ContextCache
	b.ReportAllocs()
	for b.Loop() {
		list, cache = view.Workers(raftnode.Applied{Index: 1, State: state}, cache)
		if len(list.Workers) != many || len(list.Workers[0].Contexts) != each {
			b.Fatalf("%d workers", len(list.Workers))
		}
	}
}
