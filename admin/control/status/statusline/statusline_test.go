package statusline

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

func TestFailingApplicationComesBeforeASoundCluster(t *testing.T) {
	s := &api.Status{Problems: []api.Problem{{Code: problem.ApplicationFailing, Summary: "/shop is failing"}}}
	s.Cluster.ID, s.Cluster.Leader, s.Cluster.Term = "ours", "lb1", 2
	const want = "Degraded: /shop is failing. Some clients are not being served. " +
		"The cluster is sound: single replica, no redundancy."
	var plain textfmt.Colour
	if got := Of(s, time.Time{}, plain); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLineDescribesClientsAndCluster(t *testing.T) {
	const leader, served = " Leader lb1 (term 2).", " Clients are being served."
	colour := textfmt.Colour(true)
	sound := "single replica, no redundancy."
	diskFull := "the disk of lb1 is full." + leader
	for _, c := range []struct {
		id, leader string
		codes      []string
		want       string
	}{
		{"ours", "lb1", nil, colour.Green("Standalone") + ": " + sound + served},
		{"ours", "lb1", []string{problem.CertificateExpires}, colour.Green("Standalone") + ": " + sound + served},
		{"ours", "lb1", []string{problem.DiskFull}, colour.Yellow("Degraded") + ": " + diskFull + served},
		{"ours", "lb1", []string{problem.DiskFull, problem.FewWorkers},
			colour.Yellow("Degraded") + ": few_workers." + served + " The cluster is degraded: " + diskFull},
		{"ours", "", []string{problem.FewWorkers}, colour.Yellow("Degraded") + ": 1/1 voter, leader election in progress." + served},
		{"ours", "lb1", []string{problem.Removed}, colour.Red("Removed") + ": this replica is no longer a member of the cluster."},
		{"", "", nil, colour.Red("No quorum") + ": this replica has not joined a cluster yet."},
	} {
		s := &api.Status{
			Cluster:  api.Cluster{ID: c.id, Leader: c.leader, Term: 2, Voters: 1},
			Replicas: []api.Replica{{Voter: true, Reachable: true}},
			Workers:  api.WorkerSums{Usable: 1},
		}
		for _, code := range c.codes {
			s.Problems = append(s.Problems, api.Problem{Code: code, Replica: "lb1", Summary: code})
		}
		if got := Of(s, time.Time{}, colour); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestAffectedApplicationIsNeverCalledHealthy(t *testing.T) {
	s := &api.Status{Cluster: api.Cluster{ID: "a", Leader: "lb1"}}
	s.Workers.Usable, s.Workers.Affected = 1, []api.FailingApplication{{Context: "/shop"}}
	if got := Of(s, time.Time{}, false); !strings.HasPrefix(got, "Affected: /shop. Some clients may not have been served. The cluster is sound: ") {
		t.Error(got)
	}
}
