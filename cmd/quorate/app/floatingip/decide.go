// Package floatingip keeps each address of shared.floating_ips on one replica of a layer-2 network.
//
// Every replica runs an Agent. The agents exchange their status over the cluster port, and probe
// and announce addresses with ARP and NDP. The Raft log records the holder, but neither holding nor
// taking over an address waits for it. The rules are in the pure function decide; the reasons for
// them are in the decision record on floating IP addresses.
package floatingip

import (
	"cmp"
	"hash/fnv"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/planted"
)

const (
	// notReadyGrace is how long a holder can be not ready before it hands its addresses over. A
	// process pause makes a replica briefly not ready, which must move nothing.
	notReadyGrace = 3 * time.Second
	// minorityGrace is how long a holder can lack a quorum that another candidate has. Replicas
	// notice the loss of a leader up to 3 s apart, which must move nothing.
	minorityGrace = 3500 * time.Millisecond
	// electionGrace is how long a candidate waits before it displaces a holder without a quorum. After
	// an election, the holder may just not have announced its quorum yet.
	electionGrace = time.Second
	// minReachGrace is the shortest time for which a standby must reach more workers than the holder.
	// Replicas notice the failure or the recovery of a worker at different times.
	minReachGrace = 10 * time.Second
	// rankDelay is how long a candidate waits for each better candidate to take a vacant address.
	rankDelay = 700 * time.Millisecond
)

// A Claim ranks the holders of one address. Each holder announces its claim, so both sides of a
// conflict compare the same values and exactly one of them wins.
type Claim struct {
	Quorum bool `json:"quorum"`
	// Epoch is the generation with which the log records this holder. Until it does, the epoch is lower
	// than that of the recorded holder, which therefore keeps the address if it is still there.
	Epoch uint16 `json:"epoch"`
	ID    uint32 `json:"id"` // a 24-bit hash of the replica's name
}

// claimID returns the Claim.ID of a replica, which is neither 0 nor invitationID.
func claimID(name string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(name))
	return min(max(h.Sum32()&0xffffff, 1), invitationID-1)
}

func (c Claim) beats(other Claim) bool {
	if c.Quorum != other.Quorum {
		return c.Quorum
	}
	if age := int16(c.Epoch - other.Epoch); age != 0 && age != -age { // epochs wrap around
		return age > 0
	}
	return c.ID < other.ID
}

// A candidate is one replica's position on one address.
type candidate struct {
	name     string
	claim    Claim
	eligible bool // it can take the address
	holds    bool
	silent   bool   // its status is overdue, although it is not yet considered down
	handedTo string // the successor for which it has just released the address

	reachesMore bool // it is a peer that reaches a strict superset of this replica's workers

	// These fields are those of the type reach. A peer that is cut off is not eligible.
	hearsHolder, missesHolder, cutOff bool
}

// A probeResult is the outcome of probing an address.
type probeResult int

const (
	probePending    probeResult = iota
	probeIsolated               // no response, and no sign that the link works
	probeUnanswered             // no host has the address
	probeAnswered               // a host has the address, but no agent announces it
	probeClaimed                // an agent announces the address
)

// A view is everything that one replica knows about one address.
type view struct {
	self   candidate
	peers  []candidate // the replicas that are in contact with this one
	record fsm.FloatingIP
	rival  *Claim // the claim that another holder has announced

	// These fields apply to a holder.
	tenure      uint16        // the generation with which the log records, or will record, this holder
	confirmed   bool          // the cluster is reachable, and no other holder has objected
	unheardFor  time.Duration // how long its link has appeared cut off, while a standby's works
	broken      bool          // the link is down, or the address cannot be configured
	stopping    bool
	notReadyFor time.Duration
	minorityFor time.Duration // how long it has lacked a quorum that an eligible peer has
	outreached  bool          // one of betterStandbys has existed for longer than health checks can explain

	// These fields apply to other replicas.
	probe         probeResult
	holderGone    bool          // the holder's process has exited; its host responds until the address expires
	holderMayLive bool          // a holder was known, and has neither released the address nor exited
	holderQuiet   bool          // the holder's announcements are overdue
	starting      bool          // other replicas may still be starting, and should get their share
	deferredFor   time.Duration // how long the decision has been actionDefer
}

type action int

const (
	actionNone     action = iota
	actionProbe           // find out whether another host has the address
	actionDefer           // continue to probe while a better candidate or the holder has time to act
	actionTake            // configure and announce the address
	actionRecord          // keep the address, and record that in the log
	actionHandOver        // drain the address, and then release it
	actionRelease         // release the address immediately
	actionWithdraw        // release the address immediately, and consider the link cut off
)

type decision struct {
	action    action
	successor string // the replica that is expected to hold the address next
	reason    string
}

// decideAll decides about all addresses. Addresses that need a new holder at the same time are
// spread over the candidates.
func decideAll(views []view) []decision {
	load := map[string]int{}
	for _, v := range views {
		for _, c := range v.all() {
			if c.holds {
				load[c.name]++
			}
		}
	}
	decisions := make([]decision, len(views))
	for i, v := range views {
		decisions[i] = decide(v, load)
		load[decisions[i].successor]++
	}
	return decisions
}

