package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode/internal/membership"
)

// What operators do with the membership. They can ask any replica. It has the leader do it,
// because only the leader knows enough to refuse.

// Refusal is why the membership was not changed as an operator asked.
type Refusal struct {
	Why     string
	Help    string // what to do about it, "" if that is plain
	Unknown bool   // there is no such replica
}

func (e *Refusal) Error() string { return e.Why }

// Unwrap makes a refusal final: asking again gives the same.
func (*Refusal) Unwrap() error { return errRefused }

// Removed says what a removal has left.
type Removed struct {
	ID, Name  string
	Voters    int
	Wanted    int
	Tolerance int
}

// Remove ends the membership of a replica for good: its id may never come back. who is its
// name, its id or the beginning of the id. A leader hands over first. The error is a *Refusal
// if the replicas that are left could agree on nothing.
func (r *Replica) Remove(ctx context.Context, who string) (Removed, error) {
	target, err := r.member(who)
	if err != nil {
		return Removed{}, err
	}
	err = r.retry(ctx, func(ctx context.Context, _ bool) error {
		return r.onLeader(ctx, "/v1/remove", target.ID, (*leadership).removeMember)
	})
	if err != nil && !(target.ID == r.id && r.IsRemoved()) { // then nobody answers it any more
		return Removed{}, fmt.Errorf("remove %s: %w", target.Name, err)
	}
	left := Removed{ID: target.ID, Name: target.Name, Wanted: r.wanted()}
	live := 0
	for _, m := range r.Members() { // this replica may still list the removed one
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

// NewLeader says who leads after a transfer.
type NewLeader struct {
	ID, Name string
	Term     uint64
	Took     time.Duration // 0: it led already
}

// Transfer has another replica lead: the one that who names, or with "" the one whose log
// reaches furthest. The error is a *Refusal if that replica cannot lead.
func (r *Replica) Transfer(ctx context.Context, who string) (NewLeader, error) {
	target := Member{}
	if who != "" {
		var err error
		if target, err = r.member(who); err != nil {
			return NewLeader{}, err
		}
	}
	start, before := time.Now(), ""
	err := r.retry(ctx, func(ctx context.Context, _ bool) error {
		leader := r.leader.view().id
		switch {
		case leader == "":
			return errNotLeader
		case leader == target.ID, target.ID == "" && before != "" && leader != before:
			return nil // an earlier attempt did it, but its answer was lost
		}
		before = leader
		return r.onLeader(ctx, "/v1/transfer", target.ID, (*leadership).transferTo)
	})
	// This replica may be the last to learn who leads.
	for err == nil && before != "" && (r.leader.view().id == before || r.leader.view().id == "") {
		err = syncutil.Sleep(ctx, 2*time.Millisecond)
	}
	if err != nil {
		return NewLeader{}, fmt.Errorf("transfer leadership: %w", err)
	}
	now := NewLeader{ID: r.leader.view().id, Term: r.raft.CurrentTerm()}
	now.Name = r.roster.nameOf(now.ID)
	if before != "" {
		now.Took = time.Since(start)
	}
	return now, nil
}

// member finds a member by its name, its id or at least 8 characters of the id's beginning.
func (r *Replica) member(who string) (Member, error) {
	all := r.Members()
	var found []Member
	for _, m := range all {
		if m.ID == who {
			return m, nil
		}
		if m.Name == who || len(who) >= 8 && strings.HasPrefix(m.ID, who) {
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
			return Member{}, &Refusal{Why: r.c.Name + " does not belong to a cluster"}
		}
		return Member{}, &Refusal{Why: fmt.Sprintf("no replica %q; the replicas are %s", who, strings.Join(list, ", ")), Unknown: true}
	}
	for _, m := range found { // after the loss of a disk the new replica has the old one's name
		state := "answers"
		if !m.Reachable {
			state = "unreachable"
		}
		list = append(list, fmt.Sprintf("%s (%s)", m.ID[:8], state))
	}
	return Member{}, &Refusal{Why: fmt.Sprintf("%d replicas are named %s: %s", len(found), who, strings.Join(list, ", ")), Help: "Specify the replica by its ID"}
}

// AskedBy notes in a context who asks for what is done in it, for the history.
func AskedBy(ctx context.Context, who string) context.Context {
	return context.WithValue(ctx, askerKey{}, who)
}

type askerKey struct{}

func asker(ctx context.Context) string {
	who, _ := ctx.Value(askerKey{}).(string)
	return who
}

// onLeader has the leader do something with a member. The leader may be this replica.
func (r *Replica) onLeader(ctx context.Context, path, id string, do func(*leadership, context.Context, string) error) error {
	if l := r.leading.Load(); l != nil {
		return do(l, ctx, id)
	}
	leader, err := r.otherLeader()
	if err != nil {
		return err
	}
	var a proposeAnswer
	if err := r.askLeader(ctx, leader.id, path, proposeRequest{Budget: budget(ctx), Member: id, By: asker(ctx)}, &a); err != nil {
		return err
	}
	if a.Refusal != nil {
		return a.Refusal
	}
	return errorOf(a.Reason)
}

// answerOperator is the leader's side of onLeader.
func answerOperator(do func(*leadership, context.Context, string) error) func(context.Context, *leadership, proposeRequest) (proposeAnswer, error) {
	return func(ctx context.Context, l *leadership, q proposeRequest) (a proposeAnswer, err error) {
		err = do(l, AskedBy(ctx, q.By), q.Member)
		if refusal, ok := errors.AsType[*Refusal](err); ok {
			a.Refusal, err = refusal, nil
		}
		return a, err
	}
}

// removeMember removes a member. If that is the leader itself, it only hands over: the next
// leader does the rest when it is asked again.
func (l *leadership) removeMember(ctx context.Context, id string) error {
	// A voter that died a moment ago must not count for the quorum that is left. l.cluster still counts it
	// for some seconds.
	l.r.Ask(ctx)
	l.changing.Lock()
	defer l.changing.Unlock()
	c, index := l.cluster(time.Now())
	for i := range c.Members {
		if m := &c.Members[i]; !m.Leader && m.Unreachable == 0 && l.r.roster.silent(m.ID) {
			m.Unreachable = 1
		}
	}
	removal := membership.Change{Kind: membership.Remove, ID: id}
	after := c.After(removal)
	switch {
	case !c.Has(id):
		return nil // an earlier attempt did it
	case after.Voters() > 0 && !after.HasQuorum():
		return l.noQuorum(after)
	case id != l.r.id:
		return l.change(removal, index, asker(ctx))
	}
	if err := l.transferLocked(ctx, c, index, ""); err != nil {
		return err
	}
	return errNotLeader
}

// noQuorum says which voters are missing in a cluster that could agree on nothing.
func (l *leadership) noQuorum(c membership.Cluster) *Refusal {
	var gone []string
	for _, m := range c.Members {
		if m.Voter && m.Unreachable > 0 {
			gone = append(gone, l.r.roster.nameOf(m.ID))
		}
	}
	names, are, them := strings.Join(gone, ", "), "is", gone[0]
	if len(gone) > 1 {
		are, them = "are", "them"
	}
	return &Refusal{
		Why:  fmt.Sprintf("%s %s unreachable; only %d of %d voters would be reachable, which is not a quorum", names, are, c.LiveVoters(), c.Voters()),
		Help: fmt.Sprintf("Bring %s back, or remove %s first", names, them),
	}
}

// transferTo hands leadership to id, or with "" to the voter whose log reaches furthest.
func (l *leadership) transferTo(ctx context.Context, id string) error {
	l.changing.Lock()
	defer l.changing.Unlock()
	c, index := l.cluster(time.Now())
	return l.transferLocked(ctx, c, index, id)
}

// transferLocked is transferTo for a caller that holds changing. If this replica is the only
// voter, a non-voter takes its place: it is promoted first, and the next leader demotes this
// replica when there are more voters than wanted.
func (l *leadership) transferLocked(ctx context.Context, c membership.Cluster, index uint64, id string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)() // the end of the term waits for changing
	if c.Voters() == 1 && id != l.r.id {
		successor := c.Successor(id)
		if successor == "" {
			return &Refusal{Why: l.r.c.Name + " is the only voter, and no other replica could take its place"}
		}
		if err := l.change(membership.Change{Kind: membership.Promote, ID: successor}, index, ""); err != nil {
			return err
		}
		id = successor
	} else if id != "" {
		if err := l.mayLead(c, id); err != nil {
			return err
		}
	}
	err := l.r.transfer(ctx, id)
	if l.ctx.Err() != nil {
		return errNotLeader // any more: the one who asked looks who is
	}
	return err
}

// mayLead refuses a member that cannot lead.
func (l *leadership) mayLead(c membership.Cluster, id string) error {
	var voters []string
	for _, m := range c.Members {
		if m.Voter {
			voters = append(voters, l.r.roster.nameOf(m.ID))
		}
	}
	slices.Sort(voters)
	i := slices.IndexFunc(c.Members, func(m membership.Member) bool { return m.ID == id })
	switch {
	case i < 0:
		return &Refusal{Why: "the replica was removed", Unknown: true}
	case !c.Members[i].Voter:
		return &Refusal{Why: fmt.Sprintf("%s is a non-voter; the leader must be one of %s", l.r.roster.nameOf(id), strings.Join(voters, ", "))}
	case c.Members[i].Unreachable > 0:
		return &Refusal{
			Why:  l.r.roster.nameOf(id) + " is unreachable",
			Help: "Bring it back first, or omit the name to select the new leader automatically",
		}
	}
	return nil
}

// IsRemoved reports whether this replica was removed from its cluster. It still routes by what
// it knows, but learns of nothing new.
func (r *Replica) IsRemoved() bool { return r.removed.Load() || r.State().State.Barred(r.id) }
