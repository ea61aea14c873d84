package clusterstatus

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/floatingip"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

var testTime = time.Date(2026, 11, 24, 21, 0, 0, 0, time.UTC)

// shop has two workers that serve /shop.
var shop = scenario{}.worker("w1", "blue", "a.example", "/shop").worker("w2", "blue", "a.example", "/shop")

// inputOf returns the input of lb1 in a cluster of two healthy replicas.
func inputOf(state *fsm.State) *Input { return inputWith(proxy.TableOf(state)) }

func inputWith(table *route.Table) *Input {
	member := func(name string) raftnode.Member {
		return raftnode.Member{ID: name, Name: name, Self: name == "lb1", Voter: true, Reachable: true, Report: raftnode.Report{
			Ready: true, Addresses: raftnode.Addresses{Traffic: []string{":80"}}}}
	}
	return &Input{
		OpenRules: FindOpenRules(table, testTime, nil),
		Now:       testTime, Table: table, Members: []raftnode.Member{member("lb1"), member("lb2")},
		State:        table.State(),
		FloatingIPs:  floatingip.Describe(table.State(), nil),
		Self:         api.Self{ID: "lb1", Name: "lb1", Ready: true},
		Config:       new(config.Config),
		LatestConfig: new(config.Config),
		Raft:         raftnode.Status{ClusterID: "ours", Leader: "lb1", LeaderName: "lb1", Voters: 2},
		Deployed:     CountDeployed(table.Nodes(), nil),
	}
}

// A problemCase is a situation in which the status must report a problem.
type problemCase struct {
	code     string
	scenario scenario     // nil for shop
	change   func(*Input) // can be nil
}

func (c problemCase) input(t *testing.T) *Input {
	t.Helper()
	if c.scenario == nil {
		c.scenario = shop
	}
	in := inputOf(c.scenario.state(t))
	if c.change != nil {
		c.change(in)
	}
	return in
}

// atPeer returns a change of lb2's report.
func atPeer(change func(*raftnode.Report)) func(*Input) {
	return func(in *Input) { change(&in.Members[1].Report) }
}

