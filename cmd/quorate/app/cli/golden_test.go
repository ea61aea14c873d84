package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/golden"
)

// now is the current time in the sample data.
var now = time.Date(2026, 11, 24, 21, 10, 21, 0, time.UTC)

func ago(d time.Duration) time.Time { return now.Add(-d) }

func sampleStatus() api.Status {
	since := ago(146 * time.Hour)
	address := func(n string) api.Addresses {
		return api.Addresses{Traffic: []string{"10.0.0.1" + n + ":8080"}, Cluster: "10.0.0.1" + n + ":7300"}
	}
	replica := func(n, role string) api.Replica {
		return api.Replica{ID: "id" + n, Name: "lb" + n, Role: role, Voter: true, Reachable: true, Ready: true,
			AppliedIndex: 8412, StateHash: "9f", Version: "0.1.0", Addresses: address(n)}
	}
	return api.Status{
		Cluster:    api.Cluster{ID: "3f7d19aa", Leader: "lb2", Term: 4, Voters: 3, WantedVoters: 3, FailureTolerance: 1, Healthy: true, LeaderSince: &since},
		Replica:    api.Self{ID: "id1", Name: "lb1", AppliedIndex: 8412, Addresses: address("1")},
		Replicas:   []api.Replica{replica("2", "leader"), replica("1", "follower"), replica("3", "follower")},
		LastChange: &api.Change{Index: 8412, Time: ago(41 * time.Second), Op: "STATUS", Route: "app-4", Detail: "load 94 -> -1"},
		Workers:    api.WorkerSums{Total: 5, Usable: 2, Contexts: 13},
	}
}

