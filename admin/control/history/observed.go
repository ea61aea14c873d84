package history

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode/archive"
)

// NotKnown is the note for a point in time at which no replica was observing.
const NotKnown = "the history does not record which workers were reachable at that time"

// statusUnreachable is the status of a worker that no replica can reach.
const statusUnreachable = "unreachable"

// markObserved applies to a historical routing table what all replicas in the picture agree on. It returns a
// sentence that states which workers they could reach, and where they disagreed.
func markObserved(t *route.Table, p observation.Picture) string {
	if len(p) == 0 {
		return NotKnown
	}
	lost := map[string][]string{} // the workers, by the replicas that could not reach them
	var unknown []string
	for _, n := range t.Nodes() {
		f := p.Reachability(fsm.JVMRoute(n.Route))
		replicas := strings.Join(f.SeenBy, ", ")
		if f.IsUnanimous() {
			why := describeLoss(&f)
			awaited := p.Find(api.Event{Op: observation.Awaited, Route: n.Route})
			if awaited.IsUnanimous() {
				why += "; it was not known to have sent STATUS since it refused a connection"
			}
			n.Doubt(why, awaited.IsUnanimous())
		}
		if slow := p.Find(api.Event{Op: observation.Slow, Route: n.Route}); len(slow.SeenBy) > 0 {
			n.SetSlow(true)
		}
		if !f.IsKnown() {
			unknown = append(unknown, n.Route)
		} else if replicas != "" {
			name := n.Route
			if f.Flapping {
				name += " steadily"
			}
			lost[replicas] = append(lost[replicas], name)
		}
	}
	var parts []string
	for _, replicas := range slices.Sorted(maps.Keys(lost)) {
		parts = append(parts, fmt.Sprintf("%s could not reach %s at that time", replicas, someNames(lost[replicas])))
	}
	if unknown != nil {
		parts = append(parts, "it is unknown whether "+someNames(unknown)+" could be reached")
	}
	if parts == nil {
		parts = []string{strings.Join(p.Replicas(), ", ") + " could reach all workers at that time"}
	}
	if unhealthy := markUnhealthy(t, p); unhealthy != nil {
		parts = append(parts, "unhealthy or an outlier: "+someNames(unhealthy))
	}
	markGrace(t, p)
	var overrides []string
	for _, f := range p.Findings() {
		if f.Op == observation.Override {
			overrides = append(overrides, strings.Join(textfmt.NonEmpty(f.Code, f.Route, f.Context, "("+f.Witnesses()+")"), " "))
		}
	}
	if overrides != nil {
		parts = append(parts, "applied without a quorum: "+someNames(overrides))
	}
	return strings.Join(parts, "; ")
}

// overrideOps are the messages whose effect an observation describes completely.
var overrideOps = []fsm.Op{fsm.OpEnable, fsm.OpDisable, fsm.OpStop, fsm.OpRemove}

// withOverrides returns the state by which the replicas routed, if all of them applied a message without a quorum.
func withOverrides(s *fsm.State, p observation.Picture) *fsm.State {
	for _, f := range p.Findings() {
		at := slices.IndexFunc(overrideOps, func(op fsm.Op) bool { return op.String() == f.Code })
		n := localstate.Live(s, fsm.JVMRoute(f.Route))
		isAgreedOverride := f.Op == observation.Override && f.IsUnanimous()
		if !isAgreedOverride || at < 0 || n == nil {
			continue
		}
		c := fsm.Command{Op: overrideOps[at], Origin: fsm.FromWorker, Route: n.Route, Source: n.Source, Whole: f.Context == ""}
		if !c.Whole {
			deployments := appid.DeploymentsOf(n, fsm.Path(f.Context))
			if len(deployments) != 1 { // the observation does not say which virtual host
				continue
			}
			c.Aliases = deployments[0].Aliases
			c.Contexts = []fsm.Path{fsm.Path(f.Context)}
		}
		s, _ = fsm.Preview(s, c)
	}
	return s
}

func someNames(names []string) string {
	slices.SortFunc(names, textfmt.Natural)
	return textfmt.Some(names, 3)
}

// describeLoss returns why a worker was unreachable.
func describeLoss(f *observation.Finding) string {
	verb := " could not reach it"
	if f.Flapping {
		verb = " could reach it only intermittently"
	}
	return strings.Join(textfmt.NonEmpty(strings.Join(f.SeenBy, ", ")+verb, f.Detail), ": ")
}

