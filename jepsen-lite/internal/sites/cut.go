// Package sites holds what the local runner and the simulation have in common when they partition
// a site: the choice of the cut and of the redeployments, the sessions within a site, and the
// comparison of the stored registrations with what the workers believe.
package sites

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// ExpireAfter is upstream.health.remove_after in a run with sites. Only long cuts outlast it.
const ExpireAfter = 15 * time.Second

// SilenceTimeout ends a replica's connection to a worker in another site, like its connect
// timeout or TCP_USER_TIMEOUT. Without it, the worker would only appear to be slow.
const SilenceTimeout = 5 * time.Second

// A Cut partitions one site from others. S is the runner's type for a site.
type Cut[S any] struct {
	Site   S
	Others []S

	Outbound, Inbound bool // the directions that fail, as seen from Site
}

// ChooseCut shuffles the sites and returns a cut of the first. Half of the cuts are complete. The
// others affect only one direction, or only one other site.
func ChooseCut[S any](rng *rand.Rand, all []S) Cut[S] {
	rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	c := Cut[S]{Site: all[0], Others: all[1:], Outbound: true, Inbound: true}
	switch rng.IntN(6) {
	case 0:
		c.Outbound = false
	case 1:
		c.Inbound = false
	case 2:
		c.Others = c.Others[:1]
	}
	return c
}

// EachDirection calls f for each pair of sites and each direction in which traffic is lost.
func (c Cut[S]) EachDirection(f func(from, to S)) {
	for _, other := range c.Others {
		if c.Outbound {
			f(c.Site, other)
		}
		if c.Inbound {
			f(other, c.Site)
		}
	}
}

// Names identifies the parties of a site in the history.
type Names struct {
	Replica string
	Peers   []string // the workers and clients
}

// RecordCut records that two sites were partitioned from each other from the given time until now.
func RecordCut(record *history.Writer, a, b Names, began time.Time) {
	add := func(replica string, others ...string) {
		for _, other := range others {
			record.Add(history.Operation{Kind: history.Cut, Who: replica, Via: other, Began: began, Ended: time.Now()})
		}
	}
	add(a.Replica, b.Replica)
	add(a.Replica, b.Peers...)
	add(b.Replica, a.Peers...)
}

// ChooseRelease returns the path at which a worker redeploys its application during a cut: the
// current one for a reload, or a new one that starts with the prefix. A reload is harmless if it is
// forgotten, but not if one of its messages arrives late, which needs a remote replica.
func ChooseRelease(rng *rand.Rand, prefix, current string, hasRemoteReplica bool) string {
	if !hasRemoteReplica || rng.IntN(4) == 0 {
		return fmt.Sprint(prefix, "-", rng.IntN(1000))
	}
	return current
}
