// Package membership decides which replicas vote. It is a pure function of the leader's view of the
// cluster: Next returns one change, and the leader commits it, refreshes its view and calls Next
// again.
//
// Invariant: after every change that Next returns, the reachable voters still form a quorum. A
// replacement is therefore promoted before the failed voter is demoted.
//
// Silence alone never bans a replica, because the replica may only be partitioned.
package membership

import "time"

// Patience specifies how long the leader waits before it changes the membership automatically.
type Patience struct {
	Replace  time.Duration // a voter that is unreachable for this long may be replaced
	Proven   time.Duration // a non-voter must be up to date for this long to replace a voter
	GiveUp   time.Duration // a voter that is unreachable for this long is demoted without a replacement
	Forget   time.Duration // a non-voter that is unreachable for this long is dropped
	CaughtUp time.Duration // a non-voter must be up to date for this long to fill a vacancy
	Spread   time.Duration // a non-voter must be up to date for this long to replace a voter of a fuller zone

	ForgetTransient time.Duration // like Forget, for a transient member
}

// Usual is the Patience used in production.
var Usual = Patience{
	Replace:  5 * time.Minute,
	Proven:   time.Minute,
	GiveUp:   72 * time.Hour,
	Forget:   time.Hour,
	CaughtUp: 500 * time.Millisecond,
	Spread:   10 * time.Second,

	ForgetTransient: time.Minute,
}

// minVoters is the smallest number of voters to which the cluster shrinks automatically when
// unreachable voters have no replacement. An operator can remove further voters.
const minVoters = 3

// Cluster is the cluster as its leader sees it.
type Cluster struct {
	Members []Member // in the order they were added
	Wanted  int      // target number of voters
	Joining []string // IDs of reachable replicas that are eligible to join
}

// Member is the leader's view of one member. At most one of Unreachable and UpToDate is nonzero.
type Member struct {
	ID          string
	Voter       bool
	Leader      bool          // whether this member is the leader
	Barred      bool          // its ID is banned, so its removal has started
	Unreachable time.Duration // how long it has been unreachable; 0 if it is reachable
	UpToDate    time.Duration // how long it has been reachable and caught up; 0 if it is not
	Leaving     bool          // it is shutting down and requests its removal
	Succeeded   bool          // it is unreachable, and a reachable member has its name
	Zone        string        // empty if it has none, or if it is not known
	Impaired    bool          // it has a broken link, or reports a problem with its disk

	// These fields are set only if an orchestrator runs the replicas.
	Slot      string // the member's name, under which the orchestrator runs one replica at a time
	Transient bool   // the orchestrator may stop the member permanently
}

// A Change is a single-server membership change.
type Change struct {
	Kind Kind
	ID   string
}

// Kind is the operation of a Change.
type Kind string

// The kinds of a Change.
const (
	None    Kind = ""
	Add     Kind = "add"     // add a replica as a non-voter
	Promote Kind = "promote" // make a non-voter a voter
	Demote  Kind = "demote"  // make a voter a non-voter
	Drop    Kind = "drop"    // remove a member, which is added again if it returns
	Remove  Kind = "remove"  // remove a member permanently
)

// Next returns the most urgent change that preserves a quorum, or a Change of kind None.
func (c Cluster) Next(p Patience) Change {
	for _, change := range c.candidateChanges(p) {
		if c.After(change).HasQuorum() {
			return change
		}
	}
	return Change{}
}

