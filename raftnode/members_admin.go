package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/connectivity"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/internal/membership"
)

// This file implements the membership changes that operators request. Any replica accepts a request
// and forwards it to the leader, which alone has enough information to validate it.

// A Refusal is an error that explains why an operator's request was rejected.
type Refusal struct {
	Why     string
	Help    string // suggested remedy, or "" if it is obvious
	Unknown bool   // the replica does not exist
}

func (e *Refusal) Error() string { return e.Why }

// Unwrap marks the refusal as final, so that the request is not retried.
func (*Refusal) Unwrap() error { return errRefused }

// Removed describes a removed replica and the cluster that remains.
type Removed struct {
	ID, Name  string
	Voters    int
	Wanted    int
	Tolerance int
}

// Remove permanently removes a replica and bans its ID. The replica is specified by its name, its
// ID or a prefix of the ID. If the replica is the leader, it transfers leadership first. The error
// is a *Refusal if the remaining replicas would have no quorum, or if the name may be ambiguous.
func (r *Replica) Remove(ctx context.Context, who string) (Removed, error) {
	target, err := r.findMember(who)
	if err != nil {
		return Removed{}, err
	}
	if err := r.checkNameIsCertain(who, target); err != nil {
		return Removed{}, err
	}
	err = r.retryOnLeader(ctx, func(ctx context.Context, _ bool) error {
		return r.onLeader(ctx, "/v1/remove", target.ID, (*leadership).removeMember)
	})
	if err != nil && !(target.ID == r.id && r.IsRemoved()) { // ignore the error if this replica removed itself, because it then gets no response
		return Removed{}, fmt.Errorf("remove %s: %w", target.Name, err)
	}
	left := Removed{ID: target.ID, Name: target.Name, Wanted: r.wantedVoters()}
	live := 0
	for _, m := range r.Members() { // Members may still include the removed replica, so skip it below
		if m.Voter && m.ID != target.ID {
			left.Voters++
			if m.Reachable {
				live++
			}
		}
	}
	left.Tolerance = max(0, live-left.Voters/2-1)
	return left, nil
}

// checkNameIsCertain refuses the name of a running replica if an unreachable member may have the
// same name. A replica never learns the name of a member that failed before it joined, such as the
// one that it replaces.
func (r *Replica) checkNameIsCertain(who string, target Member) error {
	if isIDPrefix(who, target.ID) || !target.Reachable {
		return nil
	}
	for _, m := range r.Members() {
		isNameless := m.Name == textfmt.ShortID(m.ID)
		if isNameless && !m.Reachable {
			return &Refusal{
				Why:  fmt.Sprintf("%s (%s) is running, and the unreachable replica %s may have the same name", who, textfmt.ShortID(target.ID), m.Name),
				Help: "Specify the replica by its ID",
			}
		}
	}
	return nil
}

// NewLeader describes the leader after a transfer.
type NewLeader struct {
	ID, Name string
	Term     uint64
	Took     time.Duration // duration of the transfer; 0 if the replica was already the leader
}

// Transfer transfers leadership to the specified replica, or to the most up-to-date voter if the
// argument is empty. The error is a *Refusal if that replica cannot become the leader.
func (r *Replica) Transfer(ctx context.Context, who string) (NewLeader, error) {
	target := Member{}
	if who != "" {
		var err error
		if target, err = r.findMember(who); err != nil {
			return NewLeader{}, err
		}
	}
	start, before := time.Now(), ""
	err := r.retryOnLeader(ctx, func(ctx context.Context, _ bool) error {
		leader := r.leader.currentView().id
		switch {
		case leader == "":
			return errNotLeader
		case leader == target.ID, target.ID == "" && before != "" && leader != before:
			return nil // an earlier attempt succeeded, but its response was lost
		}
		before = leader
		return r.onLeader(ctx, "/v1/transfer", target.ID, (*leadership).transferTo)
	})
	// Wait until this replica has also learned of the new leader.
	knowsNewLeader := func() bool {
		leader := r.leader.currentView().id
		return leader != before && leader != ""
	}
	for err == nil && before != "" && !knowsNewLeader() {
		err = syncutil.Sleep(ctx, 2*time.Millisecond)
	}
	if err != nil {
		return NewLeader{}, fmt.Errorf("transfer leadership: %w", err)
	}
	now := NewLeader{ID: r.leader.currentView().id, Term: r.raft.CurrentTerm()}
	now.Name = r.peers.nameOf(now.ID)
	if before != "" {
		now.Took = time.Since(start)
	}
	return now, nil
}

