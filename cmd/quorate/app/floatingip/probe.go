package floatingip

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	probesPerRound = 3                      // one per tick
	probePause     = 400 * time.Millisecond // between rounds
)

// A probeGroup identifies the addresses that share their probes. The addresses of one holder fail
// together, so one of them is probed for all. An address without a known holder is a group of its own.
type probeGroup struct {
	link   int
	ipv4   bool
	holder uint32
	single netip.Addr
}

func (ip *address) probeGroup() probeGroup {
	if ip.holder.id == 0 {
		return probeGroup{single: ip.addr}
	}
	return probeGroup{link: ip.link.index, ipv4: ip.addr.Is4(), holder: ip.holder.id}
}

// A prober sends rounds of probes for one group.
type prober struct {
	due        time.Time   // the start of the current or the next round
	steps      int         // the ticks of the current round so far
	next       time.Time   // the earliest time for the next step
	result     probeResult // of the current round so far, or of the last one during a pause
	last       time.Time   // when the last probe was sent
	unanswered time.Time   // when the first probe since the last response was sent
}

// continueProbing advances the rounds of all addresses that are being probed. Older rounds go first,
// so that they finish even if the rate limit delays others.
func (a *Agent) continueProbing(now time.Time) {
	members := map[probeGroup][]*address{}
	var groups []probeGroup
	for _, ip := range a.addresses {
		if !ip.probing {
			continue
		}
		g := ip.probeGroup()
		if members[g] = append(members[g], ip); len(members[g]) == 1 {
			groups = append(groups, g)
		}
		if a.probers[g] == nil {
			a.probers[g] = &prober{due: now}
		}
		a.portOf(ip).watchUntil = now.Add(watchLinger)
	}
	maps.DeleteFunc(a.probers, func(g probeGroup, _ *prober) bool { return members[g] == nil })
	a.watchTraffic(now)
	slices.SortStableFunc(groups, func(x, y probeGroup) int { return a.probers[x].due.Compare(a.probers[y].due) })
	for _, g := range groups {
		a.advance(a.probers[g], members[g], now)
	}
}

// advance sends the next probe of a group when it is due, or completes the round.
func (a *Agent) advance(p *prober, members []*address, now time.Time) {
	heard := a.portOf(members[0]).heard
	if p.steps == 0 {
		if reconnected := p.result == probeIsolated && heard.After(p.last); now.Before(p.due) && !reconnected {
			return
		}
		p.result = probePending
	}
	for _, ip := range members {
		if p.steps > 0 {
			p.result = max(p.result, ip.response)
		}
		if ip.response >= probeAnswered {
			p.unanswered = time.Time{}
		}
		ip.response = probePending
	}
	switch {
	case now.Before(p.next):
		return
	case p.steps == probesPerRound:
		for _, ip := range members {
			ip.probe = p.result
		}
		p.steps, p.due = 0, now.Add(probePause)
		a.wakeUp()
		return
	case p.result >= probeAnswered: // the round continues, because a claim arrives later than the kernel's response
	case a.send(members[0], packet{probe: true}, maxRateProbe):
		if p.last = now; p.unanswered.IsZero() {
			p.unanswered = now
		}
		// The link must have worked before this probe was sent. A packet that arrives afterward may mean
		// that the link has just recovered.
		if p.result = probeIsolated; heard.After(p.unanswered) && now.Sub(heard) < quietAfter {
			p.result = probeUnanswered
		}
	default:
		return
	}
	p.steps++
	p.next = time.Now().Add(tick) // not now, which is old if the process was paused
}