// candidateChanges returns the desirable changes, the most urgent first.
func (c Cluster) candidateChanges(p Patience) []Change {
	var list []Change
	wish := func(kind Kind, id string) {
		if id != "" { // an empty ID means that no member qualifies
			list = append(list, Change{kind, id})
		}
	}
	dead := c.longestMatching(unreachableFor, func(m Member) bool { return m.Voter && m.Unreachable >= p.Replace })
	isObsolete := func(m Member) bool { return c.isObsolete(m, p) }
	obsoleteVoter := c.firstMatching(func(m Member) bool { return m.Voter && !m.Leader && isObsolete(m) })

	wish(Remove, c.firstMatching(func(m Member) bool { return m.Barred && !m.Leader }))
	switch voters := c.Voters(); {
	case voters > c.Wanted:
		wish(Remove, obsoleteVoter)
		wish(Remove, c.firstMatching(func(m Member) bool { return m.ID == dead && m.Succeeded }))
		wish(Demote, dead)
		wish(Demote, c.surplusVoter(func(m Member) bool { return m.Unreachable > 0 }))
		wish(Demote, c.surplusVoter(anyMember))
	case voters < c.Wanted:
		wish(Promote, c.bestNonVoter(p.CaughtUp, p))
	case c.countMatching(func(m Member) bool { return m.Voter && isObsolete(m) }) > 0:
		wish(Promote, c.bestNonVoter(p.CaughtUp, p))
	case dead != "":
		wish(Promote, c.bestNonVoter(p.Proven, p)) // the failed voter is then surplus, so the next change demotes it
	}
	wish(Remove, c.firstMatching(func(m Member) bool { return !m.Leader && isObsolete(m) }))
	if c.Voters() > minVoters {
		wish(Demote, c.firstMatching(func(m Member) bool { return m.Voter && m.Unreachable >= p.GiveUp }))
	}
	wish(Drop, c.firstMatching(func(m Member) bool {
		transientHasLeft := m.Transient && m.Unreachable >= max(1, p.ForgetTransient)
		return !m.Voter && (m.Unreachable >= p.Forget || transientHasLeft)
	}))
	for _, id := range c.Joining {
		wish(Add, id)
	}
	if c.Voters() == c.Wanted {
		wish(Promote, c.spreadingNonVoter(p)) // a voter of the fullest zone is then surplus
	}
	return list
}

// isObsolete reports whether m is about to be removed.
func (c Cluster) isObsolete(m Member, p Patience) bool { return m.Leaving || c.isSuperseded(m, p) }

// isSuperseded reports whether m will never return, because an up-to-date member has taken its slot.
func (c Cluster) isSuperseded(m Member, p Patience) bool {
	return m.Slot != "" && m.Unreachable > 0 && c.countMatching(func(other Member) bool {
		return other.Slot == m.Slot && (other.Leader || other.UpToDate >= max(1, p.CaughtUp))
	}) > 0
}

// After returns the cluster that results from applying change to c.
func (c Cluster) After(change Change) Cluster {
	next := Cluster{Wanted: c.Wanted}
	for _, m := range c.Members {
		if m.ID == change.ID {
			if change.Kind == Remove || change.Kind == Drop {
				continue
			}
			m.Voter = change.Kind == Promote
		}
		next.Members = append(next.Members, m)
	}
	if change.Kind == Add {
		next.Members = append(next.Members, Member{ID: change.ID})
	}
	return next
}

// Successor returns the ID of an up-to-date non-voter that could replace the only voter, or "" if
// there is none. A non-empty id restricts the choice to that member. Otherwise Successor picks the
// non-voter that has been up to date the longest.
func (c Cluster) Successor(id string) string {
	return c.longestMatching(upToDateFor, func(m Member) bool {
		isSelected := id == "" || m.ID == id
		return isSelected && !m.Voter && m.UpToDate > 0
	})
}

// Has reports whether id is a member.
func (c Cluster) Has(id string) bool {
	return c.countMatching(func(m Member) bool { return m.ID == id }) > 0
}

// Voters returns the number of voters.
func (c Cluster) Voters() int { return c.countMatching(func(m Member) bool { return m.Voter }) }

// LiveVoters returns the number of reachable voters.
func (c Cluster) LiveVoters() int {
	return c.countMatching(func(m Member) bool { return m.Voter && m.Unreachable == 0 })
}

// HasQuorum reports whether the reachable voters form a quorum.
func (c Cluster) HasQuorum() bool { return c.LiveVoters() > c.Voters()/2 }

func (c Cluster) countMatching(is func(Member) bool) int {
	n := 0
	for _, m := range c.Members {
		if is(m) {
			n++
		}
	}
	return n
}

func (c Cluster) firstMatching(is func(Member) bool) string {
	for _, m := range c.Members {
		if is(m) {
			return m.ID
		}
	}
	return ""
}

func unreachableFor(m Member) time.Duration { return m.Unreachable }
func upToDateFor(m Member) time.Duration    { return m.UpToDate }

// longestMatching returns the ID of the matching member with the greatest age, or "" if no member
// matches.
func (c Cluster) longestMatching(age func(Member) time.Duration, is func(Member) bool) string {
	id, maxAge := "", time.Duration(-1)
	for _, m := range c.Members {
		if is(m) && age(m) > maxAge {
			id, maxAge = m.ID, age(m)
		}
	}
	return id
}
