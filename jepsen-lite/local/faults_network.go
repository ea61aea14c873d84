package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/cutkind"
	"github.com/quorate/quorate/test/faultnet"
)

// networkFaults affect the connections of replicas. All replicas keep serving clients during these
// faults. A replica without a leader rejects MCMP messages, and the workers retry at another
// replica.
var networkFaults = []Fault{
	{Name: "cut-leader", Text: "the leader is partitioned from the other replicas", inject: (*localRunner).cutLeader, unsupported: requireNetwork},
	{Name: "cut-follower", Text: "a follower is partitioned from the other replicas", inject: (*localRunner).cutFollower, unsupported: requireNetwork},
	{Name: "cut-and-kill", Text: "a partitioned replica falls behind, and the leader is killed before the partition heals", inject: (*localRunner).cutAndKill, unsupported: requireNetwork},
	{Name: "cut-all", Text: "all replicas are partitioned from each other", inject: (*localRunner).cutAll, unsupported: requireNetwork},
	{Name: "cut-one-way", Text: "a replica is partitioned in one direction only", inject: (*localRunner).cutOneWay, unsupported: requireNetwork},
	{Name: "cut-pair", Text: "two replicas are partitioned from each other only", inject: (*localRunner).cutPair, unsupported: requireNetwork},
	{Name: "cut-raft", Text: "a replica's cluster port is blocked, but gossip works", inject: (*localRunner).cutRaft, unsupported: requireNetwork},
	{Name: "cut-gossip", Text: "a replica's gossip is blocked, but Raft works", inject: (*localRunner).cutGossip, unsupported: requireNetwork},
	{Name: "delay", Text: "a replica's cluster traffic is delayed by up to 300 ms", inject: (*localRunner).delayLinks, unsupported: requireNetwork},
	{Name: "slow-link", Text: "a replica's cluster connections are throttled to 2 to 10 KB/s", inject: (*localRunner).slowLink, unsupported: requireNetwork},
	{Name: "cut-messages", Text: "a replica's MCMP traffic is blocked, but requests still reach the workers", inject: (*localRunner).cutMessages},
	{Name: "reset-replicas", Text: "connections between replicas are reset, losing data in flight", inject: (*localRunner).resetReplicas, unsupported: requireNetwork},
	{Name: "reset-users", Text: "a replica's client connections are reset during responses", inject: (*localRunner).resetUsers},
	{Name: "reset-worker", Text: "a worker's connections are reset during responses and MCMP messages", inject: (*localRunner).resetWorker},
	{Name: "reset-messages", Text: "a replica's MCMP connections are reset during responses", inject: (*localRunner).resetMessages},
}

func requireNetwork(Config) error { return faultnet.BetweenReplicas() }

type (
	link      = faultnet.Way
	linkFault = faultnet.Trouble
)

var partition = linkFault{Cut: true}

// isClusterLink reports whether a link connects two replicas.
func isClusterLink(w link) bool { return w.Raft || w.Gossip }

// isClientLink reports whether a link connects a client and a replica.
func isClientLink(w link) bool {
	return strings.HasPrefix(w.From, "user") || strings.HasPrefix(w.To, "user")
}

// clusterLinksOf selects the links between r and the other replicas.
func clusterLinksOf(r *localcluster.Replica) func(link) bool {
	return func(w link) bool { return isClusterLink(w) && (w.From == r.Name || w.To == r.Name) }
}

// startLinkFault applies a fault to the links that the where function selects. The returned
// function heals the fault and records a Cut operation between the two named parties, which excuses
// failed requests. If the who argument is empty, no Cut is recorded, so the fault must not cause
// any request to fail.
func (l *localRunner) startLinkFault(who, others string, where func(link) bool, what linkFault) (heal func()) {
	o := history.Operation{Kind: history.Cut, Who: who, Via: others, Began: time.Now()}
	if what.Reset != 0 {
		o.What = cutkind.Resets
	}
	l.network.Set(func(w link) linkFault {
		if !where(w) {
			return linkFault{}
		}
		return what
	})
	return func() {
		l.network.Set(nil)
		o.Ended = time.Now()
		if who != "" {
			l.record.Add(o)
		}
	}
}

