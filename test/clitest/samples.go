package clitest

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/admin/api"
)

// DeclaredZone returns a stub for settings that declare the zone dc1.
func DeclaredZone() Stub {
	return On(api.GetSettings, api.SharedKeys{Keys: []api.SharedKey{{Key: "shared.voters", Value: "3"}, {Key: "shared.zones", Value: "- name: dc1"}}})
}

// GroupMember puts a worker in the domain blue and the zone dc1.
func GroupMember(w api.Worker) api.Worker {
	w.Domain, w.Zone = "blue", "dc1"
	return w
}

// StatusOfLayout returns a status with one replica for each word, named from lb1. A word is a zone, or
// "-" for none, followed by L for the leader, V for another voter, and ! if the replica is unreachable.
func StatusOfLayout(layout string) *api.Status {
	s := new(api.Status)
	for i, word := range strings.Fields(layout) {
		r := api.Replica{Name: fmt.Sprint("lb", i+1), Zone: strings.Trim(word, "-LV!"), Voter: strings.ContainsAny(word, "LV"), Reachable: !strings.Contains(word, "!")}
		if strings.Contains(word, "L") {
			r.Role = "leader"
		}
		if r.Voter {
			s.Cluster.Voters++
			s.Cluster.WantedVoters++
		}
		s.Replicas = append(s.Replicas, r)
	}
	return s
}
