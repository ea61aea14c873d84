package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// zone returns the zone of the worker's address, which it can have taken over from another, or "".
func (w *worker) zone() string {
	for _, name := range feature.ZoneNames {
		if w.Address.IP.String() == feature.WorkerHost(name) {
			return name
		}
	}
	return ""
}

// replicasIn returns the names of the replicas of a zone in the even layout, or of all if zone is "".
func (l *localRunner) replicasIn(zone string) (names []string) {
	for i, r := range l.replicas {
		if zone == "" || feature.EvenLayout()[i] == zone {
			names = append(names, r.Name)
		}
	}
	return names
}

// withRemoteWorkers returns p for a replica in the given zone, which need not use the workers of others.
func (l *localRunner) withRemoteWorkers(p workload.Probe, zone string) workload.Probe {
	for _, w := range l.workers {
		if w.zone() != "" && w.zone() != zone {
			p.Remote = append(p.Remote, w.Name)
		}
	}
	return p
}

// inspectZones records whether new sessions stay in their zone, and whether the status expects the quorum
// to survive each zone. All replicas and workers must be running, in the even layout.
func (l *localRunner) inspectZones(ctx context.Context) {
	if !l.features.Has(feature.Zones) {
		return
	}
	var local, kept []string
	for i, zone := range feature.ZoneNames {
		local = append(local, fmt.Sprintf("%s:zoned%d", zone, i+1))
		kept = append(kept, zone+":"+api.QuorumKept)
	}
	l.observeZones(ctx, history.Locality, "", local, l.sampleLocality)
	for _, r := range l.replicas {
		l.observeZones(ctx, history.Prediction, r.Name, kept, func(ctx context.Context) ([]string, error) {
			return readPredictions(ctx, r, feature.ZoneNames...)
		})
	}
}

// observeZones repeats an observation until it has the wanted result or workload.ConvergeWithin has
// passed, and records the last result.
func (l *localRunner) observeZones(ctx context.Context, subject, via string, want []string, look func(context.Context) ([]string, error)) {
	o := history.Operation{Kind: history.Zoning, Who: subject, Via: via, Want: strings.Join(want, " "), Began: time.Now(), Outcome: history.OK}
	for ctx.Err() == nil {
		saw, err := look(ctx)
		o.Saw, o.Note, o.Ended = strings.Join(saw, " "), textfmt.ErrorText(err), time.Now()
		if ctx.Err() == nil && (o.Saw == o.Want || o.Ended.Sub(o.Began) > workload.ConvergeWithin) {
			l.record.Add(o)
			return
		}
		syncutil.Sleep(ctx, 200*time.Millisecond)
	}
}

// sampleLocality starts equally many sessions in each zone, so that none needs to cross. It returns the
// distinct results, such as "dc1:zoned1".
func (l *localRunner) sampleLocality(ctx context.Context) ([]string, error) {
	const sessionsPerZone = 8
	client := &http.Client{Transport: &http.Transport{}, Timeout: 5 * time.Second}
	defer client.CloseIdleConnections()
	skipRecord := new(atomic.Bool)
	skipRecord.Store(true)
	results, errs := make([][]string, len(feature.ZoneNames)), make([]error, len(feature.ZoneNames))
	for n := 0; n < sessionsPerZone && errors.Join(errs...) == nil; n++ {
		var round sync.WaitGroup
		for i, zone := range feature.ZoneNames {
			round.Go(func() {
				answer, err := witness{l, l.replicas[i], client, skipRecord}.Request(ctx, workload.Probe{Host: feature.Host, Path: feature.Zoned + "/"})
				results[i], errs[i] = append(results[i], zone+":"+answer), err
			})
		}
		round.Wait()
	}
	all := slices.Concat(results...)
	slices.Sort(all)
	return slices.Compact(all), errors.Join(errs...)
}

// readPredictions returns what r's status predicts for the loss of each of the zones, such as "dc1:kept".
func readPredictions(ctx context.Context, r *localcluster.Replica, zones ...string) (list []string, err error) {
	s, err := r.Status(ctx)
	if err != nil || s.Zones == nil {
		return nil, err
	}
	for _, z := range s.Zones.List {
		if slices.Contains(zones, z.Name) && z.Replicas != nil {
			list = append(list, z.Name+":"+z.Replicas.QuorumWithout)
		}
	}
	return list, nil
}
