package server

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/eventlog"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/cmd/quorate/app/deadworkers"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/raftnode"
)

// observations holds what records this replica's observations.
type observations struct {
	store     *observation.Store
	traffic   *observation.TrafficMeter
	overrides observation.Overrides
}

func (s *Server) newObservations() *observations {
	const shareOfArchive = 4
	retention := observation.Retention{MaxAge: s.cfg.Archive.MaxAge, MaxBytes: int64(s.cfg.Archive.MaxBytes) / shareOfArchive}
	store := observation.NewStore(s.cfg.Replica.DataDir, s.cfg.Replica.Name, retention, s.log)
	return &observations{store: store, traffic: &observation.TrafficMeter{
		Store:           store,
		Totals:          func() map[appid.ID]counters.Responses { return s.proxy.ApplicationResponses() },
		TakeTrouble:     func(id appid.ID) map[string]counters.Trouble { return s.proxy.TakeTrouble(id) },
		TakeDisruptions: func(id appid.ID) counters.Disruptions { return s.proxy.TakeDisruptions(id) },
		Loads:           s.workerLoads,
	}}
}

// workerLoads implements observation.TrafficMeter.Loads.
func (s *Server) workerLoads() map[appid.ID]map[string]uint64 {
	recent := s.proxy.Hour().Minute.Workers
	loads := map[appid.ID]map[string]uint64{}
	table := s.proxy.Table()
	sitePaths := appid.SitePathsOf(table.State())
	for d := range table.Deployments() {
		id := d.Context.ID()
		id.Path = cmp.Or(sitePaths.Of(d.Balancer(), d.Aliases(), id.Path), id.Path)
		if loads[id] == nil {
			loads[id] = map[string]uint64{}
		}
		loads[id][d.Node.Route] = uint64(recent[d.Node.Route].Requests)
	}
	return loads
}

// observe records this replica's view every second, from the time it has caught up with a cluster until ctx is done.
func (s *Server) observe(ctx context.Context) error {
	for !s.catchUp.isDone() || s.replica.State().Index == 0 {
		if syncutil.Sleep(ctx, 50*time.Millisecond) != nil {
			return nil
		}
	}
	var problems []api.Event
	for age := 0; ctx.Err() == nil; age++ {
		state := s.replica.State().State
		if age == 0 || age >= roundsPerStatus(sizeOf(state)) {
			problems, age = clusterstatus.Conditions(s.statusInput(), problems), 0
		}
		view := s.currentView(problems)
		news := s.eventLog.Observe(view)
		if planted.UnrecordedOutage.On() {
			news = slices.DeleteFunc(news, func(e api.Event) bool { return e.Op == observation.Unavailable })
		}
		s.observations.store.Add(view.At, news)
		s.observations.traffic.Tick(time.Now())
		syncutil.Sleep(ctx, time.Second)
	}
	return nil
}

// sizeOf returns the number of workers and outages. A worker with many contexts counts as several.
func sizeOf(state *fsm.State) int {
	const contextsPerWorker = 50
	size := len(state.Outages())
	for _, n := range state.LiveNodes() {
		size += max(1, n.ContextCount()/contextsPerWorker)
	}
	return size
}

// roundsPerStatus returns how many seconds the observed problems last in a cluster with the given number of
// workers and outages. The status visits each of them, so this bounds its share of the CPU time.
func roundsPerStatus(size int) int {
	const visitsPerRound = 500
	return max(2, size/visitsPerRound)
}

// recordShutdown ends the observations of this process. Call it after observe has returned.
func (s *Server) recordShutdown(reason error) {
	now := time.Now()
	s.observations.traffic.Flush(now)
	s.observations.store.Stop(now, s.replica.State().Index, reason.Error())
}

