package floatingip

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

const (
	// A new holder announces often until the address has expired on a crashed predecessor, whose
	// host responds to ARP and NDP requests until then.
	burstDuration    = lifetime + time.Second
	burstInterval    = 200 * time.Millisecond
	announceInterval = 2 * time.Second
	startWait        = 2 * time.Second // how long the first assignment waits for other replicas
	recordInterval   = 500 * time.Millisecond
	// confirmDelay is how long a new holder waits for a rival's response before it records itself.
	confirmDelay   = 300 * time.Millisecond
	retryAddAfter  = 5 * time.Second
	conflictMemory = 10 * time.Second // how long a holder reports that another host used the address
)

// An address is an Agent's state for one floating IP address.
type address struct {
	addr      netip.Addr
	record    fsm.FloatingIP
	link      link
	scanned   bool
	problem   error // why this host cannot hold the address
	addFailed time.Time

	claim    Claim
	tenure   uint16 // the generation with which the log records, or will record, this holder
	eligible bool
	holds    bool
	handedTo string
	handover *handover // nil unless a planned move is in progress
	takes    int

	taken, renewed, announced, proposed, released time.Time
	announceNow                                   bool

	holder      knownHolder
	lastHolder  uint32 // the Claim.ID of the replica that was last seen to have the address
	unrecorded  uint32 // that ID, if it is another replica that the log has not recorded yet
	noticedAt   int    // the generation of the record when unrecorded was set
	linkWasDown bool   // another replica may have taken the address unnoticed
	reach       reach
	inviting    bool

	rival                   *Claim
	other                   net.HardwareAddr // the last other host that used the address
	otherID                 uint32           // the ID in its last claim, if any
	otherSeen, otherClaimed time.Time
	conflict                bool

	probing  bool
	probe    probeResult // of the last complete round, or a later response
	response probeResult // the best one that the prober has not seen yet

	starting                                        stopwatch
	started                                         bool
	notReady, minority, deferred, contested, backed stopwatch
	outreached                                      stopwatch
}

// A stopwatch measures for how long a condition has been true without interruption.
type stopwatch struct{ since, last time.Time }

func (s *stopwatch) update(condition bool, now time.Time) time.Duration {
	if !condition {
		*s = stopwatch{}
	} else if s.last = now; s.since.IsZero() {
		s.since = now
	}
	return s.elapsed()
}

func (s *stopwatch) elapsed() time.Duration { return s.last.Sub(s.since) }

// observe takes note of a packet which shows that another host has the address.
func (ip *address) observe(p packet, now time.Time) {
	if !bytes.Equal(p.sender, ip.other) {
		ip.otherID = 0
	}
	ip.other, ip.otherSeen = p.sender, now
	result := probeAnswered
	if p.claim != nil {
		result = probeClaimed
		ip.rival = p.claim
		ip.otherID = p.claim.ID
		ip.otherClaimed = now
	}
	ip.probe, ip.response = max(ip.probe, result), max(ip.response, result)
	if ip.holder.id != 0 {
		ip.holder.heard = now
		ip.reach.suspectUntil = time.Time{}
		ip.reach.outvoted = false
		ip.reach.disputed = stopwatch{}
	}
}

// maxRecordDelay is how long after a takeover the log can still commit the previous holder's record
// of itself, for example because an election intervened.
const maxRecordDelay = 10 * time.Second

