package floatingip

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

const (
	probesPerRound = 3                      // one per tick
	probePause     = 400 * time.Millisecond // between rounds
	// A new holder announces often until the address has expired on a crashed predecessor, whose
	// host responds to ARP and NDP requests until then.
	burstDuration    = lifetime + time.Second
	burstInterval    = 200 * time.Millisecond
	announceInterval = 2 * time.Second
	startWait        = 2 * time.Second // how long the first assignment waits for other replicas
	recordInterval   = 500 * time.Millisecond
	retryAddAfter    = 5 * time.Second
	conflictMemory   = 10 * time.Second // how long a holder reports that another host used the address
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
	eligible bool
	holds    bool
	handedTo string
	handover *handover // nil unless a planned move is in progress
	takes    int

	taken, renewed, announced, proposed, released time.Time
	announceNow                                   bool

	rival     *Claim
	other     net.HardwareAddr // the last other host that used the address
	otherSeen time.Time
	conflict  bool

	probe     probeResult // of the last complete round
	evidence  probeResult // of the current round
	probes    int         // sent in the current round
	nextProbe time.Time

	starting                                stopwatch
	started                                 bool
	notReady, minority, deferred, contested stopwatch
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

// observe takes note of a packet from another host.
func (ip *address) observe(p packet, now time.Time) {
	// A holder responds to probes with its claim, and restores the caches that another host's packet
	// may have changed.
	ip.announceNow = ip.holds
	if p.probe {
		return
	}
	ip.other, ip.otherSeen = p.sender, now
	ip.evidence = max(ip.evidence, probeAnswered)
	ip.probe = max(ip.probe, probeAnswered)
	if p.claim != nil {
		ip.rival, ip.evidence, ip.probe = p.claim, probeClaimed, probeClaimed
	}
}

// viewOf updates the timers of ip, and returns the input for a decision.
func (a *Agent) viewOf(ip *address, cluster *Cluster, peers []peer, now time.Time) view {
	ip.eligible = cluster.Ready && !a.stopping.Load() && ip.scanned && ip.problem == nil
	ip.claim.ID, ip.claim.Quorum = a.id, now.Sub(a.lastLeader) < quorumGrace
	if ip.holds && ip.record.Holder == a.cfg.Name {
		ip.claim.Epoch = uint16(ip.record.Generation)
	}
	v := view{
		self:   candidate{name: a.cfg.Name, claim: ip.claim, eligible: ip.eligible, holds: ip.holds},
		record: ip.record, rival: ip.rival, probe: ip.probe,
		broken: ip.problem != nil, stopping: a.stopping.Load(),
		deferredFor: ip.deferred.elapsed(),
	}
	var eligiblePeers int
	var peerHolds, peerHasQuorum bool
	for _, p := range peers {
		s := p.status.Address(ip.record.Address)
		if !p.inContact(now) {
			v.holderGone = v.holderGone || s.Holds && p.exited && now.Sub(p.heard) < burstDuration
			continue
		}
		v.peers = append(v.peers, candidate{p.status.Name, s.Claim, s.Eligible, s.Holds, now.Sub(p.heard) > silentAfter, s.HandedTo})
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
	ip.started = ip.problem == nil && (ip.started || peerHolds || eligiblePeers >= len(cluster.PeerIDs) || waited)
	v.starting = !ip.started
	if peerHolds || now.Sub(ip.released) > contactTimeout {
		ip.handedTo = ""
	}
	// Packets from a previous holder are normal shortly after a move.
	// A replica without a quorum cannot distinguish the majority's holder from the holder of another cluster.
	foreign := ip.probe == probeAnswered || ip.probe == probeClaimed && ip.claim.Quorum
	conflict := ip.contested.update(!ip.holds && !peerHolds && foreign, now) > burstDuration ||
		ip.holds && ip.otherSeen.Sub(ip.taken) > burstDuration && now.Sub(ip.otherSeen) < conflictMemory
	if conflict && !ip.conflict {
		a.cfg.Log.Warn("floating IP used by another host", "address", ip.addr, "mac", ip.other.String())
	}
	ip.conflict = conflict
	return v
}

// act carries out a decision.
func (a *Agent) act(ctx context.Context, ip *address, d decision, now time.Time) {
	ip.deferred.update(d.action == actionDefer, now)
	if d.action != actionHandOver {
		a.endHandover(ip)
	}
	switch d.action {
	case actionProbe, actionDefer:
		a.continueProbing(ip, now)
		return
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
	}
	ip.probe, ip.probes, ip.nextProbe, ip.rival = probePending, 0, time.Time{}, nil
	a.announce(ip, now)
}

// continueProbing sends the next probe when it is due, or completes the round.
func (a *Agent) continueProbing(ip *address, now time.Time) {
	switch {
	case now.Before(ip.nextProbe):
	case ip.probes == probesPerRound:
		ip.probe, ip.probes, ip.nextProbe = ip.evidence, 0, now.Add(probePause)
		a.wakeUp()
	default:
		if ip.probes == 0 {
			ip.evidence = probeUnanswered
		}
		if a.net.send(ip.link, packet{ip: ip.addr, probe: true}) == nil {
			ip.probes++
		}
		ip.nextProbe = time.Now().Add(tick) // not now, which is old if the process was paused
	}
}

func (a *Agent) take(ip *address, reason string, now time.Time) {
	if !a.scan(now) || ip.problem != nil || !a.add(ip, now) {
		return
	}
	ip.holds, ip.taken, ip.announceNow, ip.handedTo, ip.proposed = true, now, true, "", time.Time{}
	ip.takes++
	if ip.claim.Epoch = uint16(ip.record.Generation); ip.record.Holder != a.cfg.Name {
		ip.claim.Epoch++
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
	ip.holds, ip.handedTo, ip.released = false, d.successor, now
	if ip.problem != nil {
		ip.handedTo = "" // the successor must probe, because this host may now have the address permanently
	}
	a.cfg.Log.Info("floating IP released", "address", ip.addr, "to", d.successor, "reason", d.reason)
}

func (a *Agent) announce(ip *address, now time.Time) {
	interval := announceInterval
	switch {
	case ip.announceNow:
		interval = tick / 2 // two holders must not provoke each other faster than that
	case now.Sub(ip.taken) < burstDuration || now.Sub(ip.otherSeen) < burstDuration:
		interval = burstInterval
	}
	if ip.holds && now.Sub(ip.announced) >= interval && a.net.send(ip.link, packet{ip: ip.addr, claim: &ip.claim}) == nil {
		ip.announced, ip.announceNow = now, false
	}
}
