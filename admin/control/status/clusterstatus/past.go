package clusterstatus

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// PastInput is everything that the status at an earlier point in time depends on. The registrations
// come from the Raft log; leadership, reachability and most problems come from the observations.
type PastInput struct {
	*history.Past
	Moment api.Moment
	Notes  []string

	ClusterID string
	Self      api.Self // only the ID and the name
	Members   []raftnode.Member
}

// BuildPast is like Build for an earlier point in time.
func BuildPast(in *PastInput) api.Status {
	state := in.State
	out := &api.Status{
		At:           &in.Moment,
		Notes:        slices.Clone(in.Notes),
		Cluster:      api.Cluster{ID: in.ClusterID},
		Replica:      api.Self{ID: in.Self.ID, Name: in.Self.Name, AppliedIndex: in.Moment.Index, StateHash: state.Hash().String()},
		Replicas:     []api.Replica{},
		FloatingIPs:  stateview.FloatingIPsOf(state),
		Certificates: stateview.CertificatesOf(state, time.UnixMilli(state.Time()), acmerecord.Summarize),
		Rollouts:     stateview.RolloutsOf(state),
		Rolls:        stateview.RollsOf(state),
		LiveVersions: stateview.LiveVersionsOf(state),
	}
	then := &Input{Now: in.Instant, Table: in.Table, State: state, Deployed: CountDeployed(in.Table.Nodes(), nil)}
	a := &analysis{Input: then, status: out}
	a.addWorkers(workerStatusesAt(in.Past), nil)
	a.addAvailability()
	out.Problems = a.detect(pastDetectors)
	observers := in.Picture.Of(in.Self.Name).Replicas()
	if len(observers) > 0 {
		seen := in.Picture[observers[0]]
		fillHistoricalReplicas(out, in.Members, seen)
		out.Problems = withRecordedProblems(out.Problems, seen)
		if observers[0] != in.Self.Name {
			out.Notes = append(out.Notes, in.Self.Name+" was not running at that time, so this is what "+observers[0]+" observed")
		}
	} else {
		out.Notes = append(out.Notes, "no replica recorded the leader or the problems of that time")
	}
	addVerdicts(out, out.Cluster.Leader != "")
	// The history has no causes, so it does not show whether a certificate had already expired.
	mayHaveExpired := slices.ContainsFunc(out.Problems, func(p api.Problem) bool { return p.Code == problem.CertificateExpires })
	if (len(observers) == 0 || mayHaveExpired) && out.Clients == problem.ClientsServed {
		out.Clients = ""
	}
	return *out
}

// withRecordedProblems adds the problems that a replica observed, except those that were derived from the state.
func withRecordedProblems(derived []api.Problem, seen observation.Conditions) []api.Problem {
	list := derived
	for _, e := range seen.Sorted() {
		code := observation.ProblemOf(&e)
		isDerived := slices.ContainsFunc(derived, func(p api.Problem) bool { return p.Code == code })
		if code != "" && code != problem.NoUsableWorker && !isDerived {
			detail := e.Detail
			if e.Op != observation.Problem {
				detail = strings.Join(textfmt.NonEmpty(observation.Describe(&e), e.Detail), ": ")
			}
			list = append(list, api.Problem{Code: code, Replica: e.Peer, Worker: e.Route, Context: e.Context, Alias: e.Alias, Host: appid.MainOf(e.Alias), Detail: detail, Since: e.Time})
		}
	}
	return list
}

// PastWorkers is like View.Workers for an earlier point in time.
func PastWorkers(p *history.Past) api.Workers {
	list := p.Workers()
	list.At = history.TimeOf(p.Table.State())
	list.Away = awayIntents(p.Table.State())
	a := newAvailability(p.Table, workerStatusesAt(p), nil)
	list.Unavailable = a.describe(a.unserved())
	list.Zones = a.zones()
	return list
}

// workerStatusesAt returns the status of each worker as the replicas saw it at that time.
func workerStatusesAt(p *history.Past) (list []workerStatus) {
	for _, n := range p.Table.Nodes() {
		as := p.Table.Standing(fsm.JVMRoute(n.Route), p.Instant.UnixMilli())
		w := workerStatus{node: n.Record(), status: as.Status, why: as.Why, since: time.UnixMilli(n.Record().Modified)}
		obstacles := p.Table.ObstaclesOn(p.Table.State(), w.node) // the table has what all replicas agreed on
		w.obstacles = func(v *fsm.VHost, c *fsm.Context) across {
			o := obstacles(v, c)
			return across{o, o}
		}
		switch f := p.Picture.Reachability(n.Record().Route); {
		case as.Status == route.StatusSuspect:
			w.since = f.Time
		case as.Usable && f.Flapping:
			w.status = route.StatusSuspect
			w.why = "intermittently unreachable: " + f.Witnesses()
			w.since = f.Time
		case as.Usable && len(f.SeenBy) > 0:
			w.status = route.StatusSuspect
			w.why = "unreachable: " + f.Witnesses()
			w.since = f.Time
			w.cutOff = f.SeenBy
		}
		list = append(list, w)
	}
	return list
}

// fillHistoricalReplicas fills in the leader and the replicas of a historical status.
func fillHistoricalReplicas(out *api.Status, members []raftnode.Member, seen observation.Conditions) {
	leader := seen[observation.KeyOf(&api.Event{Op: observation.Leader})]
	k := &out.Cluster
	k.Leader, k.Term = leader.Peer, leader.Term
	if k.Leader != "" {
		k.LeaderSince = &leader.Time
	} else {
		out.Problems = append(out.Problems, api.Problem{Code: problem.NoLeader, Detail: leader.Detail, Since: leader.Time})
	}
	answering := 0
	for _, m := range members {
		lost, away := seen[observation.KeyOf(&api.Event{Op: observation.Lost, Peer: m.Name})]
		r := api.Replica{ID: m.ID, Name: m.Name, Role: "follower", Voter: m.Voter, Reachable: !away, Ready: !away}
		switch {
		case m.Name == k.Leader:
			r.Role = "leader"
		case !m.Voter:
			r.Role = "non-voter"
		}
		if away {
			out.Problems = append(out.Problems, api.Problem{Code: problem.ReplicaUnreachable, Replica: m.Name, Detail: lost.Detail, Since: lost.Time})
		}
		if m.Voter {
			k.Voters++
			if !away {
				answering++
			}
		}
		if m.Self {
			out.Replica.Role = r.Role
			out.Replica.Voter = r.Voter
			out.Replica.Ready = !away
		}
		out.Replicas = append(out.Replicas, r)
	}
	k.WantedVoters = k.Voters
	k.FailureTolerance = max(0, answering-k.Voters/2-1)
}
