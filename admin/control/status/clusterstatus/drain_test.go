package clusterstatus

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/connectivity"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// The worker list shows when a draining worker can be stopped, based on all replicas.
func TestDescribeDrainCoversAllReplicas(t *testing.T) {
	says := func(name string, requests int, idle time.Duration) raftnode.Member {
		return raftnode.Member{Name: name, Self: name == "lb1", Reachable: true, Report: raftnode.Report{Draining: []raftnode.Draining{
			{Route: "w1", Requests: requests, Idle: idle.Milliseconds()}}}}
	}
	for _, c := range []struct {
		mode    fsm.HoldMode
		members []raftnode.Member
		want    string
	}{
		{fsm.HoldDrain, []raftnode.Member{says("lb1", 0, time.Hour), says("lb2", 0, 75*time.Second)}, "empty, no requests for 1m15s"},
		{fsm.HoldDrain, []raftnode.Member{says("lb1", 0, time.Hour), says("lb2", 0, 1500*time.Millisecond)}, "no requests for 1s"},
		{fsm.HoldDrain, []raftnode.Member{says("lb1", 0, time.Hour), says("lb2", 1, time.Hour)}, "1 request in flight"},
		{fsm.HoldDrain, []raftnode.Member{says("lb1", 0, time.Hour), {Name: "lb2", LastContact: 2 * time.Minute}}, "no requests for 2m"},
		{fsm.HoldAll, []raftnode.Member{says("lb1", 0, time.Second), says("lb2", 3, 0)}, "3 requests in flight"},
		{fsm.HoldAll, []raftnode.Member{says("lb1", 0, time.Second)}, "0 requests in flight"},
	} {
		if got := describeDrain(&fsm.Node{Route: "w1", Hold: fsm.Hold{Mode: c.mode}}, c.members, proxy.TableOf(fsm.New())); got != c.want {
			t.Errorf("%s, want %s", got, c.want)
		}
	}
}

func TestDrainedOnAllReplicas(t *testing.T) {
	says := func(name string, requests int, idle time.Duration) raftnode.Member {
		return raftnode.Member{Name: name, Self: name == "lb1", Reachable: true, Report: raftnode.Report{AppliedIndex: 9, Draining: []raftnode.Draining{
			{Route: "w1", Requests: requests, Idle: idle.Milliseconds()},
			{Route: "w1", Context: "/shop", Requests: 7, Idle: 0},
		}}}
	}
	stuck := says("lb2", 0, time.Hour) // lb2 has applied the drain but not the later hold
	stuck.Report.AppliedIndex = 8
	silent := func(last time.Duration) raftnode.Member { return raftnode.Member{Name: "lb3", LastContact: last} }
	for what, c := range map[string]struct {
		members  []raftnode.Member
		inFlight int
		idle     time.Duration
		over     bool
		missing  string // replicas that have not confirmed the change
	}{
		"all are done":                    {[]raftnode.Member{says("lb1", 0, time.Hour), says("lb2", 0, time.Minute)}, 0, time.Minute, true, ""},
		"another works on it":             {[]raftnode.Member{says("lb1", 0, time.Hour), says("lb2", 2, time.Hour)}, 2, time.Hour, false, ""},
		"another had a session just now":  {[]raftnode.Member{says("lb1", 0, time.Hour), says("lb2", 0, time.Second)}, 0, time.Second, false, ""},
		"another has not heard of it yet": {[]raftnode.Member{says("lb1", 0, time.Hour), {Name: "lb2", Reachable: true, Report: raftnode.Report{AppliedIndex: 9}}}, 0, 0, false, "lb2"},
		"another cannot follow the log":   {[]raftnode.Member{says("lb1", 0, time.Hour), stuck}, 0, time.Hour, true, "lb2"},
		"one fell silent just now":        {[]raftnode.Member{says("lb1", 0, time.Hour), silent(4 * time.Second)}, 0, 4 * time.Second, false, "lb3"},
		"one has long been silent":        {[]raftnode.Member{says("lb1", 0, time.Hour), silent(10 * time.Minute)}, 0, 10 * time.Minute, true, "lb3"},
		"one was never heard":             {[]raftnode.Member{says("lb1", 0, time.Hour), silent(-1)}, 0, 30 * time.Second, false, "lb3"},
	} {
		d := api.Drain{Route: "w1"}
		AddDraining(&d, []fsm.JVMRoute{"w1"}, c.members, 9, 30*time.Second)
		if strings.Join(d.Unconfirmed, " ") != c.missing || d.InFlight != c.inFlight || d.Idle != c.idle.Seconds() || d.Over(time.Minute) != c.over {
			t.Errorf("%s: %+v", what, d)
		}
	}
}

