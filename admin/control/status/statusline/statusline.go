// Package statusline summarizes the state of a cluster in one line, for `quorate status`, the
// console and systemd.
package statusline

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// WhyNotFormed lists the reasons why a replica has not joined a cluster yet, one per line.
func WhyNotFormed(f *api.Forming) (lines []string) {
	if f == nil {
		return nil
	}
	for _, x := range f.Silent {
		lines = append(lines, fmt.Sprintf("%s (cluster.join) is unreachable: %s", x.Address, x.Why))
	}
	return append(lines, textfmt.NonEmpty(f.Why)...)
}

// causes holds the messages for replica problems that explain a degraded cluster whose voters are
// all reachable.
var causes = map[string]string{
	problem.StateDiffers:       "the state of %s differs from the other replicas",
	problem.DiskFull:           "the disk of %s is full",
	problem.DiskFails:          "%s cannot write to its disk",
	problem.DiskSlow:           "the disk of %s is slow",
	problem.ReplicationStalled: "%s is not catching up",
	problem.Lagging:            "%s is behind the leader",
	problem.ConfigDiffers:      "shared settings differ in %s's file",
}

// HasClusterProblem reports whether a problem makes the cluster unsound.
func HasClusterProblem(s *api.Status) bool {
	return slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return problem.Hinders(p.Code) })
}

func failsClients(p api.Problem) bool { return problem.For(p.Code, p.Cause).FailsClients() }

// Clients derives the value of Status.Clients.
func Clients(s *api.Status) string {
	switch {
	case slices.ContainsFunc(s.Problems, failsClients):
		return problem.ClientsFailing
	case slices.ContainsFunc(s.Workers.Holds, func(h api.Intent) bool { return h.Route == "" }):
		return problem.ClientsInMaintenance
	case s.Workers.Usable == 0:
		return problem.ClientsWithoutWorkers
	case len(s.Workers.Affected) > 0:
		return problem.ClientsAffected
	}
	return problem.ClientsServed
}

var clientSentences = map[string]string{
	problem.ClientsServed:         "Clients are being served.",
	problem.ClientsAffected:       "Some clients may not have been served.",
	problem.ClientsFailing:        "Some clients are not being served.",
	problem.ClientsInMaintenance:  "An application is in maintenance mode.",
	problem.ClientsWithoutWorkers: "No worker is serving clients.",
}

// leadingProblem describes the problem of clients or applications with which the line begins, or returns "".
func leadingProblem(s *api.Status) string {
	i := slices.IndexFunc(s.Problems, failsClients)
	if i < 0 {
		i = slices.IndexFunc(s.Problems, func(p api.Problem) bool { return problem.Of(p.Code).Degrades() && !problem.Hinders(p.Code) })
	}
	if i < 0 {
		return ""
	}
	return s.Problems[i].Brief()
}

// Of returns the first line of `quorate status`, which says whether clients are being served and whether the
// cluster is sound. If the "now" argument is the zero time, durations are omitted, so the line changes only
// when the state does.
func Of(s *api.Status, now time.Time, c textfmt.Colour) string {
	state, rest := Parts(s, now)
	clients := clientSentences[Clients(s)]
	isClusterSound := state == healthy || state == standalone
	switch what := leadingProblem(s); {
	case state == removed || s.Cluster.ID == "": // this replica knows nothing about the cluster's clients
	case what == "" && len(s.Workers.Affected) > 0 && isClusterSound:
		state = affected
		rest = affectedNames(s) + ". " + clients + " The cluster is sound: " + rest
	case what == "" || s.Cluster.Leader == "":
		rest += " " + clients
	case state == degraded:
		rest = what + ". " + clients + " The cluster is degraded: " + rest
	default:
		state, rest = degraded, what+". "+clients+" The cluster is sound: "+rest
	}
	paint := c.Red
	switch state {
	case healthy, standalone:
		paint = c.Green
	case affected, degraded:
		paint = c.Yellow
	}
	return paint(state) + ": " + rest
}

// The states of a cluster.
const (
	healthy    = "Healthy"
	standalone = "Standalone"
	affected   = "Affected"
	degraded   = "Degraded"
	noQuorum   = "No quorum"
	removed    = "Removed"
)

// Parts returns the state of the cluster, regardless of its clients, and the sentences that explain it.
func Parts(s *api.Status, now time.Time) (state, rest string) {
	k := s.Cluster
	leader := fmt.Sprintf(" Leader %s (term %d).", k.Leader, k.Term)
	if k.LeaderSince != nil && !now.IsZero() {
		leader = fmt.Sprintf(" Leader %s for %s (term %d).", k.Leader, textfmt.Duration(now.Sub(*k.LeaderSince)), k.Term)
	}
	reachable := 0
	for _, r := range s.Replicas {
		if r.Voter && r.Reachable {
			reachable++
		}
	}
	if slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == problem.Removed }) {
		return removed, "this replica is no longer a member of the cluster."
	}
	count := fmt.Sprintf("%d/%s", reachable, textfmt.Plural(k.Voters, "voter", "voters"))
	voters := count + ", " + textfmt.MayFail(k.FailureTolerance) + "."
	switch {
	case k.ID == "":
		line := "this replica has not joined a cluster yet"
		if f := k.Forming; f != nil && f.Expected > 1 {
			line += fmt.Sprintf(", %d of %d replicas found", f.Found, f.Expected)
		}
		return noQuorum, line + "."
	case k.Leader == "" && reachable > k.Voters/2:
		return degraded, count + ", leader election in progress."
	case k.Leader == "":
		line := fmt.Sprintf("%s, %d needed. No leader", count, k.Voters/2+1)
		for _, p := range s.Problems {
			if p.Code == problem.NoLeader && !now.IsZero() {
				line += " for " + textfmt.Duration(now.Sub(p.Since))
			}
		}
		return noQuorum, line + "."
	case s.Replica.Addresses.Cluster == "" && !HasClusterProblem(s):
		return standalone, "single replica, no redundancy."
	case !HasClusterProblem(s):
		return healthy, voters + leader
	}
	for _, p := range s.Problems {
		if what := causes[p.Code]; what != "" && p.Replica != "" && reachable == k.Voters {
			return degraded, fmt.Sprintf(what, p.Replica) + "." + leader
		} else if problem.Hinders(p.Code) {
			break
		}
	}
	return degraded, voters + leader
}
