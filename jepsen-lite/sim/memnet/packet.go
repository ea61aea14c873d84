package memnet

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"
)

// maxQueuedPackets is the capacity of a receive queue. Further packets are dropped.
const maxQueuedPackets = 1024

// packetConn implements net.PacketConn.
type packetConn struct {
	p       *Process
	at      netip.AddrPort
	wake    *sync.Cond
	packets []packet
	closed  bool
	readBy  time.Time
}

type packet struct {
	data []byte
	from netip.AddrPort
	at   time.Time // arrival time
}

func (m *packetConn) WriteTo(b []byte, to net.Addr) (int, error) {
	addr, err := netip.ParseAddrPort(to.String())
	if err != nil {
		return 0, fmt.Errorf("send packet: %w", err)
	}
	n := m.p.n
	n.mu.Lock()
	defer n.mu.Unlock()
	if m.closed {
		return 0, net.ErrClosed
	}
	link := Link{m.at.Addr().String(), addr.Addr().String(), int(addr.Port())}
	other := n.packetConns[addr.String()]
	if other == nil || !n.cutSince(link).IsZero() || len(other.packets) >= maxQueuedPackets {
		return len(b), nil // the packet is dropped
	}
	other.packets = append(other.packets, packet{append([]byte(nil), b...), m.at, time.Now().Add(n.linkDelay(link))})
	other.wake.Broadcast()
	return len(b), nil
}

func (m *packetConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n := m.p.n
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		now := time.Now()
		switch {
		case m.closed:
			return 0, nil, net.ErrClosed
		case deadlinePassed(m.readBy, now):
			return 0, nil, os.ErrDeadlineExceeded
		}
		wake := m.readBy
		for i, p := range m.packets { // a packet can overtake one with a longer delay
			if !p.at.After(now) {
				m.packets = append(m.packets[:i], m.packets[i+1:]...)
				return copy(b, p.data), net.UDPAddrFromAddrPort(p.from), nil
			}
			wake = earlier(wake, p.at)
		}
		n.waitUntil(m.wake, wake)
	}
}

func (m *packetConn) Close() error {
	m.p.n.mu.Lock()
	defer m.p.n.mu.Unlock()
	if m.closed {
		return net.ErrClosed
	}
	m.close()
	return nil
}

func (m *packetConn) close() {
	m.closed = true
	m.packets = nil
	delete(m.p.n.packetConns, m.at.String())
	m.wake.Broadcast()
}

func (m *packetConn) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(m.at) }

func (m *packetConn) SetDeadline(t time.Time) error { return m.SetReadDeadline(t) }

func (m *packetConn) SetReadDeadline(t time.Time) error {
	m.p.n.mu.Lock()
	defer m.p.n.mu.Unlock()
	m.readBy = t
	m.wake.Broadcast()
	return nil
}

// SetWriteDeadline does nothing, because writes never block.
func (m *packetConn) SetWriteDeadline(time.Time) error { return nil }
