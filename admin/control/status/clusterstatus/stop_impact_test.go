package clusterstatus

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestImpactOfStoppingAReplica(t *testing.T) {
	type status = api.Status
	for name, c := range map[string]struct {
		change    func(*status)
		want      Stopping
		isHarmful bool
	}{
		"healthy":                {func(*status) {}, Harmless, false},
		"no leader":              {func(s *status) { s.Cluster.Leader = "" }, Unforeseen, true},
		"alone":                  {func(s *status) { s.Replicas = s.Replicas[:1] }, NoReplica, true},
		"the other is not ready": {func(s *status) { s.Replicas[1].Ready = false }, NoOtherReady, true},
		"the other is a witness": {func(s *status) { s.Replicas[1].Addresses.Traffic = nil }, NoOtherReady, true},
		"it is a witness":        {func(s *status) { s.Replicas[0].Addresses.Traffic, s.Replicas[1].Ready = nil, false }, Harmless, false},
		"its vote is needed":     {func(s *status) { s.Cluster.FailureTolerance = 0 }, NoQuorum, true},
		"it has no vote":         {func(s *status) { s.Cluster.FailureTolerance, s.Replicas[0].Voter = 0, false }, Harmless, false},
		"a suspect worker":       {func(s *status) { s.Workers.Trouble = []api.WorkerTrouble{{Status: "suspect"}} }, FewerWorkers, false},
	} {
		s := &status{Cluster: api.Cluster{Leader: "lb1", FailureTolerance: 1}}
		for _, id := range []string{"lb1", "lb2"} {
			s.Replicas = append(s.Replicas, api.Replica{ID: id, Voter: true, Ready: true, Addresses: api.Addresses{Traffic: []string{":80"}}})
		}
		c.change(s)
		got := StoppingOf(s, &s.Replicas[0])
		wantEqual(t, name, got, c.want)
		wantEqual(t, name+": harmful", got.Harmful(), c.isHarmful)
	}
}
