package floatingip

import (
	"bytes"
	"maps"
	"net"
	"slices"
	"time"
)

// Switches with ARP inspection disable a port that exceeds a rate, commonly 15 packets per second.
// An agent therefore sends a packet only if it has sent fewer than the limit for that kind of packet
// in the last second, on the same link and for the same address family. The lower limits reserve
// room for the more urgent packets.
const (
	maxRateUrgent  = 12 // announcements that correct neighbor caches or respond to a probe
	maxRateProbe   = 9
	maxRateRoutine = 6 // repeated announcements, and invitations
)

// watchLinger is how long a port's traffic is watched after it was last of interest, so that a
// status that is often late does not open and close sockets all the time.
const watchLinger = 2 * time.Second

// A port is an Agent's state for one link.
type port struct {
	// heard is when a packet last showed that the link is connected to other hosts. A carrier does
	// not show that. Packets about floating addresses count, and so does unicast IP traffic while it is
	// watched. Other broadcasts do not count, because even a blocked switch port can deliver some.
	heard      time.Time
	watchUntil time.Time
	ipv4, ipv6 channel
}

// A channel is ARP or NDP on one port.
type channel struct {
	sent   []time.Time // the packets of the last second
	probed time.Time   // when a probe or an invitation last arrived
}

func (a *Agent) portOf(ip *address) *port {
	if a.ports[ip.link.index] == nil {
		a.ports[ip.link.index] = &port{}
	}
	return a.ports[ip.link.index]
}

func (a *Agent) channelOf(ip *address) *channel {
	if ip.addr.Is4() {
		return &a.portOf(ip).ipv4
	}
	return &a.portOf(ip).ipv6
}

// send sends a packet about ip unless that would exceed maxRate, and reports whether it did.
func (a *Agent) send(ip *address, p packet, maxRate int) bool {
	c, now := a.channelOf(ip), time.Now()
	c.sent = slices.DeleteFunc(c.sent, func(t time.Time) bool { return now.Sub(t) > time.Second })
	p.ip = ip.addr
	if len(c.sent) >= maxRate || a.net.send(ip.link, p) != nil {
		return false
	}
	c.sent = append(c.sent, now)
	return true
}

// receive processes the packets that have arrived.
func (a *Agent) receive(packets []packet, now time.Time) {
	for _, p := range packets {
		i := slices.IndexFunc(a.addresses, func(ip *address) bool { return ip.addr == p.ip })
		if i < 0 || a.isReflected(p) {
			continue
		}
		ip := a.addresses[i]
		a.portOf(ip).heard = now
		// A holder responds to probes with its claim, and restores the caches that another host's packet
		// may have changed.
		ip.announceNow = ip.holds
		if p.probe || p.isInvitation() {
			a.channelOf(ip).probed = now
			continue
		}
		ip.identifyHolder(p, now)
		for _, other := range a.addresses {
			if other.probeGroup() == ip.probeGroup() {
				other.observe(p, now)
			}
		}
	}
}

// isReflected reports whether this host sent p. A switch in hairpin mode returns broadcasts to their
// sender, and they are no conflict (RFC 5227, section 2.4). Hosts can share a MAC address, as with
// ipvlan, so another replica's claim always counts.
func (a *Agent) isReflected(p packet) bool {
	hasOwnMAC := slices.ContainsFunc(a.macs, func(mac net.HardwareAddr) bool { return bytes.Equal(mac, p.sender) })
	if !hasOwnMAC {
		return false
	}
	return p.claim == nil || p.claim.ID == a.id || p.isInvitation()
}

// watchTraffic notes which of the watched ports have received traffic, and forgets unused ports.
func (a *Agent) watchTraffic(now time.Time) {
	maps.DeleteFunc(a.ports, func(index int, _ *port) bool {
		return !slices.ContainsFunc(a.addresses, func(ip *address) bool { return ip.link.index == index })
	})
	var watched []int
	for index, p := range a.ports {
		if now.Before(p.watchUntil) {
			watched = append(watched, index)
		}
	}
	for _, index := range a.net.watchTraffic(watched) {
		a.ports[index].heard = now
	}
}

// transmit sends the packets that are due, the most urgent first. Within each kind, the address that
// has waited longest goes first.
func (a *Agent) transmit(now time.Time) {
	queue := slices.SortedStableFunc(slices.Values(a.addresses), func(x, y *address) int { return x.announced.Compare(y.announced) })
	announce := func(ip *address, claim Claim, interval time.Duration, maxRate int) {
		if now.Sub(ip.announced) >= interval && a.send(ip, packet{claim: &claim}, maxRate) {
			ip.announced, ip.announceNow = now, false
		}
	}
	for _, ip := range queue {
		if ip.holds && ip.announceNow {
			announce(ip, ip.claim, tick/2, maxRateUrgent) // two holders must not provoke each other faster than that
		}
	}
	a.continueProbing(now)
	for _, ip := range queue {
		switch {
		case ip.inviting:
			announce(ip, invitation(ip.record), inviteInterval, maxRateRoutine)
		case !ip.holds:
		case now.Sub(ip.taken) < burstDuration || now.Sub(ip.otherSeen) < burstDuration:
			announce(ip, ip.claim, burstInterval, maxRateRoutine)
		default:
			announce(ip, ip.claim, announceInterval, maxRateRoutine)
		}
	}
}
