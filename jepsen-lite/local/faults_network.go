package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// What happens to the network between replicas. Meanwhile all of them serve users. One that hears no
// leader refuses what workers say, and they tell another one.
var networkFaults = []Fault{
	{Name: "cut-leader", Text: "the leader is partitioned from the other replicas", strike: (*lab).cutLeader, lacks: noNetwork},
	{Name: "cut-follower", Text: "a follower is partitioned from the other replicas", strike: (*lab).cutFollower, lacks: noNetwork},
	{Name: "cut-and-kill", Text: "a partitioned replica falls behind, and the leader is killed before the partition heals", strike: (*lab).cutAndKill, lacks: noNetwork},
	{Name: "cut-all", Text: "all replicas are partitioned from each other", strike: (*lab).cutAll, lacks: noNetwork},
	{Name: "cut-one-way", Text: "a replica is partitioned in one direction only", strike: (*lab).cutOneWay, lacks: noNetwork},
	{Name: "cut-pair", Text: "two replicas are partitioned from each other only", strike: (*lab).cutPair, lacks: noNetwork},
	{Name: "cut-raft", Text: "a replica's cluster port is blocked, but gossip works", strike: (*lab).cutRaft, lacks: noNetwork},
	{Name: "cut-gossip", Text: "a replica's gossip is blocked, but Raft works", strike: (*lab).cutGossip, lacks: noNetwork},
	{Name: "delay", Text: "a replica's cluster traffic is delayed by up to 300 ms", strike: (*lab).delay, lacks: noNetwork},
	{Name: "slow-link", Text: "a replica's cluster connections are throttled to 2 to 10 KB/s", strike: (*lab).slowLink, lacks: noNetwork},
	{Name: "cut-messages", Text: "a replica's MCMP traffic is blocked, but requests still reach the workers", strike: (*lab).cutMessages},
	{Name: "reset-replicas", Text: "connections between replicas are reset, losing data in flight", strike: (*lab).resetReplicas, lacks: noNetwork},
	{Name: "reset-users", Text: "a replica's client connections are reset during responses", strike: (*lab).resetUsers},
	{Name: "reset-worker", Text: "a worker's connections are reset during responses and MCMP messages", strike: (*lab).resetWorker},
	{Name: "reset-messages", Text: "a replica's MCMP connections are reset during responses", strike: (*lab).resetMessages},
}

func noNetwork(Config) error { return localcluster.BetweenReplicas() }

type (
	way     = localcluster.Way
	trouble = localcluster.Trouble
)

var cut = trouble{Cut: true}

// between says whether replicas talk there.
func between(w way) bool { return w.Raft || w.Gossip }

// around are the ways between a replica and the others.
func around(r *localcluster.Replica) func(way) bool {
	return func(w way) bool { return between(w) && (w.From == r.Name || w.To == r.Name) }
}