// viewOf updates the timers of ip, and returns the input for a decision.
func (a *Agent) viewOf(ip *address, cluster *Cluster, peers []peer, now time.Time) view {
	ip.eligible = cluster.Ready && !a.stopping.Load() && ip.scanned && ip.problem == nil
	ip.claim.ID, ip.claim.Quorum = a.id, a.hasQuorum(cluster, peers, now)
	if ip.holds && ip.record.Holder == a.cfg.Name {
		ip.tenure = uint16(ip.record.Generation)
		ip.claim.Epoch = ip.tenure
		if ip.record.Generation > ip.noticedAt { // the predecessor's own record would now be rejected
			ip.unrecorded = 0
		}
	}
	if ip.unrecorded != 0 && ip.unrecorded == claimID(ip.record.Holder) {
		ip.unrecorded = 0
		if ip.holds && now.Sub(ip.taken) < maxRecordDelay { // the predecessor's own record, and not an assignment to it
			ip.tenure = uint16(ip.record.Generation) + 1
		}
	}
	v := view{
		self:   candidate{name: a.cfg.Name, claim: ip.claim, eligible: ip.eligible, holds: ip.holds},
		record: ip.record, tenure: ip.tenure, rival: ip.rival, probe: ip.probe,
		broken: ip.problem != nil, stopping: a.stopping.Load(),
		deferredFor: ip.deferred.elapsed(),
	}
	var eligiblePeers, heardSinceTaken int
	var peerHolds, peerHasQuorum bool
	for _, p := range peers {
		s := p.status.Address(ip.record.Address)
		if !p.inContact(now) {
			if s.Holds && p.exited && now.Sub(p.heard) < burstDuration {
				v.holderGone = true
			}
			continue
		}
		v.peers = append(v.peers, candidate{name: p.status.Name, claim: s.Claim, eligible: s.Eligible, holds: s.Holds,
			silent: now.Sub(p.heard) > silentAfter, handedTo: s.HandedTo, hearsHolder: s.HearsHolder, missesHolder: s.MissesHolder,
			reachesMore: slices.Contains(cluster.ReachingMore, p.status.Name)})
		if p.heard.After(ip.taken) {
			heardSinceTaken++
		}
		peerHolds = peerHolds || s.Holds
		if s.Eligible {
			eligiblePeers++
			peerHasQuorum = peerHasQuorum || s.Claim.Quorum
		}
	}
	v.notReadyFor = ip.notReady.update(!cluster.Ready, now)
	v.minorityFor = ip.minority.update(!ip.claim.Quorum && peerHasQuorum, now)
	// A link that has just come up may not carry packets yet, so unanswered probes prove nothing. The
	// replica waits for its peers again, as it does at startup.
	waited := ip.starting.update(ip.eligible, now) >= startWait
	knowsPeers := peerHolds || eligiblePeers >= len(cluster.PeerIDs)
	ip.started = ip.problem == nil && (ip.started || knowsPeers || waited)
	v.starting = !ip.started
	if peerHolds || now.Sub(ip.released) > contactTimeout {
		ip.handedTo = ""
	}
	// A replica that was cut off when it took the address still knows a leader for a while, and its
	// proposal would be committed after its return. It therefore waits until a majority has responded
	// or the leader has outlasted any such doubt, and then gives the real holder time to object.
	majorityResponded := 2*heardSinceTaken >= len(cluster.PeerIDs)
	outlastedDoubt := now.Sub(ip.taken) > burstDuration
	backed := ip.holds && cluster.HasLeader && (majorityResponded || outlastedDoubt)
	if backed && ip.backed.since.IsZero() && ip.record.Holder != a.cfg.Name {
		ip.announceNow = true
	}
	v.confirmed = ip.backed.update(backed, now) >= confirmDelay
	a.checkReach(ip, &v, peers, now)
	outreachedFor := ip.outreached.update(ip.holds && len(v.betterStandbys()) > 0, now)
	v.outreached = outreachedFor >= max(minReachGrace, 2*cluster.HealthInterval)
	a.checkConflict(ip, peers, peerHolds, now)
	return v
}

// hasQuorum reports whether this replica has a leader, or may just be waiting for an election. One
// that is in contact with no peer is cut off instead.
func (a *Agent) hasQuorum(cluster *Cluster, peers []peer, now time.Time) bool {
	hasContact := slices.ContainsFunc(peers, func(p peer) bool { return p.inContact(now) })
	return cluster.HasLeader || (hasContact && now.Sub(a.lastLeader) < quorumGrace)
}

// checkConflict determines whether a host outside the cluster uses the address. Two replicas that
// hold it are not reported here: their status shows that, and only for as long as it lasts.
func (a *Agent) checkConflict(ip *address, peers []peer, peerHolds bool, now time.Time) {
	byPeer := ip.otherSeen.Sub(ip.otherClaimed) < burstDuration &&
		slices.ContainsFunc(peers, func(p peer) bool { return claimID(p.status.Name) == ip.otherID })

	// A replica without a quorum cannot distinguish the majority's holder from the holder of another cluster.
	claimedDespiteQuorum := ip.probe == probeClaimed && ip.claim.Quorum
	foreign := !byPeer && (ip.probe == probeAnswered || claimedDespiteQuorum)
	// Packets from a previous holder are normal shortly after a move.
	contestedFor := ip.contested.update(!ip.holds && !peerHolds && foreign, now)
	seenWhileHeld := ip.holds && !byPeer && ip.otherSeen.Sub(ip.taken) > burstDuration
	seenRecently := now.Sub(ip.otherSeen) < conflictMemory
	conflict := contestedFor > burstDuration || (seenWhileHeld && seenRecently)
	if conflict && !ip.conflict {
		a.cfg.Log.Warn("floating IP used by another host", "address", ip.addr, "mac", ip.other.String())
	}
	ip.conflict = conflict
}

