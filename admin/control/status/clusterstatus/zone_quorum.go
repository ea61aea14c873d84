package clusterstatus

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/connectivity"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// addZoneReplicas adds the replicas to s.Zones, and what the loss of each zone would mean for the
// quorum. The problems of s must be complete.
func addZoneReplicas(s *api.Status, picture connectivity.Picture) {
	z := s.Zones
	if z == nil || len(s.Replicas) == 0 {
		return
	}
	for _, r := range s.Replicas {
		rowOfZone(z, r.Zone)
	}
	for i := range z.List {
		row := &z.List[i]
		row.Replicas = countReplicas(s.Replicas, row.Name)
		if row.Name != "" {
			row.Replicas.QuorumWithout = quorumWithout(s, picture, row.Name)
		}
	}
	z.Summary = summarizeZones(s, picture)
}

func countReplicas(replicas []api.Replica, zone string) *api.ZoneReplicas {
	counts := &api.ZoneReplicas{}
	for _, r := range replicas {
		if r.Zone != zone {
			continue
		}
		counts.Total++
		if r.Reachable {
			counts.Reachable++
		}
		if r.Voter {
			counts.Voters++
		}
		if r.Voter && r.Reachable {
			counts.ReachableVoters++
		}
	}
	return counts
}

// quorumWithout predicts the effect of a zone's loss. A voter without a zone must run somewhere, so
// the quorum counts as kept only if it would also survive the loss of those voters.
func quorumWithout(s *api.Status, picture connectivity.Picture, zone string) string {
	switch {
	case !survivesLoss(s, picture, zone):
		return api.QuorumLost
	case !survivesLoss(s, picture, zone, ""):
		return api.QuorumUnknown
	}
	return api.QuorumKept
}

// survivesLoss reports whether a leader could be elected without the replicas of the given zones.
func survivesLoss(s *api.Status, picture connectivity.Picture, zones ...string) bool {
	var failed []string
	for _, r := range s.Replicas {
		if slices.Contains(zones, r.Zone) || isUnwritable(s, r) {
			failed = append(failed, r.ID)
		}
	}
	return picture.SurvivesLossOf(failed)
}

func summarizeZones(s *api.Status, picture connectivity.Picture) string {
	if !survivesLoss(s, picture) {
		return "The reachable voters are not a quorum."
	}
	byOutcome := map[string][]string{}
	for _, row := range s.Zones.List {
		outcome := row.Replicas.QuorumWithout
		byOutcome[outcome] = append(byOutcome[outcome], row.Name)
	}
	var sentences []string
	if lost := byOutcome[api.QuorumLost]; len(lost) > 0 {
		sentences = append(sentences, "Losing "+textfmt.Alternatives(lost)+" loses the quorum.")
	}
	if unknown := byOutcome[api.QuorumUnknown]; len(unknown) > 0 {
		var voters []string
		for _, r := range s.Replicas {
			if r.Voter && r.Zone == "" {
				voters = append(voters, r.Name)
			}
		}
		sentences = append(sentences, "Losing "+textfmt.Alternatives(unknown)+" may lose the quorum, because no zone is known for "+textfmt.Some(voters, 3)+".")
	}
	if len(sentences) == 0 {
		return "Any one zone can fail without losing the quorum."
	}
	return strings.Join(sentences, " ")
}

// spreadProblems returns a problem if the reachable replicas would allow a better spread of the voters.
// That two zones cannot both be dispensable is not a problem, because nothing can be done about it.
func spreadProblems(a *analysis) []api.Problem {
	voters := map[string]int{}
	total := 0
	populated := map[string]bool{}
	for _, m := range a.Members {
		if m.Voter {
			voters[m.Zone]++
			total++
		}
		if m.Zone != "" && m.Reachable {
			populated[m.Zone] = true
		}
	}
	if total == 1 && a.Raft.Wanted == 1 && len(populated) >= 3 {
		return []api.Problem{{Code: problem.VotersNotSpread, Detail: fmt.Sprintf("the replicas are in %d zones, but shared.voters is 1", len(populated))}}
	}
	for _, crowded := range a.Table.Zones().Names() {
		i := slices.IndexFunc(a.Members, func(m raftnode.Member) bool {
			isCandidate := !m.Voter && m.Reachable && m.Zone != ""
			return isCandidate && voters[m.Zone]+1 < voters[crowded]
		})
		if i >= 0 {
			m := &a.Members[i]
			detail := fmt.Sprintf("%s has %d of %d voters, although %s in %s could vote", crowded, voters[crowded], total, m.Name, m.Zone)
			return []api.Problem{{Code: problem.VotersNotSpread, Detail: detail}}
		}
	}
	return nil
}

// undefinedZoneProblems returns a problem for each reachable replica whose replica.zone is ignored.
// Without any zones, the setting is only a preparation.
func undefinedZoneProblems(a *analysis) (problems []api.Problem) {
	zoneMap := a.Table.Zones()
	for _, m := range a.Members {
		named := m.Report.Zone
		if !m.Reachable || named == "" {
			continue
		}
		if len(zoneMap.Names()) > 0 && !zoneMap.Has(named) {
			problems = append(problems, api.Problem{Code: problem.ZoneUndefined, Replica: m.Name, Detail: "has replica.zone " + named + ", which is not in shared.zones"})
		}
	}
	return problems
}