func TestDrainIsNotOverWhileWorkerAndReplicaAreSilent(t *testing.T) {
	for _, c := range []struct {
		worker fsm.JVMRoute
		path   fsm.Path
		over   bool
	}{{"w1", "", false}, {"w2", "", true}, {"", "/shop", false}, {"", "/api", true}} {
		in := inputOf(shop.app(fsm.OpEnable, "w2", "a.example", "/api").state(t))
		loseWorkers(in, 0, "w1")
		in.Members[0].Report.Draining = []raftnode.Draining{{Route: c.worker, Context: c.path, Idle: time.Hour.Milliseconds()}}
		in.Members[1].Reachable, in.Members[1].LastContact = false, time.Hour
		d := api.Drain{Route: string(c.worker), Context: string(c.path)}
		AddDraining(&d, DrainedWorkers(in.State, c.worker, appid.ID{Path: c.path}), in.Members, 0, time.Hour)
		if d.Over(0) != c.over || (d.Idle > 0) != c.over {
			t.Errorf("%+v, want over = %v", d, c.over)
		}
	}
}

func TestIdleTimeIsLimitedBySilentReplicas(t *testing.T) {
	for _, c := range []struct {
		name      string
		worker    fsm.JVMRoute
		isWitness bool
		want      time.Duration
	}{
		{"the worker is silent too", "w1", false, 0},
		{"only the replica is silent", "w2", false, time.Minute},
		{"a witness sends no requests", "w1", true, time.Hour},
	} {
		in := inputOf(shop.state(t))
		loseWorkers(in, 0, "w1")
		in.Members[1].Reachable, in.Members[1].LastContact = false, time.Minute
		if c.isWitness {
			makeWitness(&in.Members[1])
		}
		got := LimitIdle(time.Hour, c.worker, in.Members, []string{in.Members[1].Name}, time.Hour)
		if got != c.want {
			t.Errorf("%s: idle for %v, want %v", c.name, got, c.want)
		}
	}
}