// findMember looks up a member by name, by ID, or by an ID prefix of at least 8 characters.
func (r *Replica) findMember(who string) (Member, error) {
	all := r.Members()
	var found []Member
	for _, m := range all {
		if m.ID == who {
			return m, nil
		}
		if m.Name == who || isIDPrefix(who, m.ID) {
			found = append(found, m)
		}
	}
	var list []string
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		for _, m := range all {
			list = append(list, m.Name)
		}
		if len(list) == 0 {
			return Member{}, &Refusal{Why: r.cfg.Name + " does not belong to a cluster"}
		}
		return Member{}, &Refusal{Why: fmt.Sprintf("no replica %q; the replicas are %s", who, strings.Join(list, ", ")), Unknown: true}
	}
	for _, m := range found { // a name can be ambiguous: a replica that lost its disk rejoins with a new ID
		state := "answers"
		if !m.Reachable {
			state = "unreachable"
		}
		list = append(list, fmt.Sprintf("%s (%s)", textfmt.ShortID(m.ID), state))
	}
	return Member{}, &Refusal{Why: fmt.Sprintf("%d replicas are named %s: %s", len(found), who, strings.Join(list, ", ")), Help: "Specify the replica by its ID"}
}

// isIDPrefix reports whether who is the start of id, and long enough to identify a replica.
func isIDPrefix(who, id string) bool {
	return len(who) >= 8 && strings.HasPrefix(id, who)
}

// AskedBy returns a context that attributes operations to the given requester in the event history.
func AskedBy(ctx context.Context, who string) context.Context {
	return context.WithValue(ctx, requesterKey{}, who)
}

type requesterKey struct{}

func requesterFrom(ctx context.Context) string {
	who, _ := ctx.Value(requesterKey{}).(string)
	return who
}

// onLeader runs an operation on the leader, for the member with the given ID. It calls the function
// directly if this replica is the leader, and otherwise sends the RPC at the given path.
func (r *Replica) onLeader(ctx context.Context, path, id string, do func(*leadership, context.Context, string) error) error {
	if l := r.leading.Load(); l != nil {
		return do(l, ctx, id)
	}
	leader, err := r.remoteLeader()
	if err != nil {
		return err
	}
	var a proposeResponse
	if err := r.callLeader(ctx, leader.id, path, proposeRequest{Budget: remainingMillis(ctx), Member: id, By: requesterFrom(ctx)}, &a); err != nil {
		return err
	}
	if a.Refusal != nil {
		return a.Refusal
	}
	return decodeReason(a.Reason)
}

// operatorHandler turns an operation into the leader-side handler of the RPC that onLeader sends.
func operatorHandler(do func(*leadership, context.Context, string) error) func(context.Context, *leadership, proposeRequest) (proposeResponse, error) {
	return func(ctx context.Context, l *leadership, q proposeRequest) (a proposeResponse, err error) {
		err = do(l, AskedBy(ctx, q.By), q.Member)
		if refusal, ok := errors.AsType[*Refusal](err); ok {
			a.Refusal, err = refusal, nil
		}
		return a, err
	}
}

// removeMember removes a member. If the member is the leader itself, removeMember only transfers
// leadership and returns errNotLeader, so that the caller retries on the new leader.
func (l *leadership) removeMember(ctx context.Context, id string) error {
	// A voter that has just failed must not count towards the remaining quorum, but membershipView
	// considers it reachable for a few more seconds. Probe all members now.
	l.r.Ask(ctx)
	l.membershipMu.Lock()
	defer l.membershipMu.Unlock()
	c, index := l.membershipView(time.Now())
	for i := range c.Members {
		if m := &c.Members[i]; !m.Leader && m.Unreachable == 0 && l.r.peers.lastCallFailed(m.ID) {
			m.Unreachable = 1
		}
	}
	removal := membership.Change{Kind: membership.Remove, ID: id}
	after, picture := c.After(removal), l.r.picture(time.Now())
	switch {
	case !c.Has(id):
		return nil // an earlier attempt already removed the member
	case after.Voters() > 0 && !after.HasQuorum():
		return l.noQuorumRefusal(after)
	case after.Voters() > 0 && len(picture.BrokenLinks()) > 0 && !picture.CanElectWithout(id):
		return brokenLinkRefusal(picture.BrokenLinks())
	case id != l.r.id:
		return l.applyChange(removal, index, requesterFrom(ctx))
	}
	if err := l.transferLocked(ctx, c, index, ""); err != nil {
		return err
	}
	return errNotLeader
}

