// Package deadworkers supplies a replica's restart gates with what its own health checks cannot know: the
// STATUS messages that any replica has received, the deaths that were seen before it started, and
// whether it was down for long enough to miss some.
package deadworkers

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// updateInterval is the longest time for which a peer's report remains unused.
const updateInterval = 250 * time.Millisecond

// A Tracker updates the restart gates of one replica. It is safe for concurrent use.
type Tracker struct {
	Proxy     *proxy.Proxy
	Started   time.Time
	HeardFrom func(fsm.JVMRoute) (mcmp.Heard, bool)
	Peers     func() []raftnode.Member
	Index     func() uint64 // of the last log entry that the routing table reflects

	ConfirmRunning func(fsm.JVMRoute) // see mcmp.Server.ConfirmRunning
}

// Run calls Update periodically until ctx is done.
func (t *Tracker) Run(ctx context.Context) error {
	for syncutil.Sleep(ctx, updateInterval) == nil {
		t.Update()
	}
	return nil
}

// Update applies the latest reports of the peers.
func (t *Tracker) Update() {
	peers := t.reachablePeers()
	t.confirmRunning(peers)
	deaths := t.missedDeaths(peers)
	nodes := t.Proxy.Table().NodesThat((*route.Node).Suspect)
	for n, at := range deaths {
		nodes = append(nodes, n)
		if h := t.Proxy.HealthOf(n); h.Gate().IsOnlyUnobserved() { // before an older STATUS can open its gate
			h.AdoptDeath(at)
		}
	}
	t.recordStatuses(nodes, peers)
	for n, at := range deaths {
		t.Proxy.HealthOf(n).AdoptDeath(at)
	}
}

// confirmRunning seeks proof that the workers for which some replica waits have never stopped.
func (t *Tracker) confirmRunning(peers []raftnode.Member) {
	awaited := t.Proxy.Table().NodesThat(t.IsAwaited)
	for _, m := range peers {
		for _, d := range m.Report.Deaths {
			n := t.nodeOf(d.Registration)
			if n != nil {
				awaited = append(awaited, n)
			}
		}
	}
	for _, n := range awaited {
		t.ConfirmRunning(fsm.JVMRoute(n.Route))
	}
}

// recordStatuses passes the last messages of the nodes to their gates.
func (t *Tracker) recordStatuses(nodes []*route.Node, peers []raftnode.Member) {
	if len(nodes) == 0 {
		return
	}
	all := t.lastMessages(nodes, peers)
	for _, n := range nodes {
		m := all[fsm.JVMRoute(n.Route)]
		// A replica that has just started needs two messages to learn the cadence. That must not limit
		// the wait of a worker that is known to send STATUS regularly.
		known := t.Proxy.HealthOf(n).Gate().Cadence()
		if m.Cadence == restartgate.Unknown && (known == restartgate.Periodic || m.latest.Before(t.Started)) {
			m.Cadence = known
		}
		t.Proxy.HealthOf(n).RecordStatus(m.Status)
	}
}

// withCadence lists the workers whose gates have the cadence c.
func (t *Tracker) withCadence(c restartgate.Cadence) (list []restartgate.Registration) {
	for _, n := range t.Proxy.Table().Nodes() {
		if t.Proxy.HealthOf(n).Gate().Cadence() == c {
			list = append(list, registrationOf(n))
		}
	}
	return list
}

// unobserved lists the workers that wait only because this replica has been down.
func (t *Tracker) unobserved() (list []restartgate.Registration) {
	for _, n := range t.Proxy.Table().NodesThat((*route.Node).Suspect) {
		if t.Proxy.HealthOf(n).Gate().IsOnlyUnobserved() {
			list = append(list, registrationOf(n))
		}
	}
	return list
}

// reachablePeers returns the peers whose reports are current.
func (t *Tracker) reachablePeers() []raftnode.Member {
	return slices.DeleteFunc(t.Peers(), func(m raftnode.Member) bool { return !m.Reachable })
}

// missedDeaths returns the deaths that peers have seen while this replica was not running, or of workers
// that it cannot reach. Otherwise its own checks decide, because a firewall may reject only the peer.
func (t *Tracker) missedDeaths(peers []raftnode.Member) map[*route.Node]time.Time {
	deaths := map[*route.Node]time.Time{}
	for _, m := range peers {
		for _, d := range m.Report.Deaths {
			n, at := t.nodeOf(d.Registration), timeOf(&m, m.Report.Clock-d.At)
			isRelevant := n != nil && (n.Suspect() || at.Before(t.Started))
			if isRelevant && at.After(deaths[n]) {
				deaths[n] = at
			}
		}
	}
	return deaths
}

