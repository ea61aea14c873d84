package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
)

// networkFaults affect the simulated network.
var networkFaults = []Fault{
	{"cut-leader", "the leader is partitioned from the other replicas", (*simRunner).cutLeader},
	{"cut-follower", "a follower is partitioned from the other replicas", (*simRunner).cutFollower},
	{"cut-one-way", "the leader can receive but not send", (*simRunner).cutOneWay},
	{"cut-raft", "a replica's cluster port is blocked, but gossip works", (*simRunner).cutRaft},
	{"cut-gossip", "a replica's gossip is blocked, but Raft works", (*simRunner).cutGossip},
	{"cut-workers", "a replica is partitioned from the workers", (*simRunner).cutWorkers},
	{"cut-pair", "two replicas are partitioned from each other only", (*simRunner).cutPair},
	{"delay", "a replica's traffic is delayed by up to 200 ms", (*simRunner).delayLinks},
	{"reset-replicas", "connections between replicas are reset, losing data in flight", (*simRunner).resetReplicas},
}

// partitionAround cuts the links, runs the callback and heals the links. It then records each of
// the given operations as a history.Cut that covers this period.
func (sr *simRunner) partitionAround(links []memnet.Link, meanwhile func() error, between ...history.Operation) error {
	began := time.Now()
	sr.net.Cut(links...)
	err := meanwhile()
	sr.net.Heal(links...)
	for _, o := range between {
		o.Kind, o.Began, o.Ended = history.Cut, began, time.Now()
		sr.record.Add(o)
	}
	return err
}

// clusterLinksOf returns the links between r and the other replicas on the given port, or on all
// ports if port is 0.
func (sr *simRunner) clusterLinksOf(r *Replica, port int) (links []memnet.Link) {
	for _, other := range sr.replicas {
		if other != r {
			links = append(links, memnet.Between(r.Host, other.Host, port)...)
		}
	}
	return links
}

// expectLeaderless waits for a few seconds, and returns an error if the partitioned replica r still
// has a leader. A follower needs up to 3 s to notice the partition.
func (sr *simRunner) expectLeaderless(ctx context.Context, r *Replica) error {
	if err := sr.randomDelay(ctx, 3500*time.Millisecond, 6500*time.Millisecond); err != nil {
		return err
	}
	if s := r.Node().Status(); s.Leader != "" {
		return fmt.Errorf("the replica still follows %s", s.LeaderName)
	}
	return nil
}

func (sr *simRunner) cutLeader(ctx context.Context) (string, error) {
	old, err := sr.leader()
	if err != nil {
		return "", err
	}
	return old.Name, sr.partitionAround(sr.clusterLinksOf(old, 0), func() error {
		if err := sr.awaitOtherLeader(ctx, old); err != nil {
			return err
		}
		return sr.randomDelay(ctx, 0, 3*time.Second)
	}, history.Operation{Who: old.Name, Via: history.Replicas})
}

func (sr *simRunner) cutFollower(ctx context.Context) (string, error) {
	r, err := sr.randomFollower()
	if err != nil {
		return "", err
	}
	return r.Name, sr.partitionAround(sr.clusterLinksOf(r, 0), func() error { return sr.expectLeaderless(ctx, r) }, history.Operation{Who: r.Name, Via: history.Replicas})
}

func (sr *simRunner) cutRaft(ctx context.Context) (string, error) {
	r := sr.randomReplica(sr.rng)
	return r.Name, sr.partitionAround(sr.clusterLinksOf(r, ClusterPort), func() error { return sr.expectLeaderless(ctx, r) }, history.Operation{Who: r.Name, Via: history.Replicas})
}

func (sr *simRunner) cutGossip(ctx context.Context) (string, error) {
	r := sr.randomReplica(sr.rng)
	return r.Name, sr.partitionAround(sr.clusterLinksOf(r, GossipPort), func() error {
		if err := sr.randomDelay(ctx, time.Second, 10*time.Second); err != nil {
			return err
		}
		if _, err := r.process.Load().gossip.Ping(hostPort(sr.replicaOtherThan(r).Host, GossipPort)); err == nil {
			return errors.New("gossip still reaches another replica")
		}
		return nil
	})
}

func (sr *simRunner) cutWorkers(ctx context.Context) (string, error) {
	r := sr.randomReplica(sr.rng)
	var links []memnet.Link
	for _, w := range sr.workers {
		links = append(links, memnet.Between(r.Host, w.host(), 0)...)
	}
	for _, s := range slices.Concat(sr.deployerServers, sr.staticServers) {
		links = append(links, memnet.Between(r.Host, s.address().IP.String(), 0)...)
	}
	return r.Name, sr.partitionAround(links, func() error { return sr.randomDelay(ctx, 500*time.Millisecond, 5*time.Second) }, history.Operation{Who: r.Name, Via: history.Workers})
}

func (sr *simRunner) cutOneWay(ctx context.Context) (string, error) {
	old, err := sr.leader()
	if err != nil {
		return "", err
	}
	var links []memnet.Link
	for _, r := range sr.replicas {
		if r != old {
			links = append(links, memnet.Link{From: old.Host, To: r.Host})
		}
	}
	return old.Name, sr.partitionAround(links, func() error { return sr.awaitOtherLeader(ctx, old) }, history.Operation{Who: old.Name, Via: history.Replicas})
}

func (sr *simRunner) cutPair(ctx context.Context) (string, error) {
	order := sr.rng.Perm(len(sr.replicas))
	a, b := sr.replicas[order[0]], sr.replicas[order[1]]
	return a.Name + " " + b.Name, sr.partitionAround(memnet.Between(a.Host, b.Host, 0), func() error {
		return sr.randomDelay(ctx, time.Second, 6*time.Second)
	}, history.Operation{Who: a.Name, Via: b.Name})
}

func (sr *simRunner) delayLinks(ctx context.Context) (string, error) {
	r, d := sr.randomReplica(sr.rng), time.Duration(20+sr.rng.IntN(180))*time.Millisecond
	links := sr.clusterLinksOf(r, 0)
	began := time.Now()
	sr.net.Delay(d, links...)
	err := sr.randomDelay(ctx, time.Second, 5*time.Second)
	sr.net.Delay(0, links...)
	sr.record.Add(history.Operation{Kind: history.Cut, Who: r.Name, Via: history.Replicas, Began: began, Ended: time.Now()})
	return r.Name, err
}

func (sr *simRunner) resetReplicas(ctx context.Context) (string, error) {
	var links []memnet.Link
	for _, r := range sr.replicas {
		links = append(links, sr.clusterLinksOf(r, 0)...)
	}
	return "all", sr.poll(ctx, stepTimeout, func() error {
		if sr.net.Reset(links...) == 0 {
			return errors.New("there was no connection to reset")
		}
		return nil
	})
}
