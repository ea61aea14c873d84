package floatingip

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// The cluster port can be on another network than the address, so a holder's status does not show
// that clients can reach it. This file checks the holder on the address's own network, and
// determines whose link has failed if the holder does not respond there.

const (
	// quietAfter is how long a standby waits for the holder's next announcement before it probes.
	quietAfter = announceInterval + 500*time.Millisecond
	// cutOffAfter is how long the evidence must last before a replica considers its own link cut off.
	cutOffAfter    = time.Second
	inviteInterval = time.Second
)

// invitationID is the Claim.ID of an invitation. No replica has it.
const invitationID = 0xffffff

// invitation returns the claim with which a replica announces an address that it does not have.
//
// A replica that hears nothing cannot tell whether the others have failed or its own link has. If it
// took the address, it would reset the connections of a healthy holder as soon as the link recovered.
// An invitation draws the clients' packets without responding to them, and they then show that the
// link works. The claim loses against every holder, including one that does not know invitations.
func invitation(record fsm.FloatingIP) Claim {
	return Claim{Epoch: uint16(record.Generation) - 0x4000, ID: invitationID}
}

func (p packet) isInvitation() bool { return p.claim != nil && p.claim.ID == invitationID }

// A knownHolder is the other replica that last had an address.
type knownHolder struct {
	id    uint32    // its Claim.ID; 0 if there is none
	since time.Time // when it became known
	alive time.Time // when its agent last claimed the address, in a status or a packet
	heard time.Time // when its host was last heard on the address's network
}

func (ip *address) noteHolder(id uint32, now time.Time) {
	if ip.holder.id != id {
		ip.holder = knownHolder{id: id, since: now}
	}
	if ip.lastHolder != id {
		ip.lastHolder = id
		ip.unrecorded = id
		ip.noticedAt = ip.record.Generation
	}
	ip.holder.alive, ip.linkWasDown = now, false
}

// identifyHolder updates the known holder from a packet whose sender has the address.
func (ip *address) identifyHolder(p packet, now time.Time) {
	switch {
	case ip.holds:
	case p.claim != nil:
		ip.noteHolder(p.claim.ID, now)
	case now.Sub(ip.holder.alive) > burstDuration: // an address that the agent added would have expired
		ip.holder = knownHolder{}
	}
}

// reach is what a replica has concluded about the address's network.
type reach struct {
	hearsHolder  bool
	missesHolder bool // the link works, but a holder that is in contact does not respond on it
	cutOff       bool // this replica's link is probably the one that has failed
	problem      error

	missing, isolated, disputed, unheard stopwatch
	// outvoted means that the link carries traffic, but only other standbys heard the holder. It
	// remains set until this replica hears a holder.
	outvoted     bool
	suspectUntil time.Time // set when this replica gives up the address because it is cut off
}

// checkReach updates ip.reach, and completes v with the results.
func (a *Agent) checkReach(ip *address, v *view, peers []peer, now time.Time) {
	exited := false
	for _, p := range peers {
		s := p.status.Address(ip.record.Address)
		isHolder := ip.holder.id != 0 && s.Claim.ID == ip.holder.id
		switch {
		case ip.holds:
		case p.exited || now.Sub(p.heard) > silentAfter:
			exited = exited || (isHolder && p.exited)
		case s.Holds:
			ip.noteHolder(s.Claim.ID, now)
		case isHolder:
			ip.holder = knownHolder{}
		}
	}
	isLinkDown := ip.link.name != "" && !ip.link.up
	if isLinkDown && len(peers) > 0 {
		ip.linkWasDown = true
	}
	v.holderMayLive = (ip.holder.id != 0 && !exited) || ip.linkWasDown
	v.holderQuiet = ip.holder.id != 0 && now.Sub(ip.holder.since) > quietAfter && now.Sub(ip.holder.heard) > quietAfter

	r := &ip.reach
	isolated := ip.probe == probeIsolated
	unanswered := ip.probe == probeUnanswered
	r.hearsHolder = !isolated && !unanswered && now.Sub(ip.holder.heard) <= quietAfter
	r.missesHolder = v.holderQuiet && unanswered && v.anyPeer(func(c candidate) bool { return c.holds })
	r.outvoted = r.outvoted || r.disputed.update(unanswered && v.onlyOthersHearHolder(), now) >= cutOffAfter
	r.cutOff = r.isolated.update(v.holderQuiet && isolated, now) >= cutOffAfter || r.outvoted || now.Before(r.suspectUntil)
	v.self.cutOff = r.cutOff
	ip.inviting = isolated && v.holderMayLive && !v.onlyOthersHearHolder()

	// A holder that still receives traffic may be on the clients' side of a split network, so it stays,
	// unless the probes that it responds to show that only its sending fails.
	isEstablished := ip.holds && now.Sub(ip.taken) > quietAfter
	missed := isEstablished &&
		v.anyPeer(func(c candidate) bool { return c.missesHolder }) &&
		!v.anyPeer(func(c candidate) bool { return c.hearsHolder })
	port := a.portOf(ip)
	if missed {
		port.watchUntil = now.Add(watchLinger)
	}
	receives := port.heard.After(r.unheard.since) && !r.unheard.since.IsZero() && now.Sub(a.channelOf(ip).probed) > cutOffAfter
	v.unheardFor = r.unheard.update(missed && !receives, now)

	var problem error
	if missingFor := r.missing.update(r.missesHolder, now); r.cutOff || missingFor >= 2*cutOffAfter {
		problem = fmt.Errorf("the holder is unreachable on %s: check the switch ports and the VLAN", ip.link.name)
	}
	a.logProblem(ip, r.problem, problem)
	r.problem = problem
}

func (v view) anyPeer(matches func(candidate) bool) bool {
	return slices.ContainsFunc(v.peers, matches)
}

// onlyOthersHearHolder reports whether the holder is quiet for this replica, but not for another one.
func (v view) onlyOthersHearHolder() bool {
	return v.holderQuiet && v.anyPeer(func(c candidate) bool { return c.hearsHolder })
}
