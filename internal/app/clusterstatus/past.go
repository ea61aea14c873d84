package clusterstatus

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/autotls"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/internal/app/stateview"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// PastInput is everything that the status at an earlier point in time depends on. The registrations
// come from the Raft log; leadership and reachability come from this replica's observations.
type PastInput struct {
	Moment  admin.Moment
	Instant time.Time
	Notes   []string
	Table   *route.Table // after MarkUnreachable and MarkUnhealthy

	ClusterID string
	Self      admin.Self // only the ID and the name

	ReplicasKnown bool // this replica was running at that time, so the following fields are set
	Members       []raftnode.Member
	Leader        admin.Event
	Silent        map[string]admin.Event // by replica name
}

// BuildPast is like Build for an earlier point in time.
func BuildPast(in *PastInput) admin.Status {
	state := in.Table.State()
	out := &admin.Status{
		At:           &in.Moment,
		Notes:        slices.Clone(in.Notes),
		Cluster:      admin.Cluster{ID: in.ClusterID},
		Replica:      admin.Self{ID: in.Self.ID, Name: in.Self.Name, AppliedIndex: in.Moment.Index, StateHash: state.Hash().String()},
		Replicas:     []admin.Replica{},
		Notices:      hostNotices(in.Table),
		FloatingIPs:  stateview.FloatingIPsOf(state),
		Certificates: stateview.CertificatesOf(state, time.UnixMilli(state.Time()), autotls.ParseLeaf),
		Rollouts:     stateview.RolloutsOf(state),
		Rolls:        stateview.RollsOf(state),
	}
	then := &Input{View: View{Now: in.Instant, Table: in.Table}, State: state, Deployed: CountDeployed(in.Table.Nodes(), nil)}
	a := &analysis{Input: then, status: out}
	a.addWorkers(workerStatusesAt(in.Table, in.Instant), nil)
	a.addAvailability()
	out.Problems = a.detect(pastDetectors)
	out.Notes = append(out.Notes, "failed requests are not recorded, so an application may have been failing at that time")
	if in.ReplicasKnown {
		fillHistoricalReplicas(out, in.Members, in.Leader, in.Silent)
	} else {
		out.Notes = append(out.Notes, in.Self.Name+" started later and does not know which replica was the leader at that time")
	}
	out.Cluster.Healthy = out.Cluster.Leader != "" && !slices.ContainsFunc(out.Problems, degradesCluster)
	return *out
}

// PastWorkers is like View.Workers for the routing table of an earlier point in time.
func PastWorkers(t *route.Table, index uint64, instant time.Time) admin.Workers {
	list := stateview.WorkersOf(t, index, instant)
	list.At, list.Away = history.TimeOf(t.State()), awayIntents(t.State())
	a := newAvailability(t, workerStatusesAt(t, instant), nil)
	list.Unavailable = a.describe(a.unserved())
	return list
}

// workerStatusesAt returns the status of each worker as this replica saw it at that time.
func workerStatusesAt(t *route.Table, instant time.Time) (list []workerStatus) {
	for _, n := range t.Nodes() {
		as := t.Standing(fsm.JVMRoute(n.Route), instant.UnixMilli())
		list = append(list, workerStatus{node: n.Record(), status: as.Status, why: as.Why, since: time.UnixMilli(n.Record().Modified),
			usable: as.Usable && as.Status != route.StatusSuspect})
	}
	return list
}

// fillHistoricalReplicas fills in the leader and the replicas of a historical status.
func fillHistoricalReplicas(out *admin.Status, members []raftnode.Member, leader admin.Event, silent map[string]admin.Event) {
	k := &out.Cluster
	k.Leader, k.Term = leader.Peer, leader.Term
	if k.Leader != "" {
		k.LeaderSince = &leader.Time
	} else {
		out.Problems = append(out.Problems, admin.Problem{Code: problem.NoLeader, Detail: leader.Detail, Since: leader.Time})
	}
	answering := 0
	for _, m := range members {
		lost, away := silent[m.Name]
		r := admin.Replica{ID: m.ID, Name: m.Name, Role: "follower", Voter: m.Voter, Reachable: !away, Ready: !away}
		switch {
		case m.Name == k.Leader:
			r.Role = "leader"
		case !m.Voter:
			r.Role = "non-voter"
		}
		if away {
			out.Problems = append(out.Problems, admin.Problem{Code: problem.ReplicaUnreachable, Replica: m.Name, Detail: lost.Detail, Since: lost.Time})
		}
		if m.Voter {
			k.Voters++
			if !away {
				answering++
			}
		}
		if m.Self {
			out.Replica.Role, out.Replica.Voter, out.Replica.Ready = r.Role, r.Voter, true
		}
		out.Replicas = append(out.Replicas, r)
	}
	k.WantedVoters = k.Voters
	k.FailureTolerance = max(0, answering-k.Voters/2-1)
}

// MarkUnreachable marks the given unreachable workers as suspect in the table, and returns a
// sentence that lists them.
func MarkUnreachable(t *route.Table, replica string, lost map[string]admin.Event) string {
	var names []string
	for _, n := range t.Nodes() {
		e, ok := lost[n.Route]
		if !ok || e.Time.UnixMilli() < n.Record().Since { // skip a worker that re-registered after it became unreachable
			continue
		}
		n.Doubt(strings.Join(textfmt.NonEmpty(replica+" could not reach it", e.Detail), ": "), false)
		names = append(names, n.Route)
	}
	if names == nil {
		return replica + " could reach all workers at that time"
	}
	slices.SortFunc(names, textfmt.Natural)
	return fmt.Sprintf("%s could not reach %s at that time", replica, textfmt.Some(names, 3))
}

// MarkUnhealthy applies past observations to a historical routing table, and returns a sentence that
// lists them, or "".
func MarkUnhealthy(t *route.Table, events []admin.Event) string {
	if len(events) == 0 {
		return ""
	}
	byPlace := map[[3]string]admin.Event{}
	for _, e := range events {
		byPlace[[3]string{e.Route, e.Context, e.Alias}] = e
	}
	var names []string
	for d := range t.Deployments() {
		if e, ok := byPlace[[3]string{d.Node.Route, string(d.Context.Path), FirstAlias(d.Aliases())}]; ok && e.Time.UnixMilli() >= d.Node.Record().Since {
			d.Context.SetHealth(&route.Health{State: strings.ToLower(e.Op), Reason: e.Detail, Since: e.Time})
			names = append(names, e.Context+" on "+e.Route)
		}
	}
	if names == nil {
		return ""
	}
	slices.SortFunc(names, textfmt.Natural)
	return "unhealthy: " + textfmt.Some(names, 3)
}