// problemCases needs an entry for every problem code and for every detector.
func problemCases(t *testing.T) []problemCase {
	var hosts []string
	for i := range fsm.MaxHostBytes / fsm.MaxAlias {
		hosts = append(hosts, fmt.Sprintf("%0*d", fsm.MaxAlias, i))
	}
	unhealthy := func(state string, allFailing bool) func(*Input) {
		return atPeer(func(r *raftnode.Report) {
			r.Unhealthy = []raftnode.Unhealthy{{Route: "w1", VHost: 1, Context: "/shop", State: state, AllFailing: allFailing}}
		})
	}
	digestsDiffer := func(key string) func(*Input) {
		return func(in *Input) {
			for i := range in.Members {
				in.Members[i].Report.Local = &raftnode.Digests{ByKey: map[string]string{key: fmt.Sprint(i)}}
			}
		}
	}
	withAddress := func(address string) scenario {
		return shop.settings(func(s *fsm.Settings) { s.FloatingIPs = []string{address} })
	}
	addressAtPeer := func(s floatingip.AddressStatus) func(*Input) {
		s.Address = floatingAddress
		return func(in *Input) {
			in.FloatingIPs = floatingip.Describe(in.State, []floatingip.Status{{Name: "lb2", Addresses: []floatingip.AddressStatus{s}}})
		}
	}
	failedOrder := func(notAfter *time.Time) func(*Input) {
		return func(in *Input) {
			in.Certificates = []api.Certificate{{Names: []string{"a.example"}, Source: api.CertificateFromACME, State: api.CertificateFailing, NotAfter: notAfter}}
		}
	}
	withACME := shop.settings(func(s *fsm.Settings) { s.ACME = fsm.ACMESettings{Hosts: []string{"a.example"}, AcceptTerms: true} })
	account := fsm.ACMERecord{AccountURL: "https://ca.example/1", Failures: 1, Error: "refused"}
	formed := scenario{{Op: fsm.OpForm, ClusterID: "00000000-0000-0000-0000-000000000000", Settings: new(fsm.DefaultSettings())}}
	canary := fsm.Rollout{Path: "/shop", Balancer: "blue", NewWorkers: []fsm.JVMRoute{"w2"}, Plan: fsm.RolloutPlan{Steps: []int{5, 100}}}
	started := shop.then(canary.Command(fsm.RolloutStart, fsm.Figures{}))
	tomorrow := map[string]time.Time{"a.pem": testTime.Add(24 * time.Hour)}

	cases := []problemCase{
		{problem.NoUsableWorker, shop.down("w1").down("w2"), nil},
		{problem.VersionExposed, blueAndGreen("/", "/billing").rollOut(t, "/billing").operator(fsm.OpDrain, "blue", "/"), nil},
		{problem.WorkerProvisional, shop, admitProvisionalWorker},
		{problem.AliasUnserved, shop.worker("w3", "blue", "a.example,b.example", "/shop").down("w3"), nil},
		{problem.FewWorkers, shop.settings(func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: "/shop", MinWorkers: 3}} }), nil},
		{problem.HostUnregistered, scenario{}.worker("w1", "blue", "old.example", "/").app(fsm.OpRemove, "w1", "old.example", "/"), nil},
		{problem.TCPWorkersMissing, nil, listenForTCP("db")},
		{problem.TCPListenerMissing, shop.tcpWorker("t1", "db"), nil},
		{problem.RequestsWaiting, undeployedShop, waitForShop},
		{problem.ApplicationUnpublished, shop, askInVain("www.example", "lb1", "lb2", "lb3")},
		{problem.WorkerWithoutSite, billingWorker.worker("b2", "mycluster", "localhost", "/billing").withBillingSite(), nil},
		{problem.AliasesDiffer, billingWorker.app(fsm.OpEnable, "b1", "a.example", "/billing").withBillingSite(), nil},
		{problem.AccessRuleOpen, shop.rules(openToAll, adminForOffice), nil},
		{problem.WorkersDisagree, withOddWorker(func(c *fsm.NodeConfig) { c.Sticky = false }), nil},
		{problem.HostsFull, scenario{fsm.RememberHosts(hosts...)}, nil},
		{problem.OverLimit, shop.settings(func(s *fsm.Settings) { s.MaxContexts = 1 }).app(fsm.OpEnable, "w1", "a.example", "/api"), nil},
		{problem.RolledBack, started.then(started.state(t).Rollout("/shop").Command(fsm.RolloutRollBack, fsm.Figures{})), nil},
		{problem.RolloutInDoubt, nil, func(in *Input) { in.Rollouts = []api.Rollout{rolloutInDoubt(1, time.Minute)} }},
		{problem.RollInDoubt, nil, func(in *Input) { in.Rolls = []api.Roll{rollInDoubt(false)} }},
		{problem.ApplicationFailing, nil, atPeer(func(r *raftnode.Report) { r.Applications = shopErrors(10, 10) })},
		{problem.VotersNotSpread, zonedShop, withMembers("A A B c")},
		{problem.ZoneUndefined, zonedShop, atPeer(func(r *raftnode.Report) { r.Zone = "d" })},
		{problem.Removed, nil, func(in *Input) { in.Removed = true }},
		{problem.OtherCluster, nil, func(in *Input) { in.Hints = []raftnode.Hint{{Name: "lb9", ClusterID: "theirs"}} }},
		{problem.ConfigDiffers, nil, atPeer(func(r *raftnode.Report) { r.Shared = map[string]string{"shared.voters": "differs"} })},
		{problem.CertificateExpires, nil, atPeer(func(r *raftnode.Report) { r.Certificates = tomorrow })},
		{problem.CRLExpires, nil, atPeer(func(r *raftnode.Report) { r.CRLs = tomorrow })},
		{problem.WorkerRefused, nil, atPeer(func(r *raftnode.Report) { r.Refused = []raftnode.Refused{{Worker: "w3"}} })},
		{problem.PoolSaturated, nil, atPeer(func(r *raftnode.Report) { r.Saturated = []raftnode.SaturatedPool{{Route: "w1"}} })},
		{problem.TokensDiffer, nil, digestsDiffer("admin.tokens_file")},
		{problem.SettingsDiffer, nil, digestsDiffer("upstream.connect_timeout")},
		{problem.WorkerOutlier, nil, unhealthy(route.HealthOutlier, false)},
		{problem.HealthCheckFailing, nil, unhealthy(route.HealthUnhealthy, false)},
		{problem.AllChecksFailing, nil, unhealthy(route.HealthUnhealthy, true)},
		{problem.Overloaded, nil, func(in *Input) {
			in.Queues = []overload.Usage{{Application: "/shop"}}
			in.Members[1].Report.Queues = []overload.Usage{{Application: "/shop", OverloadedSince: testTime}}
		}},
		{problem.FloatingIPUnassigned, withAddress(floatingAddress), nil},
		{problem.FloatingIPUnusable, withAddress(floatingAddress), addressAtPeer(floatingip.AddressStatus{Problem: "no link"})},
		{problem.FloatingIPConflict, withAddress(floatingAddress), addressAtPeer(floatingip.AddressStatus{Conflict: "02:01"})},
		{problem.FloatingIPWorker, withAddress("10.0.0.1"), nil},
		{problem.ACMERenewalFailing, nil, failedOrder(&testTime)},
		{problem.ACMEDNSMissing, shop.settings(func(s *fsm.Settings) { s.ACME = fsm.ACMESettings{Hosts: []string{"*.a.example"}, AcceptTerms: true} }), nil},
		{problem.ACMEAccountFailing, withACME.then(account.WriteCommand("")), nil},
		{problem.ACMENoCertificate, nil, failedOrder(nil)},
		{problem.ACMENoCertificate, withACME, nil}, // no listener serves the certificates
		{problem.ACMENoCertificate, formed, func(in *Input) {
			in.Config.Traffic.Listeners = []config.TrafficListener{{Address: ":443", TLS: &config.TrafficTLS{ACME: true}}}
		}},
	}
	// Package raftnode finds these problems, and the status passes them on.
	for _, code := range []string{problem.NoLeader, problem.FewVoters, problem.ReplicaUnreachable, problem.Lagging, problem.StateDiffers,
		problem.ClockSkew, problem.DiskFull, problem.DiskSlow, problem.DiskFails, problem.VersionsDiffer, problem.ArchiveGap,
		problem.ChangesUndone, problem.PutBack, problem.LinkBroken, problem.ReplicationStalled} {
		cases = append(cases, problemCase{code, nil, func(in *Input) { in.RaftProblems = []raftnode.Problem{{Code: code, Replica: "lb2"}} }})
	}
	// Each replica finds these problems itself, and lists them in its report.
	for _, code := range []string{problem.HistoryDamaged, problem.RootUnusable, problem.AuthFailing, problem.DNSFailing, problem.ClientsRefused, problem.TLSFileUnusable, problem.CertificateMissing, problem.RestartFailed, problem.TraceExportFailing, problem.RequestPanicked} {
		cases = append(cases, problemCase{code, nil, atPeer(func(r *raftnode.Report) { r.LocalFailures = []raftnode.LocalFailure{{Code: code}} })})
	}
	return cases
}