// act carries out a decision.
func (a *Agent) act(ctx context.Context, ip *address, d decision, now time.Time) {
	ip.deferred.update(d.action == actionDefer, now)
	if d.action != actionHandOver {
		a.endHandover(ip)
	}
	if ip.probing = d.action == actionProbe || d.action == actionDefer; ip.probing {
		return
	}
	switch d.action {
	case actionTake:
		a.take(ip, d.reason, now)
	case actionRecord:
		if now.Sub(ip.proposed) >= recordInterval {
			select {
			case a.commands <- ip.record.AssignCommand(a.cfg.Name):
				ip.proposed = now
			default:
			}
		}
	case actionHandOver:
		if ip.handover == nil {
			a.cfg.Log.Info("floating IP draining", "address", ip.addr, "to", d.successor, "reason", d.reason)
			ip.handover = a.startHandover(ctx, ip.addr)
		} else if ip.handover.drained.Load() {
			a.release(ip, d, now)
		}
	case actionRelease:
		a.release(ip, d, now)
	case actionWithdraw:
		a.release(ip, d, now)
		ip.reach.suspectUntil = now.Add(quietAfter + 2*cutOffAfter) // until its own probes can tell
	}
	ip.probe = probePending
	ip.response = probePending
	ip.rival = nil
	ip.inviting = false
}

func (a *Agent) take(ip *address, reason string, now time.Time) {
	if !a.scan(now) || ip.problem != nil || !a.add(ip, now) {
		return
	}
	ip.holds = true
	ip.taken = now
	ip.announceNow = true
	ip.handedTo = ""
	ip.proposed = time.Time{}
	ip.takes++
	ip.lastHolder = a.id
	ip.holder = knownHolder{}
	ip.linkWasDown = false
	ip.reach = reach{}
	ip.announced = time.Time{}
	generation := uint16(ip.record.Generation)
	ip.tenure = generation
	ip.claim.Epoch = generation
	if ip.record.Holder != a.cfg.Name {
		ip.tenure, ip.claim.Epoch = generation+1, generation-1
	}
	a.cfg.Log.Info("floating IP acquired", "address", ip.addr, "interface", ip.link.name, "reason", reason)
}

func (a *Agent) add(ip *address, now time.Time) bool {
	err := a.net.add(ip.link, ip.addr)
	if err != nil {
		ip.addFailed = now
		a.setProblem(ip, err)
		return false
	}
	ip.renewed = now
	return true
}

// renew extends the lifetime of a held address, and restores the address if it was deleted.
func (a *Agent) renew(ip *address, now time.Time) {
	switch {
	case !ip.holds || ip.problem != nil:
	case now.Sub(ip.renewed) >= lifetime: // another replica has probably taken over
		a.release(ip, decision{reason: "the address expired while this replica was paused"}, now)
	case a.add(ip, now) && !slices.Contains(ip.link.floating, ip.addr):
		a.cfg.Log.Warn("floating IP restored", "address", ip.addr, "interface", ip.link.name, "advice", "something else deleted the address; check the network manager")
		ip.announceNow = true
	}
}

func (a *Agent) release(ip *address, d decision, now time.Time) {
	if !ip.holds {
		return
	}
	a.endHandover(ip)
	a.cfg.EndDrain(ip.addr, true)
	// The scan ensures that an address that an administrator has since configured is not deleted.
	if a.scan(now); slices.Contains(ip.link.floating, ip.addr) {
		if err := a.net.remove(ip.link, ip.addr); err != nil {
			a.cfg.Log.Warn("floating IP not removed", "address", ip.addr, "error", err, "expires_in", lifetime)
		}
	}
	ip.holds = false
	ip.handedTo = d.successor
	ip.released = now
	if errors.Is(ip.problem, errConfiguredOnHost) {
		ip.handedTo = "" // this host still has the address
	}
	a.cfg.Log.Info("floating IP released", "address", ip.addr, "to", d.successor, "reason", d.reason)
}
