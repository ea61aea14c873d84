package floatingip

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/textfmt"
)

const (
	exchangeInterval = 100 * time.Millisecond
	silentAfter      = 150 * time.Millisecond // without a new status from the holder, the others start to probe
	contactTimeout   = time.Second            // without a new status, a replica is considered down
)

// Status is the state that an Agent sends to its peers.
type Status struct {
	Name      string          `json:"name"`
	Run       int64           `json:"run"`      // identifies the process
	Sequence  uint64          `json:"sequence"` // counts the decisions, so a hung agent does not appear alive
	Stopping  bool            `json:"stopping,omitempty"`
	Addresses []AddressStatus `json:"addresses"`
}

// AddressStatus is one replica's status for one address.
type AddressStatus struct {
	Address   string `json:"address"`
	Interface string `json:"interface,omitempty"`
	Claim     Claim  `json:"claim"`
	Eligible  bool   `json:"eligible,omitempty"` // the replica is ready, and the address is usable
	Holds     bool   `json:"holds,omitempty"`
	Draining  bool   `json:"draining,omitempty"`  // a planned move is in progress
	HandedTo  string `json:"handed_to,omitempty"` // the successor, from the release until it holds the address
	Problem   string `json:"problem,omitempty"`   // why the address is unusable on this host
	Conflict  string `json:"conflict,omitempty"`  // the MAC address of another host that uses the address
	Takes     int    `json:"takes,omitempty"`     // how often this process has acquired the address

	IsConfiguredOnHost bool `json:"configured_on_host,omitempty"` // the problem is that the host's own configuration has the address

	// A standby reports what it finds on the address's network.
	HearsHolder  bool `json:"hears_holder,omitempty"`
	MissesHolder bool `json:"misses_holder,omitempty"` // the standby's link works, but the holder does not respond on it
}

// Address returns the status for the given address, or the zero value if s has none.
func (s Status) Address(address string) AddressStatus {
	for _, a := range s.Addresses {
		if a.Address == address {
			return a
		}
	}
	return AddressStatus{}
}

// Status returns this replica's status.
func (a *Agent) Status() Status { return *a.status.Load() }

// Statuses returns the status of this replica and of those in contact with it, sorted by name.
func (a *Agent) Statuses() []Status {
	list := []Status{a.Status()}
	for _, p := range a.peers.list() {
		if p.inContact(time.Now()) {
			list = append(list, p.status)
		}
	}
	slices.SortFunc(list, func(a, b Status) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// Receive stores the status that a peer has sent, and returns this replica's status.
func (a *Agent) Receive(peerID string, s Status) Status {
	a.peers.update(peerID, func(p *peer) {
		if s.Name == "" || (s.Run == p.status.Run && s.Sequence <= p.status.Sequence) {
			return
		}
		if !slices.Equal(s.Addresses, p.status.Addresses) {
			a.wakeUp()
		}
		p.status = s
		p.heard = time.Now()
		p.exited = false
	})
	return a.Status()
}

// publish updates this replica's status, and reports whether it has changed.
func (a *Agent) publish(stopping bool) (changed bool) {
	old := a.Status()
	s := Status{Name: old.Name, Run: old.Run, Sequence: old.Sequence + 1, Stopping: stopping}
	for _, ip := range a.addresses {
		status := AddressStatus{Address: ip.record.Address, Interface: ip.link.name, Claim: ip.claim, Eligible: ip.eligible && !ip.reach.cutOff,
			Holds: ip.holds, Draining: ip.handover != nil, HandedTo: ip.handedTo, Problem: textfmt.ErrorText(cmp.Or(ip.problem, ip.reach.problem)), Takes: ip.takes,
			HearsHolder: ip.reach.hearsHolder, MissesHolder: ip.reach.missesHolder, IsConfiguredOnHost: errors.Is(ip.problem, errConfiguredOnHost)}
		if ip.conflict {
			status.Conflict = cmp.Or(ip.other.String(), "unknown")
		}
		s.Addresses = append(s.Addresses, status)
	}
	a.status.Store(&s)
	return !slices.Equal(s.Addresses, old.Addresses)
}

// exchangeWithPeers starts the status exchanges that are due. A change is sent immediately.
func (a *Agent) exchangeWithPeers(ctx context.Context, ids []string, changed bool, now time.Time) {
	a.peers.retain(ids)
	for _, id := range ids {
		a.peers.update(id, func(p *peer) {
			if !changed && (p.calls > 0 || now.Sub(p.called) < exchangeInterval) {
				return
			}
			p.calls++
			p.called = now
			a.tasks.Go(func() { a.exchangeWith(ctx, id) })
		})
	}
}

func (a *Agent) exchangeWith(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	theirs, err := a.cfg.Exchange(ctx, id, a.Status())
	if err == nil {
		a.Receive(id, theirs)
	}
	a.peers.update(id, func(p *peer) {
		p.calls = max(0, p.calls-1)
		if oserr.Is(err, syscall.ECONNREFUSED) && !p.exited {
			p.exited = true
			a.wakeUp()
		}
	})
}

type peer struct {
	status Status
	heard  time.Time // when the status arrived
	exited bool      // the peer's host has since refused a connection to the cluster port
	called time.Time
	calls  int // exchanges in progress
}

func (p peer) inContact(now time.Time) bool { return !p.exited && now.Sub(p.heard) < contactTimeout }

// A peerTable holds the peers by replica ID.
type peerTable struct {
	mu    sync.Mutex
	peers map[string]peer
}

func (t *peerTable) update(id string, change func(*peer)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.peers == nil {
		t.peers = map[string]peer{}
	}
	p := t.peers[id]
	change(&p)
	t.peers[id] = p
}

// retain deletes the peers that are neither in ids nor in contact.
func (t *peerTable) retain(ids []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.peers, func(id string, p peer) bool { return !slices.Contains(ids, id) && !p.inContact(time.Now()) })
}

func (t *peerTable) list() []peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.peers))
}
