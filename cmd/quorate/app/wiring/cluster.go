// Package wiring provides the adapters between components that do not import each other. The server
// and the simulator share them.
package wiring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// Cluster adapts a Raft replica to the callbacks that package mcmp needs.
type Cluster struct{ *raftnode.Replica }

// Propose commits a worker's command and translates errors to those of package mcmp.
func (c Cluster) Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	res, _, err := c.Replica.Propose(ctx, cmd)
	if errors.Is(err, raftnode.ErrNoLeader) {
		return res, mcmp.ErrNoLeader
	}
	// A replica that cannot write its log falls behind, just like a partitioned one.
	if errors.Is(err, raftnode.ErrUnwritable) {
		mess := "GENERAL: The log of this replica cannot be written"
		if oserr.Is(err, syscall.ENOSPC) {
			mess = "GENERAL: The disk of this replica is full"
		}
		return res, fmt.Errorf("%w: %w", mcmp.ErrNoLeader, &mcmp.Error{Type: "GENERAL", Mess: mess})
	}
	return res, err
}

// State returns the local state, which the replica uses for routing.
func (c Cluster) State() *fsm.State { return c.Replica.State().State }

// Read returns the latest state. Without a quorum it returns the local state and an upper bound on
// its age.
func (c Cluster) Read(ctx context.Context) (*fsm.State, time.Duration, error) {
	state, age := c.ReadLatest(ctx)
	return state, age, nil
}

// InFlight returns the number of in-flight requests to a worker's context on all replicas. The
// "own" callback returns the local count. A replica that does not respond within 300 ms is not
// waited for again until it has responded or restarted.
func (c Cluster) InFlight(ctx context.Context, r fsm.JVMRoute, p fsm.Path, own func(fsm.JVMRoute, fsm.Path) int) int {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	asked := time.Now()
	peers := c.AskAbout(ctx, r, p)
	sum := own(r, p)
	if !planted.OwnRequests.On() {
		sum += peerInFlight(peers, r, p, time.Since(asked))
	}
	return sum
}

// peerInFlight sums the in-flight requests that the other replicas have reported. A reachable
// replica whose report predates the query counts as at least one request, because a worker stops
// its application as soon as it is told that the count is 0.
func peerInFlight(members []raftnode.Member, r fsm.JVMRoute, p fsm.Path, asked time.Duration) (sum int) {
	for _, m := range members {
		if m.Self {
			continue
		}
		n := 0
		for _, f := range m.Report.InFlight {
			if f.Route == r && f.Context == p {
				n += f.Requests
			}
		}
		if m.Reachable && m.ReportAge > asked {
			n = max(n, 1)
		}
		sum += n
	}
	return sum
}

// Gone reports whether another worker may take over the name or address of worker r. That is the
// case if no replica has received a STATUS from r for 1.5 status intervals, or if no replica can
// reach r. Unresponsive replicas are ignored. The "silent" and "reached" callbacks provide this
// replica's own view, and t is its routing table.
//
// With a leader, the question is about the instance that the log has. A replica at which another instance
// is provisional knows nothing about that one.
func (c Cluster) Gone(t *route.Table, r fsm.JVMRoute, silent, reached func(fsm.JVMRoute) bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	peers := c.AskAbout(ctx, r, "")
	isSilent, isReached := silent(r), reached(r)
	hasLeader := c.HasLeader()
	if n := t.Node(string(r)); hasLeader && n != nil && t.IsProvisional(n) {
		isSilent, isReached = true, false
	}
	for _, m := range peers {
		if !m.Reachable || (hasLeader && slices.Contains(m.Report.Provisional, r)) {
			continue
		}
		for _, h := range m.Report.Heard {
			heard := mcmp.Heard{
				Ago:    time.Duration(h.Age)*time.Millisecond + m.ReportAge,
				Period: time.Duration(h.Period) * time.Millisecond,
			}
			if h.Route == r && !heard.Silent() {
				isSilent = false
			}
		}
		isReached = isReached || !m.Report.IsUnreachable(r)
	}
	return isSilent || !isReached
}

// Restarted implements mcmp.Config.Restarted. The isAwaited callback provides this replica's own
// view, and t is its routing table. The peers count too, because a replica without traffic can
// miss a quick restart.
func (c Cluster) Restarted(t *route.Table, r fsm.JVMRoute, isAwaited func(*route.Node) bool) bool {
	n := t.Node(string(r))
	if n == nil {
		return false
	}
	isOwnDeath := func(d restartgate.Death) bool { return d.Route == n.Route && d.Number == n.Number }
	hasSeenDeath := func(m raftnode.Member) bool { return m.Reachable && slices.ContainsFunc(m.Report.Deaths, isOwnDeath) }
	return isAwaited(n) || slices.ContainsFunc(c.Peers(), hasSeenDeath)
}

// PeerDoubt implements mcmp.Config.PeerDoubt.
func (c Cluster) PeerDoubt(r fsm.JVMRoute) (latest int64) {
	for _, m := range c.Peers() {
		latest = max(latest, m.Report.Doubts[r])
	}
	return latest
}

// Heard converts the times at which workers last sent a message to the form used in peer reports.
func Heard(all map[fsm.JVMRoute]mcmp.Heard) []raftnode.Heard {
	var list []raftnode.Heard
	for r, h := range all {
		list = append(list, raftnode.Heard{
			Route: r, Age: h.Ago.Milliseconds(), Period: h.Period.Milliseconds(),
			IsConfig: h.IsConfig, Cadence: h.Cadence, RanFor: h.RanFor.Milliseconds(),
		})
	}
	return list
}
