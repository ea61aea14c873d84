package clusterstatus

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/connectivity"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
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
	var list api.Workers
	var cache ContextCache
	b.ReportAllocs()
	for b.Loop() {
		list, cache = view.Workers(raftnode.Applied{Index: 1, State: state}, cache)
		if len(list.Workers) != many || len(list.Workers[0].Contexts) != each {
			b.Fatalf("%d workers", len(list.Workers))
		}
	}
}

func TestUnreachableWorkerThatRegisteredFromElsewhereGetsAdvice(t *testing.T) {
	const advice = ". It registered from 192.0.2.1 with the address 192.0.2.2: correct the connector address on the worker"
	in := inputOf(shop.state(t))
	in.Probes = map[fsm.JVMRoute]Probe{"w1": {Unreachable: true, Err: context.DeadlineExceeded}}
	loseWorkers(in, 1, "w1")
	for _, c := range []struct {
		source, host string
		isStatic     bool
		want         string
	}{
		{"192.0.2.1:4000", "192.0.2.2", false, advice},
		{"192.0.2.1", "192.0.2.2", false, advice},
		{"192.0.2.1", "192.0.2.2", true, ""},
		{"192.0.2.1", "192.0.2.1", false, ""},
		{"192.0.2.1", "w1.example", false, ""},
		{"restore", "192.0.2.2", false, ""},
	} {
		s := in.clusterStatus(in.Table.State(), &fsm.Node{Route: "w1", Source: c.source, Config: fsm.NodeConfig{Host: c.host, Fixed: c.isStatic}}, nil)
		wantEqual(t, fmt.Sprint(c), s.status+": "+s.why, "unreachable: no replica can connect (timeout)"+c.want)
	}
}

func TestSilenceExplainsOnlyASlowOrUnreachableWorker(t *testing.T) {
	const silent = "accepts connections, but has not responded for 1m"
	in := inputOf(shop.state(t))
	in.Probes = map[fsm.JVMRoute]Probe{"w1": {SilentSince: testTime.Add(-time.Minute)}}
	for _, c := range []struct {
		local       string
		isReachable bool
		want        string
	}{
		{"slow", true, "slow: " + silent + "; it keeps its sessions, and new sessions prefer other workers"},
		{"suspect", false, "unreachable: " + silent},
		{"up", true, "up: local reason"},
		{"new", false, "new: local reason"},
		{"down", false, "down: local reason"},
	} {
		status, why := in.mergeStatus(in.State.Node("w1"), map[string]bool{"lb1": c.isReachable}, c.local, "local reason")
		wantEqual(t, c.local, status+": "+why, c.want)
	}
}

func TestOnlyAReadyReplicaThatRespondsIsCutOff(t *testing.T) {
	in := inputOf(shop.state(t))
	loseWorkers(in, 1, "w1")
	in.Members[1].Report.LostFor = map[fsm.JVMRoute]int64{"w1": 60_000}
	unready, silent, witness := in.Members[1], in.Members[1], in.Members[1]
	unready.Name, unready.Report.Ready = "lb3", false
	silent.Name, silent.Reachable = "lb4", false
	witness.Name, witness.ReportAge = "lb5", time.Hour
	makeWitness(&witness)
	reaching := raftnode.Member{Name: "lb6", Reachable: true, ReportAge: time.Hour}
	unready.Report.LostFor = map[fsm.JVMRoute]int64{"w1": 1000}
	in.Members = append(in.Members, unready, silent, witness, reaching)

	s := in.clusterStatus(in.State, in.State.Node("w1"), nil)
	wantEqual(t, "cut off", s.cutOff, []string{"lb2"})
	wantEqual(t, "since", s.since, testTime.Add(-time.Minute))
}

func TestPeerThatHasNotCheckedAWorkerDoesNotVouchForIt(t *testing.T) {
	in := inputOf(shop.state(t))
	loseWorkers(in, 0, "w1")
	in.Members[1].Report.Unchecked = []fsm.JVMRoute{"w1"}
	wantEqual(t, "reachable", firstWorker(in).Reachable, map[string]bool{"lb1": false})
}

func TestCandidateThatHasLeftKeepsItsStatus(t *testing.T) {
	c := route.Candidate{Route: "gone"}
	c.Status = "up"
	inputOf(shop.state(t)).UpdateCandidate(&c)
	wantEqual(t, "status", c.Status, "up")
}

func TestSuspectWorkerNamesTheReplicasInOrder(t *testing.T) {
	in := inputOf(shop.state(t))
	reachable := map[string]bool{"lb10": true, "lb9": true, "lb8": true, "lb3": false, "lb2": false, "lb1": false}
	_, why := in.mergeStatus(in.State.Node("w1"), reachable, route.StatusUp, "")
	wantEqual(t, "reason", why, "lb1, lb2, lb3 cannot connect, lb8, lb9, lb10 can")
}

func TestOnlyAWorkerThatIsOutOfServiceShowsItsTraffic(t *testing.T) {
	in := inputOf(shop.state(t))
	for _, c := range []struct {
		mode        fsm.HoldMode
		status      string
		isReachable bool
		want        string
	}{
		{fsm.HoldDrain, route.StatusDraining, true, "reason; no requests for 0s"},
		{fsm.HoldDrain, route.StatusDown, true, "reason"},
		{fsm.HoldAll, route.StatusHeld, false, "reason; 0 requests in flight, and no replica can connect"},
	} {
		_, why := in.mergeStatus(&fsm.Node{Route: "w1", Hold: fsm.Hold{Mode: c.mode}}, map[string]bool{"lb1": c.isReachable}, c.status, "reason")
		wantEqual(t, c.status, why, c.want)
	}
}

func TestDrainedWorkerHasTheTimeOfItsDrain(t *testing.T) {
	in := inputOf(shop.operator(fsm.OpDrain, "w1", "").state(t))
	n := *in.State.Node("w1")
	n.Modified += 60_000
	wantEqual(t, "since", in.clusterStatus(in.State, &n, nil).since.UTC(), drainOfOps.Since)
}

func TestCandidateIsUnreachableIfTheOnlyReplicaThatCheckedSaysSo(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Probes = map[fsm.JVMRoute]Probe{"w1": {Unchecked: true}}
	loseWorkers(in, 1, "w1")
	c := route.Candidate{Route: "w1", Status: route.StatusUp}
	in.UpdateCandidate(&c)
	wantEqual(t, "candidate", c.Status+": "+c.Why, "unreachable: no replica can connect")
}

func TestOnlyAWorkerWhoseAddressRespondsIsAwaited(t *testing.T) {
	for err, want := range map[error]bool{health.ErrAwaitingStatus: true, context.DeadlineExceeded: false} {
		in := inputOf(shop.state(t))
		in.Probes = map[fsm.JVMRoute]Probe{"w1": {Unreachable: true, Err: err}}
		loseWorkers(in, 1, "w1")
		wantEqual(t, "in the list", firstWorker(in).Awaited, want)
		wantEqual(t, "in the status", Build(in).Workers.Trouble[0].Awaited, want)
	}
}

func TestWorkerThatOnlyThisReplicaAwaitsHasTheReasonOfItsCheck(t *testing.T) {
	in := inputOf(shop.state(t))
	loseWorkers(in, 0, "w1")
	in.Probes["w1"] = Probe{Unreachable: true, Err: health.ErrAwaitingStatus}
	wantEqual(t, "reason", firstWorker(in).Why, "in service only on lb2: it "+health.ErrAwaitingStatus.Error())
}
