package scoring

import (
	"fmt"
	"math"
	"time"
)

// minRecoveryMargin is the least difference between two recovery times that counts.
const minRecoveryMargin = 2 * time.Second

// Columns name the load balancers that are compared.
type Columns struct {
	Candidate string
	Releases  []string
	Peer      string // another product
}

// A Run holds the figures of one occurrence of an event, by column. It has none for a column that
// lacks the feature.
type Run map[string]Figures

// Goals are requirements that do not depend on any release. They protect a row in which all releases
// are bad.
type Goals struct {
	Recovers            bool // requests succeed again by the end
	NoFailures          bool // no request fails or is slow
	NoAvoidableFailures bool // requests may be slow
	NoLostSessions      bool
	KeepsWebSockets     bool
	NoWrongSite         bool
	MatchesPeer         bool // no more requests fail than with the peer
	NeverExceedsPeer    bool // the same, without a margin for chance

	MaxFailureTime time.Duration // if set, the limit of Figures.FailureTime
}

// A Trade permits the candidate to be worse than a release in one row, for the sake of another.
type Trade struct {
	Improves string  // the name of the other row
	Price    Figures // how much worse each figure may be
}

// A Row is an event and its results.
type Row struct {
	Name  string
	Title string
	Goals Goals
	Trade Trade
	Runs  []Run
}

// Figures returns the median of a column's runs, and false if it has none.
func (r *Row) Figures(column string) (Figures, bool) {
	var list []Figures
	for _, run := range r.Runs {
		f, hasRun := run[column]
		if hasRun {
			list = append(list, f)
		}
	}
	if len(list) == 0 {
		return Figures{}, false
	}
	return median(list), true
}

// Shortfalls lists each figure in which the candidate is worse than a release, or misses a goal.
// The row passes if there is none.
func (r *Row) Shortfalls(columns Columns) (list []string) {
	candidate, _ := r.Figures(columns.Candidate)
	if candidate.Requests == 0 {
		return []string{"the candidate has received no requests"}
	}
	for _, name := range columns.Releases {
		release, hasRun := r.Figures(name)
		if !hasRun {
			continue
		}
		for _, text := range compare(candidate, release, r.Trade.Price) {
			list = append(list, text+" with "+name)
		}
	}
	peer, _ := r.Figures(columns.Peer)
	return append(list, r.Goals.missedBy(candidate, peer)...)
}

// compare lists the figures in which the candidate exceeds those of a release by more than a price.
func compare(candidate, release, price Figures) (list []string) {
	compareCount := func(what string, count func(Figures) int, limit func(int) int) {
		if count(candidate) > limit(count(release))+count(price) {
			list = append(list, fmt.Sprintf("%d %s, against %d", count(candidate), what, count(release)))
		}
	}
	exactly := func(n int) int { return n }
	compareCount("failed requests", func(f Figures) int { return f.Failed }, withNoise)
	// A request that is slow instead of failing is an improvement.
	if candidate.Slow > release.Slow {
		compareCount("failed or slow requests", func(f Figures) int { return f.Failed + f.Slow }, withNoise)
	}
	compareCount("lost sessions", func(f Figures) int { return f.LostSessions }, withNoise)
	compareCount("responses from the wrong site", func(f Figures) int { return f.WrongSite }, exactly)
	compareCount("dropped WebSockets", func(f Figures) int { return f.WebSockets }, exactly)

	// A long recovery usually waits for a periodic check, whose phase differs between replicas.
	maxRecovery := release.Recovery + max(minRecoveryMargin, release.Recovery/4)
	if candidate.Recovery > maxRecovery+price.Recovery {
		list = append(list, fmt.Sprintf("recovery after %s, against %s", formatSeconds(candidate.Recovery), formatSeconds(release.Recovery)))
	}
	if candidate.IsUnrecovered && !release.IsUnrecovered {
		list = append(list, "no recovery, against one")
	}
	if candidate.HasWrongStatus && !release.HasWrongStatus {
		list = append(list, "a wrong status, against the right one")
	}
	return list
}

// withNoise returns the highest count that chance can explain if another one is n. It allows two
// standard deviations of the difference between two Poisson counts, and so nothing if n is 0.
func withNoise(n int) int { return n + int(2*math.Sqrt(2*float64(n))) }

func (g Goals) missedBy(candidate, peer Figures) (list []string) {
	if g.Recovers && candidate.IsUnrecovered {
		list = append(list, "requests were still failing at the end")
	}
	if g.NoFailures && candidate.Failed+candidate.Slow > 0 {
		list = append(list, fmt.Sprintf("%d failed and %d slow requests, want none", candidate.Failed, candidate.Slow))
	}
	if g.NoAvoidableFailures && candidate.Avoidable > 0 {
		list = append(list, fmt.Sprintf("%d avoidable failures, want none", candidate.Avoidable))
	}
	if g.NoWrongSite && candidate.WrongSite > 0 {
		list = append(list, fmt.Sprintf("%d responses from the wrong site, want none", candidate.WrongSite))
	}
	if g.NoLostSessions && candidate.LostSessions > 0 {
		list = append(list, fmt.Sprintf("%d lost sessions, want none", candidate.LostSessions))
	}
	if g.KeepsWebSockets && candidate.WebSockets > 0 {
		list = append(list, fmt.Sprintf("%d dropped WebSockets, want none", candidate.WebSockets))
	}
	if g.MatchesPeer && candidate.Failed > withNoise(peer.Failed) {
		list = append(list, fmt.Sprintf("%d failed requests, against %d with the peer", candidate.Failed, peer.Failed))
	}
	if g.NeverExceedsPeer && candidate.Failed > peer.Failed {
		list = append(list, fmt.Sprintf("%d failed requests, want at most the peer's %d", candidate.Failed, peer.Failed))
	}
	if g.MaxFailureTime > 0 && candidate.FailureTime > g.MaxFailureTime {
		list = append(list, fmt.Sprintf("a failure took %s, want at most %s", formatUpperBound(candidate.FailureTime), formatSeconds(g.MaxFailureTime)))
	}
	return list
}