// decide returns what a replica does about one address. The load is the number of addresses that
// each replica holds.
func decide(v view, load map[string]int) decision {
	if v.self.holds {
		return decideAsHolder(v, load)
	}
	if !v.self.eligible {
		return decision{}
	}
	if v.anyPeer(func(c candidate) bool { return c.holds && !c.silent }) {
		if v.holderQuiet { // the holder learns the result from this replica's status
			return decision{action: actionProbe}
		}
		return decision{}
	}
	ranking := v.rank(v.all(), load)
	d := decision{action: actionProbe, successor: ranking[0]}
	for _, c := range v.peers {
		switch {
		case c.silent || c.handedTo == "":
		case c.handedTo == v.self.name:
			return decision{actionTake, v.self.name, "handed over by " + c.name}
		default:
			return decision{action: actionProbe, successor: c.handedTo}
		}
	}
	delay := time.Duration(slices.Index(ranking, v.self.name)) * rankDelay
	switch {
	case v.starting || v.onlyOthersHearHolder():
		return d
	case v.probe == probeUnanswered || (v.probe == probeIsolated && !v.holderMayLive):
		d.reason = "no host responds for the address"
	case v.probe == probeAnswered && v.holderGone:
		d.reason = "the holder has exited"
	case v.probe == probeClaimed && v.isHolderCutOff():
		d.reason = "the holder is cut off from the cluster"
		delay += electionGrace
	default:
		return d
	}
	d.action = actionDefer
	if v.deferredFor >= delay {
		d.action, d.successor = actionTake, v.self.name
	}
	return d
}

func decideAsHolder(v view, load map[string]int) decision {
	if planted.TwoHolders.On() {
		return decision{}
	}
	outranks := func(c candidate) bool { return c.holds && !c.silent && c.claim.beats(v.self.claim) }
	if (v.rival != nil && v.rival.beats(v.self.claim)) || v.anyPeer(outranks) {
		return decision{action: actionRelease, reason: "another replica holds the address and takes precedence"}
	}
	var next string
	if ranking := v.rank(v.peers, load); len(ranking) > 0 {
		next = ranking[0]
	}
	recorded := v.record.Holder == v.self.name
	switch {
	case v.broken:
		return decision{actionRelease, next, "the address is unusable on this host"}
	case next == "": // an impaired holder is better than none
	case v.unheardFor >= cutOffAfter:
		return decision{actionWithdraw, next, "this replica is cut off from the address's network"}
	case v.stopping:
		return decision{actionHandOver, next, "this replica is stopping"}
	case v.notReadyFor >= notReadyGrace:
		return decision{actionHandOver, next, "this replica is not ready"}
	case v.minorityFor >= minorityGrace:
		return decision{actionHandOver, next, "this replica has no quorum"}
	case next == v.record.Holder && int16(uint16(v.record.Generation)-v.tenure) >= 0:
		// The record is newer than this replica's tenure, so it does not name a previous holder.
		return decision{actionHandOver, next, "the address was assigned to " + next}
	case v.outreached:
		better := v.rank(v.betterStandbys(), load)[0]
		return decision{actionHandOver, better, better + " reaches more workers"}
	}
	if !recorded && v.confirmed {
		return decision{action: actionRecord}
	}
	return decision{}
}

// betterStandbys returns the peers that can take the address and reach more workers. A peer that
// lacks this replica's quorum is excluded, because it would hand the address back.
func (v view) betterStandbys() []candidate {
	return slices.DeleteFunc(slices.Clone(v.peers), func(c candidate) bool {
		lacksQuorum := v.self.claim.Quorum && !c.claim.Quorum
		isStandby := c.eligible && !c.holds
		return !c.reachesMore || !isStandby || lacksQuorum
	})
}

// isHolderCutOff reports whether this replica has a quorum, while the rival that claims the address
// has none and no peer holds the address.
func (v view) isHolderCutOff() bool {
	rivalLacksQuorum := v.rival != nil && !v.rival.Quorum
	return v.self.claim.Quorum && rivalLacksQuorum && !v.anyPeer(func(c candidate) bool { return c.holds })
}

func (v view) all() []candidate { return append(slices.Clip(v.peers), v.self) }

// rank returns the names of the candidates that can take the address, best first.
func (v view) rank(candidates []candidate, load map[string]int) []string {
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(c candidate) bool { return !c.eligible || c.holds })
	slices.SortFunc(candidates, func(a, b candidate) int {
		return cmp.Or(
			trueFirst(!a.cutOff, !b.cutOff),
			trueFirst(a.claim.Quorum, b.claim.Quorum),
			trueFirst(a.name == v.record.Holder, b.name == v.record.Holder),
			cmp.Compare(load[a.name], load[b.name]),
			cmp.Compare(a.name, b.name))
	})
	names := make([]string, len(candidates))
	for i, c := range candidates {
		names[i] = c.name
	}
	return names
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
