package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
)

// What happens to the network.
var networkFaults = []Fault{
	{"cut-leader", "the leader is partitioned from the other replicas", (*lab).cutLeader},
	{"cut-follower", "a follower is partitioned from the other replicas", (*lab).cutFollower},
	{"cut-one-way", "the leader can receive but not send", (*lab).cutOneWay},
	{"cut-raft", "a replica's cluster port is blocked, but gossip works", (*lab).cutRaft},
	{"cut-gossip", "a replica's gossip is blocked, but Raft works", (*lab).cutGossip},
	{"cut-workers", "a replica is partitioned from the workers", (*lab).cutWorkers},
	{"cut-pair", "two replicas are partitioned from each other only", (*lab).cutPair},
	{"delay", "a replica's traffic is delayed by up to 200 ms", (*lab).delay},
	{"reset-replicas", "connections between replicas are reset, losing data in flight", (*lab).resetReplicas},
}

// cut cuts links, lets meanwhile happen and heals them.
func (l *lab) cut(links []memnet.Link, meanwhile func() error, between ...history.Operation) error {
	began := time.Now()
	l.net.Cut(links...)
	err := meanwhile()
	l.net.Heal(links...)
	for _, o := range between {
		o.Kind, o.Began, o.Ended = history.Cut, began, time.Now()
		l.record.Add(o)
	}
	return err
}

// alone are the links between a replica and the others, for a port or 0 for all.
func (l *lab) alone(r *Replica, port int) (links []memnet.Link) {
	for _, other := range l.replicas {
		if other != r {
			links = append(links, memnet.Between(r.Host, other.Host, port)...)
		}
	}
	return links
}

// leaderless waits for a while. Then a replica that was cut off must know no leader.
func (l *lab) leaderless(ctx context.Context, r *Replica) error {
	if err := l.moment(ctx, 2*time.Second, 5*time.Second); err != nil {
		return err
	}
	if s := r.Node().Status(); s.Leader != "" {
		return fmt.Errorf("the replica still follows %s", s.LeaderName)
	}
	return nil
}

func (l *lab) cutLeader(ctx context.Context) (string, error) {
	old, err := l.leader()
	if err != nil {
		return "", err
	}
	return old.Name, l.cut(l.alone(old, 0), func() error {
		if err := l.otherLeader(ctx, old); err != nil {
			return err
		}
		return l.moment(ctx, 0, 3*time.Second)
	}, history.Operation{Who: old.Name, Via: history.Replicas})
}

func (l *lab) cutFollower(ctx context.Context) (string, error) {
	r, err := l.follower()
	if err != nil {
		return "", err
	}
	return r.Name, l.cut(l.alone(r, 0), func() error { return l.leaderless(ctx, r) }, history.Operation{Who: r.Name, Via: history.Replicas})
}

func (l *lab) cutRaft(ctx context.Context) (string, error) {
	r := l.any(l.fate)
	return r.Name, l.cut(l.alone(r, ClusterPort), func() error { return l.leaderless(ctx, r) }, history.Operation{Who: r.Name, Via: history.Replicas})
}

func (l *lab) cutGossip(ctx context.Context) (string, error) {
	r := l.any(l.fate)
	return r.Name, l.cut(l.alone(r, GossipPort), func() error {
		if err := l.moment(ctx, time.Second, 10*time.Second); err != nil {
			return err
		}
		if _, err := r.life.Load().gossip.Ping(at(l.replicaBeside(r).Host, GossipPort)); err == nil {
			return errors.New("gossip still reaches another replica")
		}
		return nil
	})
}

func (l *lab) cutWorkers(ctx context.Context) (string, error) {
	r := l.any(l.fate)
	var links []memnet.Link
	for _, w := range l.workers {
		links = append(links, memnet.Between(r.Host, w.host(), 0)...)
	}
	for _, s := range l.sites {
		links = append(links, memnet.Between(r.Host, s.listener.Addr().(*net.TCPAddr).IP.String(), 0)...)
	}
	return r.Name, l.cut(links, func() error { return l.moment(ctx, 500*time.Millisecond, 5*time.Second) }, history.Operation{Who: r.Name, Via: history.Workers})
}

func (l *lab) cutOneWay(ctx context.Context) (string, error) {
	old, err := l.leader()
	if err != nil {
		return "", err
	}
	var links []memnet.Link
	for _, r := range l.replicas {
		if r != old {
			links = append(links, memnet.Link{From: old.Host, To: r.Host})
		}
	}
	return old.Name, l.cut(links, func() error { return l.otherLeader(ctx, old) }, history.Operation{Who: old.Name, Via: history.Replicas})
}

func (l *lab) cutPair(ctx context.Context) (string, error) {
	order := l.fate.Perm(len(l.replicas))
	a, b := l.replicas[order[0]], l.replicas[order[1]]
	return a.Name + " " + b.Name, l.cut(memnet.Between(a.Host, b.Host, 0), func() error {
		return l.moment(ctx, time.Second, 6*time.Second)
	}, history.Operation{Who: a.Name, Via: b.Name})
}

func (l *lab) delay(ctx context.Context) (string, error) {
	r, d := l.any(l.fate), time.Duration(20+l.fate.IntN(180))*time.Millisecond
	links := l.alone(r, 0)
	began := time.Now()
	l.net.Delay(d, links...)
	err := l.moment(ctx, time.Second, 5*time.Second)
	l.net.Delay(0, links...)
	l.record.Add(history.Operation{Kind: history.Cut, Who: r.Name, Via: history.Replicas, Began: began, Ended: time.Now()})
	return r.Name, err
}

func (l *lab) resetReplicas(ctx context.Context) (string, error) {
	var links []memnet.Link
	for _, r := range l.replicas {
		links = append(links, l.alone(r, 0)...)
	}
	return "all", l.wait(ctx, patience, func() error {
		if l.net.Reset(links...) == 0 {
			return errors.New("there was no connection to reset")
		}
		return nil
	})
}