func codesOf(problems []api.Problem) (codes []string) {
	for _, p := range problems {
		codes = append(codes, p.Code)
	}
	return codes
}

func TestHealthyClusterHasNoProblems(t *testing.T) {
	s := Build(inputOf(shop.state(t)))
	if !s.Cluster.Healthy || s.Problems == nil || len(s.Problems) > 0 || s.Workers.Usable != 2 || s.Workers.Applications != 1 {
		t.Errorf("%+v", s)
	}
}

func TestProblemsAreDetected(t *testing.T) {
	for _, c := range problemCases(t) {
		t.Run(c.code, func(t *testing.T) {
			in := c.input(t)
			s := Build(in)
			if !slices.Contains(codesOf(s.Problems), c.code) {
				t.Errorf("the problems are %+v", s.Problems)
			}
			if problem.Of(c.code).Degrades() && s.Cluster.Healthy {
				t.Error("the cluster is healthy")
			}
			if again := Build(in); !reflect.DeepEqual(s, again) {
				t.Errorf("the same input gives\n%+v and\n%+v", s, again)
			}
		})
	}
}

func TestEveryCodeAndDetectorHasACase(t *testing.T) {
	codes, used := map[string]bool{}, make([]bool, len(detectors))
	for _, c := range problemCases(t) {
		codes[c.code] = true
		a := analyze(c.input(t))
		for i, find := range detectors {
			used[i] = used[i] || slices.Contains(codesOf(find(a)), c.code)
		}
	}
	for _, kind := range problem.All() {
		if !codes[kind.Code] {
			t.Errorf("problemCases has no case for %s", kind.Code)
		}
	}
	for i := range detectors {
		if !used[i] {
			t.Errorf("problemCases has no case for detectors[%d]", i)
		}
	}
}

