package local

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/test/faultnet"
)

// zoneFaults concern all replicas of a zone.
var zoneFaults = []Fault{
	{Name: "crowd-zone", Text: "a zone gets most voters and is killed; a replica joins in an empty zone, and the first zone is killed again",
		inject: (*localRunner).crowdZone, unsupported: requireZones},
}

func requireZones(c Config) error {
	return errors.Join(requireFeature(feature.Zones)(c), faultnet.BetweenReplicas())
}

func (l *localRunner) crowdZone(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)() // its settings have the even layout
	layout, zone := feature.CrowdedLayout(len(l.replicas)), feature.ZoneNames[0]
	if err := l.applyLayout(ctx, layout); err != nil {
		return zone, err
	}
	var guests []*localcluster.Replica
	err := l.killZone(ctx, layout, zone)
	if err == nil {
		guests, err = l.startGuests(ctx, 1)
	}
	if err == nil {
		l.observeSpread(ctx, layout)
		err = l.killZone(ctx, layout, zone)
	}
	return zone, errors.Join(err, l.applyLayout(ctx, feature.EvenLayout()), l.removeGuests(ctx, guests...))
}

func (l *localRunner) applyLayout(ctx context.Context, layout feature.Layout) error {
	l.operator.settings.SetLayout(layout)
	return l.insist(ctx, rand.New(rand.NewPCG(l.Seed, 2003)), settingsOrder(l.operator.settings))
}

// observeSpread records whether the guest of a crowded layout takes over a vote of the first zone.
func (l *localRunner) observeSpread(ctx context.Context, layout feature.Layout) {
	want := slices.Sorted(slices.Values(layout[1 : len(l.replicas)+1])) // lb1 is in the first zone
	for _, r := range l.replicas {
		l.observeZones(ctx, history.Spread, r.Name, want, func(ctx context.Context) (zones []string, err error) {
			s, err := r.Status(ctx)
			if err != nil {
				return nil, err
			}
			for i := range layout {
				if slices.ContainsFunc(s.Replicas, func(m api.Replica) bool { return m.Voter && m.Name == fmt.Sprint("lb", i+1) }) {
					zones = append(zones, layout[i])
				}
			}
			slices.Sort(zones)
			return zones, nil
		})
	}
}

// killZone kills the replicas of a zone and restarts them. It records whether the others kept the
// quorum as lb2, which is in another zone, has predicted.
func (l *localRunner) killZone(ctx context.Context, layout feature.Layout, zone string) error {
	survivor := l.replicas[1]
	var victims []*localcluster.Replica
	for i, r := range l.replicas {
		if layout[i] == zone {
			victims = append(victims, r)
		}
	}
	if err := l.awaitLayout(ctx, survivor, layout); err != nil {
		return err
	}
	o := history.Operation{Kind: history.Zoning, Who: history.Prediction, What: "before a real loss", Via: survivor.Name, Began: time.Now(), Outcome: history.OK}
	predictions, err := readPredictions(ctx, survivor, zone)
	if err != nil {
		return err
	}
	o.Saw = strings.Join(predictions, " ")
	err = l.restartAround(ctx, (*localcluster.Replica).Kill, func() error {
		patience := LeaderWithin // enough to catch a quorum that was predicted to be lost
		if o.Saw == zone+":"+api.QuorumKept {
			patience = stepTimeout
		}
		o.Want, o.Ended = zone+":"+l.probeQuorum(ctx, survivor, patience), time.Now()
		if ctx.Err() == nil {
			l.record.Add(o)
		}
		return ctx.Err()
	}, victims...)
	return errors.Join(err, l.cluster.WaitHealthy(ctx, l.replicas...))
}

// awaitLayout waits until r is healthy, and has applied the layout.
func (l *localRunner) awaitLayout(ctx context.Context, r *localcluster.Replica, layout feature.Layout) error {
	return localcluster.Wait(ctx, r.Name+" to apply the zones", func() error {
		s, err := r.Status(ctx)
		if err != nil {
			return err
		}
		for i, other := range l.replicas {
			if !slices.ContainsFunc(s.Replicas, func(m api.Replica) bool { return m.Name == other.Name && m.Reachable && m.Zone == layout[i] }) {
				return fmt.Errorf("%s is not reachable in %s", other.Name, layout[i])
			}
		}
		return nil
	})
}

// probeQuorum returns admin.QuorumKept if r can commit a change within the given time, and otherwise
// admin.QuorumLost. The change sets the weight that the worker has anyway.
func (l *localRunner) probeQuorum(ctx context.Context, r *localcluster.Replica, patience time.Duration) string {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	change := order{"weight zoned1 100%", api.SetWorkerWeight.Request(api.WeightRequest{Route: "zoned1", Percent: new(100)})}
	for l.sendOrderTo(ctx, r, change) != nil {
		if syncutil.Sleep(ctx, 100*time.Millisecond) != nil {
			return api.QuorumLost
		}
	}
	return api.QuorumKept
}
