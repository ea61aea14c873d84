package clusterstatus

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/connectivity"
	"github.com/quorate/quorate/internal/drainclient"
	"github.com/quorate/quorate/internal/sessioncount"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// AddSessions adds to d what the members know about the sessions of its applications, and the resulting idle time.
func AddSessions(d *api.Drain, t *route.Table, members []raftnode.Member) {
	r, id := fsm.JVMRoute(d.Route), appid.ID{Host: d.Alias, Path: fsm.Path(d.Context)}
	n := t.Record(r)
	d.TCP = id.Path.IsTCP() || (n != nil && n.Config.IsTCP())
	d.Sessions = DrainSessions(t, r, id, members)
	d.UntimedSessions = t.UntimedSessionsOf(r, id, func(name string) bool {
		for i := range members {
			if members[i].Report.Sessions[name] != 0 {
				return true
			}
		}
		return false
	})
	d.DrainedAfter = d.RequiredIdle().Seconds()
}

// DrainSessions merges the sessions that the members have seen on a worker or context. It returns
// nil if none of the applications has a session_timeout.
func DrainSessions(t *route.Table, r fsm.JVMRoute, id appid.ID, members []raftnode.Member) *api.DrainSessions {
	timeout, unset := t.SessionTimeoutOf(r, id)
	if timeout == 0 {
		return nil
	}
	var all sessioncount.Sample
	complete := 0
	for _, m := range members {
		if d := drainingOf(&m.Report, r, id); m.Reachable && d != nil && d.Sessions != nil {
			all = all.Union(d.Sessions.Sample)
			if d.Sessions.Complete {
				complete++
			}
		}
	}
	return &api.DrainSessions{Count: all.Count(), Estimated: all.Level > 0, Partial: complete < len(members), Timeout: timeout.Seconds(), Untracked: unset}
}

// drainingOf returns what a replica reports about a drain, or nil.
func drainingOf(report *raftnode.Report, r fsm.JVMRoute, id appid.ID) *raftnode.Draining {
	for i := range report.DrainingHosts {
		if d := &report.DrainingHosts[i]; d.Route == r && d.Host == id.Host && d.Context == id.Path {
			return d
		}
	}
	return report.DrainingOf(r, id.Path)
}

// DrainedWorkers returns the workers that a drain covers: the given worker, or without one, all
// workers that can receive the application's requests.
func DrainedWorkers(s *fsm.State, r fsm.JVMRoute, id appid.ID) (workers []fsm.JVMRoute) {
	if r != "" {
		return []fsm.JVMRoute{r}
	}
	var all []appid.Deployment
	for _, path := range append(s.OuterContexts(id.Host, id.Path), id.Path) {
		for _, n := range s.LiveNodes() {
			all = append(all, appid.DeploymentsOf(n, path)...)
		}
	}
	_, balancer := appid.Resolve(s, id, "")
	ofSite := slices.DeleteFunc(slices.Clone(all), func(d appid.Deployment) bool { return s.Node(d.Worker).Config.Balancer != balancer })
	if len(ofSite) > 0 { // otherwise, a rule can send the path to another balancer
		all = ofSite
	}
	for _, d := range id.Receivers(all) {
		workers = append(workers, d.Worker)
	}
	if id.Host == "" && id.Path != "" {
		workers = append(workers, workersOutside(s, id.Path)...)
	}
	slices.Sort(workers)
	return slices.Compact(workers)
}

// workersOutside returns the workers that serve the declared sites at a path with a context outside that path.
func workersOutside(s *fsm.State, path fsm.Path) (workers []fsm.JVMRoute) {
	sitePaths := appid.SitePathsOf(s)
	for _, n := range s.LiveNodes() {
		for _, v := range n.VHosts {
			servesSite := func(c fsm.Context) bool { return sitePaths.Of(n.Config.Balancer, v.Aliases, c.Path) == path }
			if slices.ContainsFunc(v.Contexts, servesSite) {
				workers = append(workers, n.Route)
			}
		}
	}
	return workers
}

// AddDraining adds the members' reports about a worker to d. A member has seen the change once it
// has applied the log up to the given index. The "running" argument is the uptime of this replica.
//
// An unreachable member may have sent requests to the worker until its last contact with any member.
// It is treated as idle since then, so a crashed replica delays the drain by at most the idle time,
// and a witness not at all. While there is evidence of a partition, no time counts as idle.
//
// The workers are those that the drain covers; see DrainedWorkers.
func AddDraining(d *api.Drain, workers []fsm.JVMRoute, members []raftnode.Member, index uint64, running time.Duration) {
	drains := func(m raftnode.Member) *raftnode.Draining {
		return drainingOf(&m.Report, fsm.JVMRoute(d.Route), appid.ID{Host: d.Alias, Path: fsm.Path(d.Context)})
	}
	here := slices.ContainsFunc(members, func(m raftnode.Member) bool { return m.Self && drains(m) != nil })
	idle := time.Duration(1<<63 - 1)
	picture := raftnode.Connectivity(members)
	d.Partitioned = picture.Partitioned(workers)
	if len(d.Partitioned) > 0 {
		idle = 0
	}
	for _, m := range members {
		if !m.Reachable && m.IsWitness() {
			continue
		}
		if !m.Reachable {
			d.Silent = append(d.Silent, m.Name)
			d.Unconfirmed = append(d.Unconfirmed, m.Name)
			idle = min(idle, silenceOf(m, picture, running))
			continue
		}
		x := drains(m)
		if m.Report.AppliedIndex < index || (x == nil) == here {
			d.Unconfirmed = append(d.Unconfirmed, m.Name)
		}
		if x == nil {
			// The member has not applied the command yet and may still send new sessions.
			idle = 0
			continue
		}
		d.InFlight += x.Requests
		if x.Clients != nil {
			d.Clients = drainclient.Top(append(d.Clients, *x.Clients...))
		}
		idle = min(idle, time.Duration(x.Idle)*time.Millisecond)
	}
	d.Idle = idle.Seconds()
}