// trouble makes trouble between a replica and others, until heal. who is "" if no request may fail
// because of it.
func (l *lab) trouble(who, others string, where func(way) bool, what trouble) (heal func()) {
	o := history.Operation{Kind: history.Cut, Who: who, Via: others, Began: time.Now()}
	l.network.Set(func(w way) trouble {
		if !where(w) {
			return trouble{}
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

// disturb makes trouble until seen finds its effect, and for a while longer. Meanwhile the replicas in
// able, if there are any, must have a leader.
func (l *lab) disturb(ctx context.Context, who, others string, where func(way) bool, what trouble, able []*localcluster.Replica, seen func(context.Context) error) error {
	defer l.trouble(who, others, where, what)()
	limited, cancel := context.WithTimeout(ctx, 2*LeaderWithin)
	defer cancel()
	if err := localcluster.Wait(limited, "the fault to take effect", func() error { return seen(limited) }); err != nil {
		return err
	}
	if able != nil {
		l.recovery(ctx, history.LeaderAgain+" of "+names(able), LeaderWithin, func(ctx context.Context) error {
			return localcluster.Wait(ctx, "a leader", func() error {
				leader, err := l.cluster.LeaderOf(ctx, able...)
				if err == nil {
					_, err = l.cluster.LeaderOf(ctx, leader) // it must think so, too
				}
				return err
			})
		})
	}
	lasts := time.Duration(l.fate.IntN(1000)) * time.Millisecond
	if l.fate.IntN(4) == 0 {
		lasts *= 6 // the replicas give each other up
	}
	return syncutil.Sleep(ctx, lasts)
}

func names(replicas []*localcluster.Replica) string {
	var all []string
	for _, r := range replicas {
		all = append(all, r.Name)
	}
	return strings.Join(all, ", ")
}

// others are the replicas that run, without r.
func (l *lab) others(r *localcluster.Replica) []*localcluster.Replica {
	return slices.DeleteFunc(l.cluster.Running(), func(o *localcluster.Replica) bool { return o == r })
}

// alone returns nil when r knows no leader.
func alone(r *localcluster.Replica) func(context.Context) error {
	return func(ctx context.Context) error {
		s, err := r.Status(ctx)
		if err == nil && s.Cluster.Leader != "" {
			err = fmt.Errorf("%s still follows %s", r.Name, s.Cluster.Leader)
		}
		return err
	}
}

func (l *lab) cutOff(ctx context.Context, r *localcluster.Replica) (string, error) {
	return r.Name, l.disturb(ctx, r.Name, history.Replicas, around(r), cut, l.others(r), alone(r))
}

func (l *lab) cutLeader(ctx context.Context) (string, error) {
	r, err := l.cluster.Leader(ctx)
	if err != nil {
		return "", err
	}
	return l.cutOff(ctx, r)
}

func (l *lab) cutFollower(ctx context.Context) (string, error) {
	_, r, err := l.follower(ctx)
	if err != nil {
		return "", err
	}
	return l.cutOff(ctx, r)
}

func (l *lab) cutAndKill(ctx context.Context) (string, error) {
	leader, late, err := l.follower(ctx)
	if err != nil {
		return "", err
	}
	who := late.Name + " and " + leader.Name
	heal := l.trouble(late.Name, history.Replicas, around(late), cut)
	err = localcluster.Wait(ctx, "the fault to take effect", func() error { return alone(late)(ctx) })
	if err = errors.Join(err, l.moment(ctx)()); err != nil {
		heal()
		return who, err
	}
	return who, l.depose(ctx, leader, func(r *localcluster.Replica) error {
		defer heal()
		return r.Kill()
	})
}

func (l *lab) cutAll(ctx context.Context) (string, error) {
	return "all", l.disturb(ctx, history.Replicas, history.Replicas, between, cut, nil, func(ctx context.Context) error {
		for _, r := range l.cluster.Running() {
			if err := alone(r)(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

func (l *lab) cutOneWay(ctx context.Context) (string, error) {
	r, deaf := l.any(), l.fate.IntN(2) == 0
	return r.Name, l.disturb(ctx, r.Name, history.Replicas, func(w way) bool {
		return between(w) && (w.From == r.Name && !deaf || w.To == r.Name && deaf)
	}, cut, l.others(r), alone(r))
}

func (l *lab) cutRaft(ctx context.Context) (string, error) {
	r := l.any()
	return r.Name, l.disturb(ctx, r.Name, history.Replicas, func(w way) bool {
		return w.Raft && around(r)(w)
	}, cut, l.others(r), func(ctx context.Context) error {
		return errors.Join(alone(r)(ctx), l.gossips(r, true))
	})
}

// cutPair parts a follower from any other replica.
func (l *lab) cutPair(ctx context.Context) (string, error) {
	_, a, err := l.follower(ctx)
	if err != nil {
		return "", err
	}
	b := l.others(a)[l.fate.IntN(len(l.others(a)))]
	return a.Name + " and " + b.Name, l.disturb(ctx, a.Name, b.Name, func(w way) bool {
		return around(a)(w) && around(b)(w)
	}, cut, l.others(a), func(ctx context.Context) error {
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

func (l *lab) cutMessages(ctx context.Context) (string, error) {
	r := l.any()
	return r.Name, l.disturb(ctx, "", "", messages(r), cut, l.cluster.Running(), l.met)
}

// messages are the ways between workers and a replica, but not those of requests.
func messages(r *localcluster.Replica) func(way) bool {
	return func(w way) bool {
		worker := w.From
		if w.From == r.Name {
			worker = w.To
		}
		return (w.From == r.Name || w.To == r.Name) && !between(w) && !strings.HasPrefix(worker, "user")
	}
}

// met returns nil when something was said where there is trouble.
func (l *lab) met(context.Context) error {
	if len(l.network.Met()) == 0 {
		return errors.New("no traffic crossed the faulty link")
	}
	return nil
}

// cutGossip lasts until the others have forgotten the replica, which takes them 5 s.
func (l *lab) cutGossip(ctx context.Context) (string, error) {
	r := l.any()
	return r.Name, l.disturb(ctx, r.Name, history.Replicas, func(w way) bool {
		return w.Gossip && around(r)(w)
	}, cut, l.cluster.Running(), func(ctx context.Context) error {
		return errors.Join(l.gossips(r, false), syncutil.Sleep(ctx, 5*time.Second))
	})
}

// gossips returns nil if another replica's gossip gets an answer of r, or gets none, as wanted.
func (l *lab) gossips(r *localcluster.Replica, wanted bool) error {
	_, said, _, err := l.others(r)[0].Run("doctor")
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

func (l *lab) delay(ctx context.Context) (string, error) {
	r, delay := l.any(), time.Duration(50+l.fate.IntN(250))*time.Millisecond
	return r.Name, l.disturb(ctx, r.Name, history.Replicas, around(r), trouble{Delay: delay}, l.others(r), l.late(2*delay))
}

func (l *lab) slowLink(ctx context.Context) (string, error) {
	r, rate := l.any(), 2000+l.fate.IntN(8000)
	return r.Name, l.disturb(ctx, r.Name, history.Replicas, around(r), trouble{Rate: rate}, l.others(r), l.late(200*time.Millisecond))
}

// late returns nil when a replica needs so long for INFO. For that it asks the leader, and the leader
// asks the others.
func (l *lab) late(least time.Duration) func(context.Context) error {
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