func (s *Server) currentView(problems []api.Event) *eventlog.View {
	conditions := slices.Concat(s.observations.overrides.Conditions(), problems)
	for _, r := range slices.Sorted(slices.Values(s.proxy.Unchecked())) {
		conditions = append(conditions, api.Event{Op: observation.Unchecked, Route: string(r)})
	}
	peers := s.replica.Peers()
	now := s.replica.Status()
	table := s.proxy.Table()
	unreachable, unhealthy := s.proxy.Unreachable(), unhealthyContexts(s.proxy)
	if len(unreachable)+len(unhealthy) > 0 {
		for d := range table.InGrace() {
			conditions = append(conditions, observation.GraceOf(fsm.JVMRoute(d.Node.Route), d.Aliases(), d.Context.Path))
		}
	}
	for _, r := range unreachable {
		if deadworkers.LacksStatus(s.proxy, r) {
			conditions = append(conditions, api.Event{Op: observation.Awaited, Route: string(r)})
		}
	}
	self := raftnode.Member{Self: true, Report: raftnode.Report{Moved: s.control.LastTransfer()}}
	return &eventlog.View{
		At: time.Now(), Started: s.start, Version: s.options.Version, Index: now.AppliedIndex, Leader: now.LeaderName, Term: now.Term, LeaderSince: now.LeaderSince,
		Members:     append(slices.Clip(peers), self),
		Unreachable: unreachable,
		Unhealthy:   unhealthy,
		Overloaded:  s.queries.OverloadedApplications(peers),
		Conditions:  conditions,
		Cause: func(r fsm.JVMRoute) string {
			_, err := s.proxy.Reachable(r)
			if err == nil {
				return ""
			}
			return health.CauseWithoutAddress(err)
		},
		Registered: func(r fsm.JVMRoute) bool {
			n := table.Record(r)
			return n != nil && n.Removed == 0
		},
		RegisteredAt: func(r fsm.JVMRoute) time.Time {
			if n := table.Record(r); n != nil {
				return time.UnixMilli(n.Since)
			}
			return time.Time{}
		},
	}
}

// override implements mcmp.Config.Override.
func (s *Server) override(c fsm.Command) {
	s.proxy.Override(c)
	s.observations.overrides.Add(c)
}

// endOverride implements mcmp.Config.Agreed.
func (s *Server) endOverride(r fsm.JVMRoute) {
	s.proxy.Agreed(r)
	s.observations.overrides.End(r)
}

// An observationsQuery asks a replica for the observations that the sender lacks.
type observationsQuery struct {
	observation.Inventory
	Latest bool `json:"latest,omitempty"` // include the request counts of the current minute
}

func (s *Server) supplyObservations(q observationsQuery) ([]observation.Supplement, error) {
	if q.Latest {
		s.observations.traffic.Flush(time.Now())
		s.observations.store.Flush() // the store logs a failing disk
	}
	return s.observations.store.Supplements(q.Inventory)
}

// checkHistory looks for damaged files in the history until ctx is done.
func (s *Server) checkHistory(ctx context.Context) error {
	return s.scrubber.Run(ctx, s.cfg.Replica.DataDir)
}

// mirrorObservations copies the observations of the other replicas, and applies the retention limits, until ctx is done.
func (s *Server) mirrorObservations(ctx context.Context) error {
	const interval = time.Minute
	isFailing := false
	for delay := 2 * time.Second; syncutil.Sleep(ctx, delay) == nil; delay = min(2*delay, interval) {
		err := s.observations.store.Tidy(time.Now())
		if err == nil && !s.cfg.Standalone() {
			_, err = s.fetchObservations(ctx, false)
		}
		if err != nil && !isFailing {
			s.log.Warn("observations are incomplete", "error", err)
		}
		isFailing = err != nil
	}
	return nil
}

// fetchObservations copies what the other replicas have, and names those that did not respond.
func (s *Server) fetchObservations(ctx context.Context, latest bool) (missing []requestlog.Missing, err error) {
	store := s.observations.store
	for hasMore := true; hasMore && ctx.Err() == nil; latest = false {
		inventory, err := store.Inventory(time.Now())
		if err != nil {
			return nil, err
		}
		var responses [][]observation.Supplement
		responses, missing = query.AskAll[[]observation.Supplement](ctx, s.replica, topicObservations, observationsQuery{inventory, latest})
		hasMore = false
		for _, list := range responses {
			hasGrown, err := store.Merge(list)
			if err != nil {
				return missing, err
			}
			hasMore = hasMore || (hasGrown && observation.IsPartial(list))
		}
		if hasMore {
			if err := store.Tidy(time.Now()); err != nil {
				return missing, err
			}
		}
	}
	return missing, nil
}