// runLinkFault applies a link fault until the seen function confirms its effect, and for a random
// time afterwards. The able argument lists the replicas that must still agree on a leader during
// the fault. It can be nil.
func (l *localRunner) runLinkFault(ctx context.Context, who, others string, where func(link) bool, what linkFault, able []*localcluster.Replica, seen func(context.Context) error) error {
	defer l.startLinkFault(who, others, where, what)()
	limited, cancel := context.WithTimeout(ctx, 2*LeaderWithin)
	defer cancel()
	if err := localcluster.Wait(limited, "the fault to take effect", func() error { return seen(limited) }); err != nil {
		return err
	}
	if able != nil {
		l.awaitRecovery(ctx, history.LeaderAgain+" of "+joinNames(able), LeaderWithin, func(ctx context.Context) error {
			return localcluster.Wait(ctx, "a leader", func() error {
				leader, err := l.cluster.LeaderOf(ctx, able...)
				if err == nil {
					_, err = l.cluster.LeaderOf(ctx, leader) // the leader itself must agree
				}
				return err
			})
		})
	}
	lasts := time.Duration(l.rng.IntN(1000)) * time.Millisecond
	if l.rng.IntN(4) == 0 {
		lasts *= 6 // long enough for the replicas to declare each other dead
	}
	return syncutil.Sleep(ctx, lasts)
}

func joinNames(replicas []*localcluster.Replica) string {
	var all []string
	for _, r := range replicas {
		all = append(all, r.Name)
	}
	return strings.Join(all, ", ")
}

// otherReplicas returns the running replicas except r.
func (l *localRunner) otherReplicas(r *localcluster.Replica) []*localcluster.Replica {
	return slices.DeleteFunc(l.cluster.Running(), func(o *localcluster.Replica) bool { return o == r })
}

// hasNoLeader returns a condition that is met when r knows no leader.
func hasNoLeader(r *localcluster.Replica) func(context.Context) error {
	return func(ctx context.Context) error {
		s, err := r.Status(ctx)
		if err == nil && s.Cluster.Leader != "" {
			err = fmt.Errorf("%s still follows %s", r.Name, s.Cluster.Leader)
		}
		return err
	}
}

func (l *localRunner) cutOff(ctx context.Context, r *localcluster.Replica) (string, error) {
	return r.Name, l.runLinkFault(ctx, r.Name, history.Replicas, clusterLinksOf(r), partition, l.otherReplicas(r), hasNoLeader(r))
}

func (l *localRunner) cutLeader(ctx context.Context) (string, error) {
	r, err := l.cluster.Leader(ctx)
	if err != nil {
		return "", err
	}
	return l.cutOff(ctx, r)
}

func (l *localRunner) cutFollower(ctx context.Context) (string, error) {
	_, r, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	return l.cutOff(ctx, r)
}

func (l *localRunner) cutAndKill(ctx context.Context) (string, error) {
	leader, late, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	who := late.Name + " and " + leader.Name
	heal := l.startLinkFault(late.Name, history.Replicas, clusterLinksOf(late), partition)
	err = localcluster.Wait(ctx, "the fault to take effect", func() error { return hasNoLeader(late)(ctx) })
	if err = errors.Join(err, l.randomDelay(ctx)()); err != nil {
		heal()
		return who, err
	}
	return who, l.deposeLeader(ctx, leader, func(r *localcluster.Replica) error {
		defer heal()
		return r.Kill()
	})
}

