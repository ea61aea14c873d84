package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// warnAboutQuorum says what must change before the replicas of a zone can be stopped, if anything.
func warnAboutQuorum(ctx context.Context, g *cmdutil.Globals, zone string) {
	s, _, err := api.GetStatus.Call(ctx, g.Client, api.AtRequest{})
	if err != nil {
		g.PrintWarning("cannot tell whether the replicas of " + zone + " can be stopped: " + err.Error())
		return
	}
	if s.Cluster.Leader == "" {
		return // the command itself fails, and so would any advice
	}
	warning, steps := adviseOnStoppingZone(&s, zone)
	if warning == "" {
		return
	}
	g.PrintWarning(warning)
	for _, line := range steps {
		fmt.Fprintln(g.Stderr, line) // not folded, so that the commands can be copied
	}
}

// adviseOnStoppingZone returns a warning if the cluster has no quorum without the replicas of a zone.
// If a change of the voters helps, it also returns the lines that describe that change.
func adviseOnStoppingZone(s *api.Status, zone string) (warning string, steps []string) {
	var inside, remaining, failed []string // remaining and failed are the voters outside the zone
	var successor *api.Replica             // the best replica outside the zone to be the only voter
	for _, r := range s.Replicas {
		switch {
		case r.Zone == zone:
			inside = append(inside, r.Name)
			continue
		case r.Voter && r.Reachable:
			remaining = append(remaining, r.Name)
		case r.Voter:
			failed = append(failed, r.Name)
		}
		isPreferred := successor == nil || r.Role == "leader" || (r.Voter && !successor.Voter)
		if r.Reachable && isPreferred {
			successor = &r
		}
	}
	voters := s.Cluster.Voters
	if len(inside) == 0 || len(remaining) > voters/2 {
		return warningFromStatus(s.Zones, zone), nil
	}
	slices.SortFunc(inside, textfmt.Natural)
	warning = fmt.Sprintf("stopping the replicas of %s (%s) would lose the quorum: %d of %s would remain",
		zone, textfmt.Some(inside, 10), len(remaining), textfmt.Plural(voters, "voter", "voters"))
	switch {
	case len(remaining)+len(failed) > voters/2:
		return warning + ". First bring back " + strings.Join(failed, ", "), nil
	case successor == nil:
		return warning + ". First start a replica in another zone", nil
	}

	wanted := votersWithoutZone(s, zone)
	steps = []string{"Before you stop them, run:"}
	const wait = "  quorate status --wait 60s"
	if wanted != s.Cluster.WantedVoters {
		steps = append(steps, fmt.Sprintf(`  echo "shared: {voters: %d}" > voters.yaml`, wanted), "  quorate config apply voters.yaml", wait)
	}
	// The one voter that remains is whichever replica leads at that moment. The transfer therefore
	// comes last, when no election can undo it. The new leader then demotes the old one.
	if wanted == 1 {
		steps = append(steps, "  "+textfmt.Command("quorate", "replicas", "transfer").Operands(successor.Name).String(), wait)
	}
	if wanted != s.Cluster.WantedVoters {
		steps = append(steps, fmt.Sprintf("When they are back, set shared.voters to %d again.", s.Cluster.WantedVoters))
	}
	return warning, steps
}

// warningFromStatus returns a warning if the status does not expect the quorum to survive without a zone.
// Unlike a count of the voters, it considers broken links, failing disks and voters without a zone.
func warningFromStatus(z *api.Zones, zone string) string {
	if z == nil || !slices.ContainsFunc(z.List, func(row api.Zone) bool {
		return row.Name == zone && row.Replicas != nil && row.Replicas.QuorumWithout != api.QuorumKept
	}) {
		return ""
	}
	return "the quorum may not survive stopping the replicas of " + zone + ". First check `quorate status`"
}

// votersWithoutZone returns a value of shared.voters with which the quorum does not depend on a zone.
// It returns the largest value that is certain to work, other than the current one, or else 1.
func votersWithoutZone(s *api.Status, zone string) int {
	if slices.ContainsFunc(s.Replicas, func(r api.Replica) bool { return r.Voter && !r.Reachable }) {
		return 1 // the leader spreads the voters only while all of them work
	}
	for _, voters := range []int{7, 5, 3} {
		sizes, total := map[string]int{}, 0
		for _, r := range s.Replicas {
			// A replica without a zone is promoted only to fill a vacancy.
			canVote := r.Voter || r.Zone != "" || voters > s.Cluster.Voters
			if r.Reachable && canVote {
				sizes[r.Zone]++
				total++
			}
		}
		if voters != s.Cluster.WantedVoters && voters <= total && maxVotersIn(zone, sizes, voters) <= voters/2 {
			return voters
		}
	}
	return 1
}

// maxVotersIn returns the most voters that a zone can get when the leader spreads them evenly, which is
// when it wins every tie. The sizes are the numbers of replicas, by zone.
func maxVotersIn(zone string, sizes map[string]int, voters int) int {
	for own := sizes[zone]; own > 0; own-- {
		needed := own
		for other, size := range sizes {
			if other != zone {
				needed += min(size, own-1)
			}
		}
		if needed <= voters {
			return own
		}
	}
	return 0
}