// timeOf converts an age in a peer's report, in milliseconds, to this replica's clock.
func timeOf(m *raftnode.Member, age int64) time.Time {
	return time.Now().Add(-m.ReportAge - time.Duration(max(age, 0))*time.Millisecond)
}

// nodeOf returns the node of a registration, or nil if it has moved or left since.
func (t *Tracker) nodeOf(r restartgate.Registration) *route.Node {
	n := t.Proxy.Table().Node(r.Route)
	if n == nil || registrationOf(n) != r {
		return nil
	}
	return n
}

func registrationOf(n *route.Node) restartgate.Registration {
	return restartgate.Registration{Route: n.Route, Number: n.Number, URL: n.Record().Config.URL()}
}

// messages summarizes what the replicas have received from one worker.
type messages struct {
	restartgate.Status
	latest time.Time // of any message; its receiver supplies the cadence
}

func (m *messages) add(at time.Time, ranFor time.Duration, isValidStatus bool, c restartgate.Cadence) {
	if isValidStatus && at.After(m.Last) {
		m.Last = at
	}
	if running := at.Add(ranFor); isValidStatus && running.After(m.Running) {
		m.Running = running
	}
	if at.After(m.latest) {
		m.latest, m.Cadence = at, c
	}
}

// lastMessages returns an entry for each node. A STATUS does not count if its receiver may know the worker
// at another address than this replica does.
func (t *Tracker) lastMessages(nodes []*route.Node, peers []raftnode.Member) map[fsm.JVMRoute]*messages {
	all := map[fsm.JVMRoute]*messages{}
	for _, n := range nodes {
		r := fsm.JVMRoute(n.Route)
		all[r] = new(messages)
		now := time.Now()
		if h, ok := t.HeardFrom(r); ok {
			all[r].add(now.Add(-h.Ago), h.RanFor, !h.IsConfig, h.Cadence)
		}
	}
	index := t.Index()
	for _, m := range peers {
		for _, h := range m.Report.Heard {
			known := all[h.Route]
			if known == nil {
				continue
			}
			mayHaveMoved := m.Report.AppliedIndex > index || slices.Contains(m.Report.Provisional, h.Route)
			known.add(timeOf(&m, h.Age), time.Duration(h.RanFor)*time.Millisecond, !h.IsConfig && !mayHaveMoved, h.Cadence)
		}
	}
	return all
}

// Check implements mcmp.Config.Check. That is also called for a PING, and for the STATUS of another
// instance, neither of which may open a gate.
func (t *Tracker) Check(ctx context.Context, r fsm.JVMRoute) error {
	if n := t.Proxy.Table().Node(string(r)); n != nil && n.Suspect() {
		gate := t.Proxy.HealthOf(n).Gate()
		gate.RecordStatus(t.lastMessages([]*route.Node{n}, nil)[r].Last)
		if gate.LacksStatus() {
			return t.Proxy.Check(ctx, r)
		}
	}
	return t.Proxy.CheckAfterStatus(ctx, r)
}

// Deaths lists the workers that p knows to be dead, in registration order.
func Deaths(p *proxy.Proxy) (list []restartgate.Death) {
	for _, n := range p.Table().NodesThat((*route.Node).Suspect) {
		if at, isDead := p.HealthOf(n).Gate().DeadSince(); isDead {
			list = append(list, restartgate.Death{Registration: registrationOf(n), At: at.UnixMilli()})
		}
	}
	return list
}

// IsAwaited reports whether this replica waits for a worker that has refused a connection.
func (t *Tracker) IsAwaited(n *route.Node) bool {
	if !n.Suspect() {
		return false
	}
	gate := t.Proxy.HealthOf(n).Gate()
	return gate.IsClosed() && !gate.IsOnlyUnobserved()
}

// LacksStatus reports whether p sends a worker no requests, because it has yet to show who it is.
func LacksStatus(p *proxy.Proxy, r fsm.JVMRoute) bool {
	n := p.Table().Node(string(r))
	return n != nil && p.HealthOf(n).Gate().LacksStatus()
}
