package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/golden"
)

func TestReplicasText(t *testing.T) {
	s := sampleStatus()
	for i, id := range []string{"5d02aa91-8f00", "8b0e4c1a-1c1e", "f3a9c7e2-77aa"} {
		s.Replicas[i].ID = id
	}
	s.Replica.ID = "8b0e4c1a-1c1e"
	s.Replicas[2].Reachable = false
	s.Replicas = append(s.Replicas, api.Replica{ID: "77c01f3e-0001", Name: "lb4", Role: "non-voter", Reachable: true,
		AppliedIndex: 8400, Version: "0.1.0", Addresses: api.Addresses{Cluster: "10.0.0.14:7300"}})
	var b bytes.Buffer
	printMembers(&b, &s)
	golden.Text(t, "replicas", b.String())
}

func TestRemovedText(t *testing.T) {
	gone := api.Removed{ID: "8b0e4c1a-1c1e", Name: "lb3", Voters: 2, WantedVoters: 3}
	const barred = "\nIts ID is banned. To rejoin, delete its data directory and restart it."
	for _, test := range []struct {
		name string
		s    *api.Status
		want string
	}{
		{"the asked one itself", nil, "lb3 removed. 2 voters, failure tolerance 0: add a replica."},
		{"another took its place", &api.Status{Cluster: api.Cluster{Voters: 3, WantedVoters: 3, FailureTolerance: 1}}, "lb3 removed. 3 voters, failure tolerance 1."},
		{"a lost disk", &api.Status{Cluster: api.Cluster{Voters: 3, WantedVoters: 3, FailureTolerance: 1}, Replicas: []api.Replica{{Name: "lb3"}}},
			"lb3 (8b0e4c1a) removed. 3 voters, failure tolerance 1."},
	} {
		if got := removedText(gone, test.s); got != test.want+barred {
			t.Errorf("%s: %s", test.name, got)
		}
	}
}

// Whether a replica can be stopped depends on the quorum, on which replicas serve traffic and on
// which can reach the workers.
func TestReplicaStopAdviceReflectsRedundancy(t *testing.T) {
	for want, change := range map[string]func(*api.Status){
		"":                                      func(s *api.Status) { s.Cluster.Leader = "" },
		"This is the only replica":              func(s *api.Status) { s.Replicas = s.Replicas[:1] },
		"Do not stop a replica that is serving": func(s *api.Status) { s.Replicas[0].Ready, s.Replicas[1].Addresses.Traffic = false, nil },
		"Do not stop another voter":             func(s *api.Status) { s.Cluster.FailureTolerance = 0 },
		"Any one replica can be stopped without losing quorum, but": func(s *api.Status) {
			s.Workers.Trouble = []api.WorkerTrouble{{Route: "app-1", Status: "suspect"}}
		},
		"Any one replica can be stopped without losing quorum or access to a worker": func(*api.Status) {},
	} {
		s := sampleStatus()
		change(&s)
		var b bytes.Buffer
		printReplicaStopAdvice(&b, &s)
		if got := strings.Join(strings.Fields(b.String()), " "); !strings.HasPrefix(got, want) || (want == "" && got != "") {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