func (l *localRunner) cutAll(ctx context.Context) (string, error) {
	return "all", l.runLinkFault(ctx, history.Replicas, history.Replicas, isClusterLink, partition, nil, func(ctx context.Context) error {
		for _, r := range l.cluster.Running() {
			if err := hasNoLeader(r)(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

func (l *localRunner) cutOneWay(ctx context.Context) (string, error) {
	r, deaf := l.randomReplica(), l.rng.IntN(2) == 0
	return r.Name, l.runLinkFault(ctx, r.Name, history.Replicas, func(w link) bool {
		return isClusterLink(w) && ((w.From == r.Name && !deaf) || (w.To == r.Name && deaf))
	}, partition, l.otherReplicas(r), hasNoLeader(r))
}

func (l *localRunner) cutRaft(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, l.runLinkFault(ctx, r.Name, history.Replicas, func(w link) bool {
		return w.Raft && clusterLinksOf(r)(w)
	}, partition, l.otherReplicas(r), func(ctx context.Context) error {
		return errors.Join(hasNoLeader(r)(ctx), l.checkGossip(r, true))
	})
}

// cutPair partitions a follower from one other replica.
func (l *localRunner) cutPair(ctx context.Context) (string, error) {
	_, a, err := l.leaderAndFollower(ctx)
	if err != nil {
		return "", err
	}
	b := l.otherReplicas(a)[l.rng.IntN(len(l.otherReplicas(a)))]
	return a.Name + " and " + b.Name, l.runLinkFault(ctx, a.Name, b.Name, func(w link) bool {
		return clusterLinksOf(a)(w) && clusterLinksOf(b)(w)
	}, partition, l.otherReplicas(a), func(ctx context.Context) error {
		s, err := b.Status(ctx)
		if err != nil {
			return err
		}
		for _, r := range s.Replicas {
			if r.Reachable != (r.Name != a.Name) {
				return fmt.Errorf("%s reports %s with reachable=%v", b.Name, r.Name, r.Reachable)
			}
		}
		return nil
	})
}

func (l *localRunner) cutMessages(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, l.runLinkFault(ctx, "", "", mcmpLinksOf(r), partition, l.cluster.Running(), l.trafficAffected)
}

// mcmpLinksOf selects the MCMP links between the workers and r. Links that carry requests are
// excluded.
func mcmpLinksOf(r *localcluster.Replica) func(link) bool {
	return func(w link) bool {
		return (w.From == r.Name || w.To == r.Name) && !isClusterLink(w) && !isClientLink(w) && !w.Requests
	}
}

// trafficAffected returns nil once traffic has crossed a faulty link.
func (l *localRunner) trafficAffected(context.Context) error {
	if len(l.network.Met()) == 0 {
		return errors.New("no traffic crossed the faulty link")
	}
	return nil
}

// cutGossip blocks a replica's gossip until the others have declared it dead, which takes 5 s.
func (l *localRunner) cutGossip(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, l.runLinkFault(ctx, r.Name, history.Replicas, func(w link) bool {
		return w.Gossip && clusterLinksOf(r)(w)
	}, partition, l.cluster.Running(), func(ctx context.Context) error {
		return errors.Join(l.checkGossip(r, false), syncutil.Sleep(ctx, 5*time.Second))
	})
}

// checkGossip checks whether r responds to another replica's gossip probe, and returns an error if
// the result differs from the wanted argument.
func (l *localRunner) checkGossip(r *localcluster.Replica, wanted bool) error {
	_, said, _, err := l.otherReplicas(r)[0].Run("doctor")
	if err != nil {
		return err
	}
	_, port, _ := strings.Cut(r.Gossip, ":")
	for line := range strings.Lines(said) {
		if strings.Contains(line, " udp ") && strings.Contains(line, ":"+port+":") && strings.HasPrefix(line, "ok") == wanted {
			return nil
		}
	}
	return fmt.Errorf("gossip with %s: want reachable=%v; doctor output:\n%s", r.Name, wanted, said)
}

func (l *localRunner) delayLinks(ctx context.Context) (string, error) {
	r, delay := l.randomReplica(), time.Duration(50+l.rng.IntN(250))*time.Millisecond
	return r.Name, l.runLinkFault(ctx, r.Name, history.Replicas, clusterLinksOf(r), linkFault{Delay: delay}, l.otherReplicas(r), l.infoTakesAtLeast(2*delay))
}

func (l *localRunner) slowLink(ctx context.Context) (string, error) {
	r, rate := l.randomReplica(), 2000+l.rng.IntN(8000)
	return r.Name, l.runLinkFault(ctx, r.Name, history.Replicas, clusterLinksOf(r), linkFault{Rate: rate}, l.otherReplicas(r), l.infoTakesAtLeast(200*time.Millisecond))
}

// infoTakesAtLeast returns a condition that is met when an INFO request to some replica takes at
// least the given time. INFO involves a round trip to the leader, and from the leader to the other
// replicas.
func (l *localRunner) infoTakesAtLeast(least time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		var slowest time.Duration
		for _, r := range l.cluster.Running() {
			a, err := localcluster.Send(ctx, r.MCMP, "INFO", "/", "")
			if err != nil {
				return err
			}
			slowest = max(slowest, a.Took)
		}
		if slowest < least {
			return fmt.Errorf("the slowest INFO took %s, want at least %s", slowest, least)
		}
		return nil
	}
}