// noQuorumRefusal returns a Refusal that lists the unreachable voters of c.
func (l *leadership) noQuorumRefusal(c membership.Cluster) *Refusal {
	var gone []string
	for _, m := range c.Members {
		if m.Voter && m.Unreachable > 0 {
			gone = append(gone, l.r.peers.nameOf(m.ID))
		}
	}
	names := strings.Join(gone, ", ")
	are, them := "is", gone[0]
	if len(gone) > 1 {
		are, them = "are", "them"
	}
	return &Refusal{
		Why:  fmt.Sprintf("%s %s unreachable; only %d of %d voters would be reachable, which is not a quorum", names, are, c.LiveVoters(), c.Voters()),
		Help: fmt.Sprintf("Bring %s back, or remove %s first", names, them),
	}
}

// brokenLinkRefusal returns the Refusal of a removal after which broken links would prevent an election.
func brokenLinkRefusal(links []connectivity.BrokenLink) *Refusal {
	var pairs []string
	for _, l := range links {
		pairs = append(pairs, l.From+" cannot reach "+l.To)
	}
	return &Refusal{
		Why:  strings.Join(pairs, ", and ") + "; none of the remaining voters would be connected to a quorum",
		Help: "Repair the network between these replicas first",
	}
}

// transferTo transfers leadership to id, or to the most up-to-date voter if id is empty.
func (l *leadership) transferTo(ctx context.Context, id string) error {
	l.membershipMu.Lock()
	defer l.membershipMu.Unlock()
	c, index := l.membershipView(time.Now())
	return l.transferLocked(ctx, c, index, id)
}

// transferLocked is like transferTo, but l.membershipMu must be held. If this replica is the only
// voter, a non-voter is promoted first; the new leader then demotes this replica if there are too
// many voters.
func (l *leadership) transferLocked(ctx context.Context, c membership.Cluster, index uint64, id string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)() // give up when the term ends, or holding membershipMu would block leadership.stop
	if c.Voters() == 1 && id != l.r.id {
		successor := c.Successor(id)
		if successor == "" {
			return &Refusal{Why: l.r.cfg.Name + " is the only voter, and no other replica could take its place"}
		}
		if err := l.applyChange(membership.Change{Kind: membership.Promote, ID: successor}, index, ""); err != nil {
			return err
		}
		id = successor
	} else if id != "" {
		if err := l.checkTransferTarget(c, id); err != nil {
			return err
		}
	}
	err := l.r.transferLeadership(ctx, id)
	if l.ctx.Err() != nil {
		return errNotLeader // the term has ended; the caller checks for the new leader
	}
	return err
}

// checkTransferTarget returns a *Refusal if the member id cannot become the leader.
func (l *leadership) checkTransferTarget(c membership.Cluster, id string) error {
	var voters []string
	for _, m := range c.Members {
		if m.Voter {
			voters = append(voters, l.r.peers.nameOf(m.ID))
		}
	}
	slices.Sort(voters)
	i := slices.IndexFunc(c.Members, func(m membership.Member) bool { return m.ID == id })
	switch {
	case i < 0:
		return &Refusal{Why: "the replica was removed", Unknown: true}
	case !c.Members[i].Voter:
		return &Refusal{Why: fmt.Sprintf("%s is a non-voter; the leader must be one of %s", l.r.peers.nameOf(id), strings.Join(voters, ", "))}
	case c.Members[i].Unreachable > 0:
		return &Refusal{
			Why:  l.r.peers.nameOf(id) + " is unreachable",
			Help: "Bring it back first, or omit the name to select the new leader automatically",
		}
	}
	return nil
}

// IsRemoved reports whether this replica has been removed from its cluster. A removed replica keeps
// routing by its last state but receives no updates.
func (r *Replica) IsRemoved() bool { return r.removed.Load() || r.State().State.Barred(r.id) }