func TestWorkerThatExpiredDuringASilenceIsEvidenceOfAPartition(t *testing.T) {
	for name, c := range map[string]struct {
		drain      api.Drain
		expiredAgo time.Duration
		hasCrashed bool
		want       string
	}{
		"its application":     {api.Drain{Context: "/shop"}, time.Minute, false, "lb2"},
		"another application": {api.Drain{Context: "/api"}, time.Minute, false, ""},
		"another site":        {api.Drain{Context: "/shop", Alias: "b.example"}, time.Minute, false, ""},
		"another worker":      {api.Drain{Route: "w2", Context: "/shop"}, time.Minute, false, ""},
		"before the silence":  {api.Drain{Context: "/shop"}, 2 * time.Hour, false, ""},
		"the replica crashed": {api.Drain{Context: "/shop"}, time.Minute, true, ""},
	} {
		in := inputOf(scenario{}.worker("w1", "blue", "a.example", "/shop").state(t))
		in.Members[1].Reachable, in.Members[1].LastContact = false, time.Hour
		if c.hasCrashed {
			in.Members[0].Report.Links = []connectivity.Link{{To: "lb2", Refused: true}}
		}
		state, at := expireAll(in.State)
		AddExpired(&c.drain, in.Members, state, at.Add(c.expiredAgo), 24*time.Hour)
		if got := strings.Join(c.drain.Partitioned, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSessionsOfADrainAreMergedFromReachableReplicas(t *testing.T) {
	table := inputOf(shop.settings(func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/shop", SessionTimeout: 60_000}}
	}).state(t)).Table
	saw := func(isComplete bool, hashes ...uint32) raftnode.Member {
		seen := &raftnode.SeenSessions{Hashes: hashes, Complete: isComplete}
		return raftnode.Member{Reachable: true, Report: raftnode.Report{Draining: []raftnode.Draining{{Route: "w1", Sessions: seen}}}}
	}
	for name, c := range map[string]struct {
		peer      raftnode.Member
		count     int
		isPartial bool
	}{
		"complete":             {saw(true, 2, 3), 3, false},
		"restarted":            {saw(false, 3), 3, true},
		"unreachable":          {raftnode.Member{Report: saw(true, 3).Report}, 2, true},
		"unaware of the drain": {raftnode.Member{Reachable: true}, 2, true},
		"an older release":     {raftnode.Member{Reachable: true, Report: raftnode.Report{Draining: []raftnode.Draining{{Route: "w1"}}}}, 2, true},
	} {
		got := DrainSessions(table, "w1", appid.ID{}, []raftnode.Member{saw(true, 1, 2), c.peer})
		wantEqual(t, name, got, &api.DrainSessions{Count: c.count, Partial: c.isPartial, Timeout: 60})
	}
}

func TestDrainOfASiteCountsOnlyItsRequestsAndClients(t *testing.T) {
	in := inputOf(shop.state(t))
	for i := range in.Members {
		in.Members[i].Report.DrainingHosts = []raftnode.Draining{
			{Route: "w2", Host: "a.example", Context: "/shop", Requests: 10},
			{Route: "w1", Host: "b.example", Context: "/shop", Requests: 20},
			{Route: "w1", Host: "a.example", Context: "/api", Requests: 30},
			{Route: "w1", Host: "a.example", Context: "/shop", Requests: 1, Clients: &[]api.DrainClient{{Address: "192.0.2.1", Streams: 1}}},
		}
	}
	got := api.Drain{Route: "w1", Alias: "a.example", Context: "/shop"}
	want := got
	want.InFlight, want.Clients = 2, []api.DrainClient{{Address: "192.0.2.1", Streams: 2}}
	AddDraining(&got, nil, in.Members, 0, 0)
	wantEqual(t, "drain", got, want)
}

func TestWitnessThatStillReportsADrainHasNotConfirmedItsRelease(t *testing.T) {
	in := inputOf(shop.state(t))
	makeWitness(&in.Members[1])
	in.Members[1].Report.Draining = []raftnode.Draining{{Route: "w1"}}
	d := api.Drain{Route: "w1"}
	AddDraining(&d, nil, in.Members, 0, 0)
	wantEqual(t, "drain", d, api.Drain{Route: "w1", Unconfirmed: []string{"lb2"}})
}

func TestPartitionedReplicaIsListedOnce(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Members[1].Reachable = false
	d := api.Drain{Context: "/shop", Partitioned: []string{"lb2"}}
	state, at := expireAll(in.State)
	AddExpired(&d, in.Members, state, at, time.Hour)
	wantEqual(t, "partitioned", d.Partitioned, []string{"lb2"})
}

func TestDrainOfAnApplicationCoversEachRegisteredWorkerOnce(t *testing.T) {
	s := shop.worker("w0", "blue", "a.example", "/shop").app(fsm.OpEnable, "w1", "b.example", "/shop").then(fsm.Command{Op: fsm.OpExpire, Route: "w2"})
	wantEqual(t, "workers", DrainedWorkers(s.state(t), "", appid.ID{Path: "/shop"}), []fsm.JVMRoute{"w0", "w1"})
}

func TestUnreachableMemberIsSilentAndUnconfirmed(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Members[1].Reachable = false
	d := api.Drain{Route: "w1"}
	AddDraining(&d, nil, in.Members, 0, 0)
	wantEqual(t, "drain", d, api.Drain{Route: "w1", Silent: []string{"lb2"}, Unconfirmed: []string{"lb2"}})
	wantEqual(t, "sessions without a timeout", DrainSessions(in.Table, "w1", appid.ID{}, in.Members), nil)
}

// expireAll returns the state after the expiry of all workers, and the time of that.
func expireAll(s *fsm.State) (*fsm.State, time.Time) {
	for _, n := range s.Nodes() {
		s, _ = fsm.Preview(s, fsm.Command{Op: fsm.OpExpire, Route: n.Route})
	}
	return s, time.UnixMilli(s.Time())
}

func TestExpiryBeforeARestartIsEvidenceOfAPartition(t *testing.T) {
	for op, want := range map[fsm.Op]string{fsm.OpExpire: "lb2", fsm.OpRemove: ""} {
		in := inputOf(scenario{}.worker("w1", "blue", "a.example", "/shop").state(t))
		in.Members[1].Reachable, in.Members[1].LastContact = false, -1
		in.Members[0].Report.Links = []connectivity.Link{{To: "lb2", Age: time.Minute.Milliseconds()}}
		older := in.Members[0]
		older.ID, older.Name, older.Self = "lb9", "lb9", false
		older.Report.StartedAt = in.Now.Add(-2 * time.Hour)
		older.Report.Clock = in.Now.UnixMilli()
		older.Report.Links = []connectivity.Link{{To: "lb2", Age: time.Hour.Milliseconds()}}
		state, _ := fsm.Preview(in.State, fsm.Command{Op: op, Route: "w1", Whole: true})
		d := api.Drain{Context: "/shop"}
		AddExpired(&d, append(in.Members, older), state, time.UnixMilli(state.Time()).Add(30*time.Minute), time.Minute)
		wantEqual(t, op.String(), strings.Join(d.Partitioned, " "), want)
	}
}

func TestApplicationDrainWaitsIfNoRecordCoversTheSilence(t *testing.T) {
	const never = -1
	for name, c := range map[string]struct {
		route       string
		lastContact time.Duration
		peerUptime  time.Duration // its link has been down for an hour
		hasCrashed  bool
		want        string
	}{
		"silent for an hour":          {lastContact: time.Hour, peerUptime: time.Hour},
		"silent for two days":         {lastContact: 48 * time.Hour, peerUptime: time.Hour, want: "lb2"},
		"all have restarted":          {lastContact: never, peerUptime: time.Hour + time.Second, want: "lb2"},
		"a peer saw the silence come": {lastContact: never, peerUptime: 2 * time.Hour},
		"the replica has crashed":     {lastContact: never, peerUptime: time.Hour, hasCrashed: true},
		"a worker's drain":            {route: "w1", lastContact: never, peerUptime: time.Hour},
	} {
		in := inputOf(shop.state(t))
		in.Members = in.Members[:2]
		in.Members[1].Reachable = false
		in.Members[1].LastContact = c.lastContact
		peer := in.Members[0]
		peer.ID = "lb9"
		peer.Name = "lb9"
		peer.Self = false
		peer.Report.StartedAt = in.Now.Add(-c.peerUptime)
		peer.Report.Clock = in.Now.UnixMilli()
		peer.Report.Links = []connectivity.Link{{To: "lb2", Age: time.Hour.Milliseconds(), Refused: c.hasCrashed}}
		in.Members[0].Report.Links = []connectivity.Link{{To: "lb2", Age: max(c.lastContact, time.Minute).Milliseconds()}}
		d := api.Drain{Route: c.route, Context: "/shop"}
		AddExpired(&d, append(in.Members, peer), in.State, in.Now, max(c.lastContact, time.Minute))
		wantEqual(t, name, strings.Join(d.Partitioned, " "), c.want)
	}
}