func TestStatusText(t *testing.T) {
	for name, change := range map[string]func(*api.Status){
		"healthy": func(*api.Status) {},
		"degraded": func(s *api.Status) {
			s.Cluster.Healthy, s.Cluster.FailureTolerance = false, 0
			s.Replicas[2].Reachable = false
			s.Problems = []api.Problem{
				{Code: "replica_unreachable", Replica: "lb3", Detail: "10.0.0.13:7300: connection refused", Since: ago(192 * time.Second)},
				{Code: "config_differs", Replica: "lb1", Detail: "shared.voters: 5 in its file, 3 in the cluster", Since: ago(time.Hour)},
			}
		},
		"workers_in_trouble": func(s *api.Status) {
			s.Workers.Trouble = []api.WorkerTrouble{
				{Route: "app-1", Status: "slow", Why: "responds slowly to health checks; it keeps its sessions, and new sessions prefer other workers"},
				{Route: "app-2", Status: "unreachable", Why: "no replica can connect (10.0.1.22:8080: connection refused)"},
			}
			for range 5 {
				s.Workers.Trouble = append(s.Workers.Trouble, s.Workers.Trouble[1])
			}
		},
		"held": func(s *api.Status) {
			s.Workers.Applications = 4
			s.Workers.Holds = []api.Intent{
				{Route: "app-2", Hold: api.Hold{Mode: "drain", By: "ops", Reason: "kernel update", Since: ago(3 * time.Hour)}},
				{Route: "app-3", Context: "/shop", Hold: api.Hold{Mode: "hold", By: "ops", Since: ago(2 * time.Minute)}},
			}
		},
		"no_usable_worker": func(s *api.Status) {
			s.Cluster.Healthy = false
			s.Problems = []api.Problem{{Code: "no_usable_worker", Context: "/api",
				Summary: "no available worker for /api, /shop", Detail: "no available worker for /api, /shop: app-1 held, app-2 unreachable", Since: ago(time.Minute)}}
		},
		"config_differs": func(s *api.Status) {
			s.Cluster.Healthy = false
			s.Problems = []api.Problem{{Code: "config_differs", Replica: "lb1", Detail: "shared.no_context_status: 404 in its file, 410 in the cluster", Since: ago(time.Hour)}}
		},
		"no_quorum": func(s *api.Status) {
			s.Cluster = api.Cluster{ID: "3f7d19aa", Term: 4, Voters: 3, WantedVoters: 3}
			s.Replicas[0].Reachable, s.Replicas[2].Reachable = false, false
			s.Problems = []api.Problem{
				{Code: "no_leader", Since: ago(160 * time.Second)},
				{Code: "replica_unreachable", Replica: "lb2", Detail: "10.0.0.12:7300: timeout", Since: ago(161 * time.Second)},
				{Code: "replica_unreachable", Replica: "lb3", Detail: "10.0.0.13:7300: timeout", Since: ago(160 * time.Second)},
			}
		},
		"election": func(s *api.Status) {
			s.Cluster.Leader, s.Cluster.Healthy, s.Cluster.LeaderSince = "", false, nil
			s.Problems = []api.Problem{{Code: "no_usable_worker", Context: "/api", Summary: "no available worker for /api", Detail: "no available worker for /api: app-1 held", Since: ago(time.Minute)},
				{Code: "no_leader", Since: ago(400 * time.Millisecond)}}
		},
		"standalone": func(s *api.Status) {
			s.Cluster.Leader, s.Cluster.Voters, s.Cluster.WantedVoters, s.Cluster.FailureTolerance = "lb1", 1, 1, 0
			s.Replica.Addresses.Cluster = ""
			s.Replicas = s.Replicas[1:2]
			s.LastChange = &api.Change{Time: ago(time.Minute), Op: "ENABLE", Route: "app-1", Context: "/shop"}
		},
		"not_formed": func(s *api.Status) {
			*s = api.Status{Replica: s.Replica, Cluster: api.Cluster{Forming: &api.Forming{Found: 2, Expected: 3, Why: "lb2 has another secret",
				Silent: []api.SilentSeed{{Address: "10.0.0.13:7301", Why: "connection refused"}}}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := sampleStatus()
			change(&s)
			var b bytes.Buffer
			printStatus(&b, &s, nil, now, false)
			// The first line is folded only on a terminal, which is what the files show.
			first, rest, _ := strings.Cut(b.String(), "\n")
			golden.Text(t, "status_"+name, strings.Join(textfmt.Wrap(first, 80), "\n")+"\n"+rest)
		})
	}
}

func TestWorkersText(t *testing.T) {
	workers := []api.Worker{
		{Route: "app-10", Type: "http", Host: "10.0.1.30", Port: 8080, Load: 50, Status: "new", Why: "no STATUS yet"},
		{Route: "app-1", Type: "ajp", Host: "10.0.1.21", Port: 8009, Load: 97, Status: "up", Usable: true, Why: "accepts new sessions",
			Contexts: []api.Context{{Path: "/shop", Aliases: []string{"localhost"}, Status: "ENABLED", Effective: "ENABLED", Requests: 12}, {Path: "/api", Aliases: []string{"localhost"}, Status: "STOPPED", Effective: "STOPPED"}}},
		{Route: "app-3", Type: "https", Host: "10.0.1.23", Port: 8443, Load: 99, Status: "draining", Why: `by ops 4m ago ("kernel update"): no new sessions; 2 requests in flight`},
		{Route: "app-5", Type: "http", Host: "127.0.0.1", Port: 8080, Load: 100, Status: "unreachable",
			Why: "no replica can connect. It registered from 10.0.1.25 with the address 127.0.0.1: correct the connector address on the worker", Reachable: map[string]bool{"lb1": false, "lb2": false}},
	}
	workers[0].Contexts = []api.Context{{Path: "/shop", Hold: &api.Hold{Mode: "hold", By: "ops"}}}
	var b bytes.Buffer
	printWorkers(&b, &api.Workers{Workers: workers}, false)
	golden.Text(t, "workers", b.String())
	b.Reset()
	printWorkers(&b, &api.Workers{}, false)
	golden.Text(t, "workers_none", b.String())
	b.Reset()
	ops := api.Hold{Mode: "hold", By: "ops", Reason: "kernel update"}
	workers[3].Hold = &ops
	printWorkers(&b, &api.Workers{Workers: workers[3:], Away: []api.Away{{Route: "app-2", Hold: ops}, {Route: "app-4", Context: "/shop", Hold: ops}}}, false)
	golden.Text(t, "workers_away", b.String())
	b.Reset()
	b.Reset()
	printWorkers(&b, &api.Workers{Workers: workers[1:2], Refused: []api.RefusedWorker{
		{Worker: "api-1", Source: "10.0.1.9", Why: "Port field has bad value (Port=0)"},
		{Source: "10.0.1.8", Why: "JVMRoute can't be empty"},
	}}, false)
	golden.Text(t, "workers_refused", b.String())
	b.Reset()
	fixed := api.Worker{Route: "api-1", Type: "http", Host: "10.0.1.40", Port: 9000, Load: 100, Status: "up", Usable: true, Why: "accepts new sessions", Balancer: "api",
		Fixed: true, SessionCookie: "ROUTEID", Source: "cli:ops", RegisteredAt: ago(time.Hour), Reachable: map[string]bool{"lb1": true},
		Contexts: []api.Context{{Path: "/api", Aliases: []string{"*"}, Status: "ENABLED", Effective: "ENABLED"}}}
	printWorker(&b, fixed, false, time.UTC)
	golden.Text(t, "worker_fixed", b.String())
	b.Reset()
	one := workers[0]
	one.Balancer, one.Source, one.RegisteredAt, one.Reachable = "mycluster", "10.0.1.21:40112", ago(time.Hour), map[string]bool{"lb1": true, "lb2": true, "lb3": false}
	printWorker(&b, one, false, time.UTC)
	golden.Text(t, "worker_one", b.String())
	b.Reset()
	one.Status, one.Usable, one.Why, one.Reachable = "unreachable", false, "no replica can connect for 3m", map[string]bool{"lb1": false, "lb2": false}
	one.Contexts = []api.Context{{Path: "/shop", Aliases: []string{"localhost"}, Status: "ENABLED", Effective: "ENABLED"}}
	printWorker(&b, one, false, time.UTC)
	golden.Text(t, "worker_unreachable", b.String())
}