func TestOrderOfProblems(t *testing.T) {
	want := []string{problem.NoUsableWorker, problem.OtherCluster, problem.ConfigDiffers, problem.CertificateExpires, problem.CRLExpires,
		problem.WorkerRefused, problem.TokensDiffer, problem.PoolSaturated, problem.AuthFailing, problem.WorkerOutlier,
		problem.Overloaded, problem.ACMERenewalFailing}
	in := inputOf(shop.down("w1").down("w2").state(t))
	for _, c := range problemCases(t) {
		if c.change != nil && slices.Contains(want, c.code) {
			c.change(in)
		}
	}
	if got := codesOf(Build(in).Problems); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLastReportOfUnreachableReplicaIsIgnored(t *testing.T) {
	codes := []string{problem.ConfigDiffers, problem.WorkerRefused, problem.PoolSaturated, problem.AuthFailing, problem.TokensDiffer,
		problem.WorkerOutlier, problem.Overloaded, problem.ApplicationFailing}
	for _, c := range problemCases(t) {
		if !slices.Contains(codes, c.code) {
			continue
		}
		in := c.input(t)
		in.Members[1].Reachable = false
		if got := Build(in).Problems; len(got) > 0 {
			t.Errorf("%s: %+v", c.code, got)
		}
	}
}

func TestProblemKeepsTheTimeAtWhichItWasFirstSeen(t *testing.T) {
	in := inputOf(shop.settings(func(s *fsm.Settings) { s.FloatingIPs = []string{floatingAddress} }).state(t))
	for range 3 {
		s, memory := BuildAndRemember(in)
		if len(s.Problems) != 1 || !s.Problems[0].Since.Equal(testTime) {
			t.Fatalf("at %s: %+v", in.Now, s.Problems)
		}
		in.Previous, in.Now = memory, in.Now.Add(time.Minute)
	}
}

func TestStatusCombinesReachabilityOfAllReplicas(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Probes = map[fsm.JVMRoute]Probe{"w1": {Unreachable: true}, "w2": {Unreachable: true}}
	in.Members[1].Report.Unreachable = []fsm.JVMRoute{"w2"}
	want := []api.WorkerTrouble{
		{Route: "w1", Status: route.StatusSuspect, Why: "lb1 cannot connect, lb2 can"},
		{Route: "w2", Status: statusUnreachable, Why: "no replica can connect"},
	}
	if got := Build(in).Workers.Trouble; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestNewProblemDoesNotInheritTheTimeOfASimilarOne(t *testing.T) {
	a := reportsOf(nil, testTime)
	a.Previous.problems = []api.Problem{{Replica: "lb1", Detail: "same", Key: "other"}, {Replica: "lb1", Detail: "same", Code: "other"}, {Replica: "lb2", Detail: "same"}}
	find := sinceFirstSeen(func(*analysis) []api.Problem { return []api.Problem{{Replica: "lb1", Detail: "same"}} })
	wantEqual(t, "problems", find(a), []api.Problem{{Replica: "lb1", Detail: "same", Since: testTime}})
}

func TestProblemKeepsItsTimeWhenItsTextChanges(t *testing.T) {
	a := reportsOf(nil, testTime)
	earlier := testTime.Add(-time.Minute)
	a.Previous.problems = []api.Problem{{Context: "/shop", Detail: "1 request waits", Since: earlier}}
	find := sinceFirstSeen(func(*analysis) []api.Problem { return []api.Problem{{Context: "/shop", Detail: "2 requests wait"}} })
	wantEqual(t, "problems", find(a), []api.Problem{{Context: "/shop", Detail: "2 requests wait", Since: earlier}})
}
