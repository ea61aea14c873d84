// Package statusline summarizes the state of a cluster in one line, for `quorate status`, the
// console and systemd.
package statusline

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// WhyNotFormed lists the reasons why a replica has not joined a cluster yet, one per line.
func WhyNotFormed(f *admin.Forming) (lines []string) {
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
	problem.StateDiffers:  "the state of %s differs from the other replicas",
	problem.DiskFull:      "the disk of %s is full",
	problem.DiskFails:     "the disk of %s is failing",
	problem.DiskSlow:      "the disk of %s is slow",
	problem.Lagging:       "%s is lagging behind the leader",
	problem.ConfigDiffers: "shared settings differ in %s's file",
}

// Of returns the first line of `quorate status`: the cluster's health, failure tolerance and
// leader. If the "now" argument is the zero time, durations are omitted, so the line changes only
// when the state does.
func Of(s *admin.Status, now time.Time, c textfmt.Colour) string {
	state, rest := Parts(s, now)
	paint := c.Red
	switch state {
	case healthy, standalone:
		paint = c.Green
	case degraded:
		paint = c.Yellow
	}
	return paint(state) + ": " + rest
}

// The states of a cluster.
const (
	healthy    = "Healthy"
	standalone = "Standalone"
	degraded   = "Degraded"
	noQuorum   = "No quorum"
	removed    = "Removed"
)

// Parts returns the state of the cluster and the remainder of the status line.
func Parts(s *admin.Status, now time.Time) (state, rest string) {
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
	if slices.ContainsFunc(s.Problems, func(p admin.Problem) bool { return p.Code == problem.Removed }) {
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
	case s.Replica.Addresses.Cluster == "" && k.Healthy:
		return standalone, "single replica, no redundancy." + leader
	case k.Healthy:
		return healthy, voters + leader
	}
	for _, p := range s.Problems {
		if problem.DegradesApplication(p.Code) {
			return degraded, cmp.Or(p.Summary, p.Detail) + "." + leader
		}
	}
	for _, p := range s.Problems {
		if what := causes[p.Code]; what != "" && p.Replica != "" && reachable == k.Voters {
			return degraded, fmt.Sprintf(what, p.Replica) + "." + leader
		} else if problem.Of(p.Code).Degrades {
			break
		}
	}
	return degraded, voters + leader
}
