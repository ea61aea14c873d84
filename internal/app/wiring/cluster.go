// Package wiring connects packages that do not know each other, in the same way for a server and for a
// simulation.
package wiring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode"
)

// Cluster is a replica as package mcmp wants it.
type Cluster struct{ *raftnode.Replica }

// Propose commits a worker's command, and returns the errors that package mcmp knows.
func (c Cluster) Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	res, _, err := c.Replica.Propose(ctx, cmd)
	if errors.Is(err, raftnode.ErrNoLeader) {
		return res, mcmp.ErrNoLeader
	}
	if errors.Is(err, raftnode.ErrUnwritable) { // like a replica that is cut off, it learns nothing new
		mess := "GENERAL: The log of this replica cannot be written"
		if errors.Is(err, syscall.ENOSPC) {
			mess = "GENERAL: The disk of this replica is full"
		}
		return res, fmt.Errorf("%w: %w", mcmp.ErrNoLeader, &mcmp.Error{Type: "GENERAL", Mess: mess})
	}
	return res, err
}

// State returns the state by which the replica routes.
func (c Cluster) State() *fsm.State { return c.Replica.State().State }

// Read returns the newest state. Without a quorum it returns the replica's own, and how old that
// may be.
func (c Cluster) Read(ctx context.Context) (*fsm.State, time.Duration, error) {
	state, err := c.Replica.Read(ctx)
	if err == nil {
		return state, 0, nil
	}
	age := time.Second // a leader is known, but did not answer in time
	if lost := c.Status().LostSince; !lost.IsZero() {
		age = max(age, time.Since(lost))
	}
	return c.State(), age, nil
}

// InFlight counts the requests to a context of a worker, on all replicas; own counts those of this
// one. It does not wait for a replica that does not answer within 300 ms, until that one has answered
// again.
func (c Cluster) InFlight(ctx context.Context, r fsm.JVMRoute, p fsm.Path, own func(fsm.JVMRoute, fsm.Path) int) int {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	asked := time.Now()
	c.AskPresent(ctx)
	sum := own(r, p)
	if !planted.OwnRequests.On() {
		sum += inFlight(c.Members(), r, p, time.Since(asked))
	}
	return sum
}

// inFlight adds up what the other replicas reported. One that may live, but has not answered a
// question of that age, counts as one request at least: a worker that hears 0 ends its application.
func inFlight(members []raftnode.Member, r fsm.JVMRoute, p fsm.Path, asked time.Duration) (sum int) {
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

// Gone says whether another worker may take the name or address of this one: no replica has had a
// STATUS from it for 1.5 of its periods, or no replica reaches it. Replicas that do not answer do not
// count. silent and reached say what this replica knows by itself.
func (c Cluster) Gone(r fsm.JVMRoute, silent, reached func(fsm.JVMRoute) bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	c.AskPresent(ctx)
	isSilent, isReached := silent(r), reached(r)
	for _, m := range c.Members() {
		if m.Self || !m.Reachable {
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
		isReached = isReached || !slices.Contains(m.Report.Unreachable, r)
	}
	return isSilent || !isReached
}

// Heard is what the other replicas are told of the workers that a listener has heard.
func Heard(all map[fsm.JVMRoute]mcmp.Heard) []raftnode.Heard {
	var list []raftnode.Heard
	for route, h := range all {
		list = append(list, raftnode.Heard{Route: route, Age: h.Ago.Milliseconds(), Period: h.Period.Milliseconds()})
	}
	return list
}
