// Package memnet is an in-memory network for code that runs in a testing/synctest bubble, where a
// real socket would stop the virtual clock.
//
//	Process.Listen, Dial      TCP-like streams: buffered, delayed, ordered, reset on Kill
//	Process.ListenPacket      UDP-like packets, which are lost while a link is cut
//	Network.Cut, Heal, Delay  change a Link, which is one direction between two hosts
package memnet

import (
	"sync"
	"time"
)

// Link is one direction between two hosts.
type Link struct {
	From, To string // IP addresses
	// Port is the listening port of a stream or the destination port of a packet. Zero matches all
	// ports.
	Port int
}

// Between returns both directions between two hosts on the given port, or on all ports if port is
// 0.
func Between(a, b string, port int) []Link {
	return []Link{{a, b, port}, {b, a, port}}
}

// Network is an in-memory network between simulated processes. Create them with Network.Process.
type Network struct {
	defaultDelay time.Duration // delay of every link that has no entry in the delays map

	mu          sync.Mutex // guards all state in this package; never held while blocking
	listeners   map[string]*listener
	packetConns map[string]*packetConn
	streams     map[*stream]struct{} // both ends of all open connections
	cuts        map[Link]time.Time   // when each link was cut
	delays      map[Link]time.Duration
	changed     chan struct{} // closed when a link changes
	lastPort    int           // the most recently assigned ephemeral port
}

// New returns a network whose links have the given default delay.
func New(delay time.Duration) *Network {
	return &Network{
		defaultDelay: delay,
		listeners:    make(map[string]*listener),
		packetConns:  make(map[string]*packetConn),
		streams:      make(map[*stream]struct{}),
		cuts:         make(map[Link]time.Time),
		delays:       make(map[Link]time.Duration),
		changed:      make(chan struct{}),
		lastPort:     32768,
	}
}

// Cut blocks links. Streams keep their data in flight and deliver it after Heal, as TCP
// retransmission would. Packets are lost.
func (n *Network) Cut(links ...Link) {
	n.changeLinks(func() {
		for _, l := range links {
			if _, cut := n.cuts[l]; !cut {
				n.cuts[l] = time.Now()
			}
		}
	})
}

// Heal reverses a Cut of the same links.
func (n *Network) Heal(links ...Link) {
	n.changeLinks(func() {
		for _, l := range links {
			delete(n.cuts, l)
		}
	})
}

// Delay sets the delay for data that is sent on the links from now on. Zero restores the default.
func (n *Network) Delay(d time.Duration, links ...Link) {
	n.changeLinks(func() {
		for _, l := range links {
			if n.delays[l] = d; d == 0 {
				delete(n.delays, l)
			}
		}
	})
}

// Reset resets both ends of every stream that uses one of the links, and returns the number of
// streams.
func (n *Network) Reset(links ...Link) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	count := 0
	for s := range n.streams {
		for _, l := range links {
			if !s.isReset() && (l == s.link || l == Link{s.link.From, s.link.To, 0}) {
				s.reset()
				s.peer.reset()
				count++
			}
		}
	}
	return count
}

// changeLinks calls f with the lock held, and wakes all goroutines that wait for a link.
func (n *Network) changeLinks(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	close(n.changed)
	n.changed = make(chan struct{})
	for s := range n.streams {
		s.wake.Broadcast()
	}
}

// cutSince returns when a link with a specific port was cut, or the zero time if it is open.
func (n *Network) cutSince(l Link) time.Time {
	one, all := n.cuts[l], n.cuts[Link{l.From, l.To, 0}]
	return earlier(one, all)
}

func (n *Network) linkDelay(l Link) time.Duration {
	if d, ok := n.delays[l]; ok {
		return d
	}
	if d, ok := n.delays[Link{l.From, l.To, 0}]; ok {
		return d
	}
	return n.defaultDelay
}

func (n *Network) nextPort() int {
	n.lastPort++
	return n.lastPort
}

// earlier returns the earlier of two times. Zero means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// waitUntil waits for a broadcast on the condition variable, or until time t if t is not zero. n.mu
// must be held.
func (n *Network) waitUntil(wake *sync.Cond, t time.Time) {
	if !t.IsZero() {
		timer := time.AfterFunc(time.Until(t), func() {
			n.mu.Lock() // take the lock, so that the broadcast cannot happen before wake.Wait
			defer n.mu.Unlock()
			wake.Broadcast()
		})
		defer timer.Stop()
	}
	wake.Wait()
}