// markUnhealthy returns a phrase for each application that some replica found unhealthy on a worker.
func markUnhealthy(t *route.Table, p observation.Picture) (names []string) {
	ignored := ignoredChecksIn(p)
	for d := range t.Deployments() {
		d.Context.SetChecked(true) // or routing would ignore the check, because no worker has passed it
		f := p.Health(fsm.JVMRoute(d.Node.Route), d.Aliases(), d.Context.Path)
		switch name := f.Context + " on " + f.Route; {
		case f.IsUnanimous():
			state, isIgnored := strings.ToLower(f.Op), ignored.include(d.Aliases(), d.Context.Path)
			isBarred := d.Context.Path.IsTCP() && state == route.HealthUnhealthy && !isIgnored
			d.Context.SetHealth(&route.Health{State: state, Reason: f.Detail, Since: f.Time, Barred: isBarred})
			d.Context.AllFailing.Store(isIgnored)
			names = append(names, name)
		case len(f.SeenBy) > 0:
			names = append(names, name+" ("+f.Witnesses()+")")
		}
	}
	return names
}

// ignoredChecks lists the applications that failed their health check on all workers.
type ignoredChecks []appid.ID

func ignoredChecksIn(p observation.Picture) (list ignoredChecks) {
	for _, conditions := range p {
		for _, e := range conditions {
			if e.Code == problem.AllChecksFailing {
				list = append(list, appid.ID{Host: e.Alias, Path: fsm.Path(e.Context)})
			}
		}
	}
	return list
}

func (list ignoredChecks) include(aliases []string, path fsm.Path) bool {
	return slices.ContainsFunc(list, func(id appid.ID) bool { return id.Selects(aliases, path) })
}

// markGrace makes sessions stay on the failing workers on which all replicas kept them.
func markGrace(t *route.Table, p observation.Picture) {
	for d := range t.Deployments() {
		if f := p.Find(observation.GraceOf(fsm.JVMRoute(d.Node.Route), d.Aliases(), d.Context.Path)); f.IsUnanimous() {
			interval := time.Duration(d.Context.Application().Check().Interval) * time.Millisecond
			d.Node.Failure.Fail(failure.Alive, f.Time, 0)
			d.Context.Failure.Fail(failure.Alive, f.Time, interval)
		}
	}
}

// Workers lists the workers in the format of GET /api/v1/workers, with what each replica observed. Counters are
// omitted, because they are not recorded.
func (p *Past) Workers() api.Workers {
	list := stateview.WorkersOf(p.Table, p.Index, p.Instant)
	for i := range list.Workers {
		w := &list.Workers[i]
		f := p.Picture.Reachability(fsm.JVMRoute(w.Route))
		w.Unobserved = !f.IsKnown()
		for _, replica := range slices.Concat(f.SeenBy, f.NotSeenBy) {
			w.Reachable[replica] = slices.Contains(f.NotSeenBy, replica)
		}
		switch {
		case w.Status == route.StatusSuspect:
			w.Status = statusUnreachable
		case isServing(w.Status) && len(f.SeenBy) > 0:
			w.Status, w.Why = route.StatusSuspect, describeLoss(&f)
			if f.NotSeenBy != nil {
				w.Why += "; " + strings.Join(f.NotSeenBy, ", ") + " could"
			}
		}
	}
	return list
}

func isServing(status string) bool {
	return status == route.StatusUp || status == route.StatusStandby || status == route.StatusSlow
}

// A Past is the routing table at an earlier point in time, with what the replicas observed then.
type Past struct {
	State   *fsm.State // the committed one; that of Table can have changes that were applied without a quorum
	Table   *route.Table
	Index   uint64
	Instant time.Time
	Picture observation.Picture
	Reached string // a sentence that states which workers were reachable
}

// NewPast builds the routing table of a state, and applies the picture to it.
func NewPast(state *fsm.State, index uint64, instant time.Time, p observation.Picture) *Past {
	table := proxy.TableOf(withOverrides(state, p))
	return &Past{state, table, index, instant, p, markObserved(table, p)}
}

// PastAt builds the routing table at m. If isLatest is set, m is the last entry, and the result has the latest
// observations. The table has no round-robin state, because the history does not record it.
func PastAt(r *archive.Reader, observations *observation.Reader, m Moment, isLatest bool) (*Past, error) {
	state, last, err := StateAt(r, m)
	if err != nil {
		return nil, err
	}
	instant := m.Instant(state)
	if isLatest && observations.Last().After(instant) {
		instant = observations.Last()
	}
	return NewPast(state, last.Index, instant, observations.At(instant)), nil
}