// AddExpired completes AddDraining for the drain of an application. A worker of the application that has expired
// since a member fell silent is evidence of a partition, like one that is still registered and silent too.
// If the records do not reach back to the start of the silence, nothing rules such a worker out.
func AddExpired(d *api.Drain, members []raftnode.Member, state *fsm.State, now time.Time, running time.Duration) {
	if d.Route != "" {
		return
	}
	id := appid.ID{Host: d.Alias, Path: fsm.Path(d.Context)}
	picture := raftnode.Connectivity(members)
	for _, m := range members {
		isInDoubt := slices.Contains(picture.Unasked(), m.Name) && !slices.Contains(d.Partitioned, m.Name)
		silence := max(silenceOf(m, picture, running), picture.LongestSilence(m.ID))
		isOnRecord := silence.Milliseconds() < fsm.DepartureMillis && wasSeenRunning(m, members)
		if isInDoubt && (!isOnRecord || hasExpiredSince(state, id, now.Add(-silence))) {
			d.Partitioned, d.Idle = append(d.Partitioned, m.Name), 0
		}
	}
}

// firstCallTime is the time after its start within which a replica has called all members.
const firstCallTime = time.Minute

// wasSeenRunning reports whether a reachable member has been in contact with m since its own start, and so
// knows when the silence of m began.
func wasSeenRunning(m raftnode.Member, members []raftnode.Member) bool {
	return m.LastContact >= 0 || slices.ContainsFunc(members, func(peer raftnode.Member) bool {
		uptime := peer.Report.Clock - peer.Report.StartedAt.UnixMilli()
		return peer.Reachable && !peer.Self && slices.ContainsFunc(peer.Report.Links, func(l connectivity.Link) bool {
			return l.To == m.ID && l.Age+firstCallTime.Milliseconds() < uptime
		})
	})
}

// hasExpiredSince reports whether a worker of an application has expired since the given time, and not returned.
func hasExpiredSince(state *fsm.State, id appid.ID, since time.Time) bool {
	var expired []appid.Deployment
	for d := range state.Departures() {
		if c := d.Context(id.Path); c != nil && c.Expired && c.Since >= since.UnixMilli() {
			expired = append(expired, appid.Deployment{Worker: d.Worker, Address: d.Address, Aliases: d.Aliases})
		}
	}
	return len(id.Receivers(expired)) > 0
}

// describeDrain describes the remaining traffic from all replicas to a drained or held worker.
func describeDrain(n *fsm.Node, members []raftnode.Member, t *route.Table) string {
	d := api.Drain{Route: string(n.Route), Hold: stateview.HoldOf(n.Hold)}
	AddSessions(&d, t, members)
	AddDraining(&d, []fsm.JVMRoute{n.Route}, members, 0, 0)
	quiet := "no " + d.Traffic() + " for " + textfmt.Duration(time.Duration(d.Idle)*time.Second)
	switch {
	case len(d.Partitioned) > 0:
		return strings.Join(d.Partitioned, ", ") + " may still send " + d.Traffic()
	case d.InFlight > 0 || n.Hold.Mode == fsm.HoldAll:
		return d.DescribeInFlight()
	case len(d.Unconfirmed) == 0 && d.Over(d.RequiredIdle()):
		return "empty, " + quiet
	case d.Sessions != nil:
		return quiet + ", " + d.Sessions.String()
	}
	return quiet
}

// silenceOf returns the time since any member was last in contact with m. The "running" argument is
// the uptime of this replica.
func silenceOf(m raftnode.Member, picture connectivity.Picture, running time.Duration) time.Duration {
	if m.LastContact < 0 {
		return picture.SilentFor(m.ID, running)
	}
	return picture.SilentFor(m.ID, m.LastContact)
}

// LimitIdle takes the time for which the responding members have sent no request to a worker, and
// limits it as AddDraining does for the named members, which have not responded.
func LimitIdle(idle time.Duration, worker fsm.JVMRoute, members []raftnode.Member, silent []string, running time.Duration) time.Duration {
	picture := raftnode.Connectivity(members)
	if len(picture.Partitioned([]fsm.JVMRoute{worker})) > 0 {
		return 0
	}
	for _, m := range members {
		if !m.IsWitness() && slices.Contains(silent, cmp.Or(m.Name, m.ID)) {
			idle = min(idle, silenceOf(m, picture, running))
		}
	}
	return idle
}
