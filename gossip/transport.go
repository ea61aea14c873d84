package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/quorate/quorate/internal/syncutil"
)

// transport carries memberlist's packets over UDP and its streams over TCP, on the same port.
// Unlike memberlist's own transport, it can bind the port without starting to serve, filters by the
// source address of each packet, and closes all connections on shutdown.
type transport struct {
	network Network
	tcp     net.Listener
	udp     net.PacketConn
	self    atomic.Pointer[netip.AddrPort] // the advertised address

	session atomic.Pointer[session] // nil while no memberlist is attached; input is then discarded
	ctx     context.Context         // canceled by Shutdown
	stop    context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	conns map[net.Conn]struct{} // nil after Shutdown
}

// listenTransport binds the same port for TCP and UDP.
func listenTransport(network Network, bind string, advertise netip.Addr) (*transport, error) {
	_, want, err := net.SplitHostPort(bind)
	if err != nil {
		return nil, fmt.Errorf("gossip address %s: %w", bind, err)
	}
	// An ephemeral port that is free for TCP may be in use for UDP, so try several.
	attempts := 1
	if want == "0" || want == "" {
		attempts = 10
	}
	for range attempts {
		var tcp net.Listener
		if tcp, err = network.Listen(bind); err != nil {
			continue
		}
		port := tcp.Addr().(*net.TCPAddr).Port
		var udp net.PacketConn
		if udp, err = network.ListenPacket(tcp.Addr().String()); err != nil {
			tcp.Close()
			continue
		}
		ctx, stop := context.WithCancel(context.Background())
		t := &transport{
			network: network, tcp: tcp, udp: udp,
			ctx: ctx, stop: stop,
			conns: make(map[net.Conn]struct{}),
		}
		self := netip.AddrPortFrom(advertise, uint16(port))
		t.self.Store(&self)
		return t, nil
	}
	return nil, fmt.Errorf("listen %s (cluster.gossip_address): %w", bind, err)
}

func (t *transport) advertisedAddr() netip.AddrPort { return *t.self.Load() }

// setAdvertisedIP changes the advertised address and keeps the port.
func (t *transport) setAdvertisedIP(ip netip.Addr) {
	self := netip.AddrPortFrom(ip, t.advertisedAddr().Port())
	t.self.Store(&self)
}

// A session connects one memberlist instance to the transport, which outlives it.
type session struct {
	*transport
	packets chan *memberlist.Packet
	streams chan net.Conn
	ended   chan struct{}
}

func (t *transport) newSession() *session {
	return &session{t, make(chan *memberlist.Packet), make(chan net.Conn), make(chan struct{})}
}

// attach starts delivering input to the memberlist. The memberlist must already have registered its
// own node: if it first receives gossip about this replica from a peer, it never joins.
func (s *session) attach() { s.transport.session.Store(s) }

func (s *session) detach() {
	s.transport.session.Store(nil)
	close(s.ended)
}

// PacketCh implements memberlist.Transport.
func (s *session) PacketCh() <-chan *memberlist.Packet { return s.packets }

// StreamCh implements memberlist.Transport.
func (s *session) StreamCh() <-chan net.Conn { return s.streams }

// Shutdown implements memberlist.Transport.
func (s *session) Shutdown() error { return nil }

func (t *transport) start() {
	t.running.Go(t.acceptLoop)
	t.running.Go(t.receiveLoop)
}

func (t *transport) acceptLoop() {
	for {
		conn, err := t.tcp.Accept()
		if err != nil {
			if t.backOff(err) {
				continue
			}
			return
		}
		session := t.session.Load()
		if session == nil {
			conn.Close()
			continue
		}
		tracked, err := t.trackConn(conn)
		if err != nil {
			return
		}
		select {
		case session.streams <- tracked:
		case <-session.ended:
			tracked.Close()
		}
	}
}

func (t *transport) receiveLoop() {
	buf := make([]byte, 65536)
	for {
		n, from, err := t.udp.ReadFrom(buf)
		if err != nil {
			if t.backOff(err) {
				continue
			}
			return
		}
		session := t.session.Load()
		if n == 0 || session == nil {
			continue
		}
		packet := &memberlist.Packet{
			Buf:       append([]byte(nil), buf[:n]...), // memberlist decrypts in place and retains the buffer
			From:      from,
			Timestamp: time.Now(),
		}
		select {
		case session.packets <- packet:
		case <-session.ended:
		}
	}
}

// backOff waits briefly after a temporary error, such as too many open files. It returns false if
// the port has been closed.
func (t *transport) backOff(err error) bool {
	return !errors.Is(err, net.ErrClosed) && syncutil.Sleep(t.ctx, 50*time.Millisecond) == nil
}

// FinalAdvertiseAddr implements memberlist.Transport. It ignores its arguments and returns the
// advertised address.
func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	self := t.advertisedAddr()
	return self.Addr().AsSlice(), int(self.Port()), nil
}

// WriteTo implements memberlist.Transport.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return time.Time{}, fmt.Errorf("gossip to %s: %w", addr, err)
	}
	_, err = t.udp.WriteTo(b, net.UDPAddrFromAddrPort(to))
	return time.Now(), err
}

// WriteToAddress implements memberlist.NodeAwareTransport.
func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

// DialTimeout implements memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	conn, err := t.network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return t.trackConn(conn)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

// Shutdown closes the port and all streams, so that no memberlist goroutine stays blocked on one.
// It is idempotent.
func (t *transport) Shutdown() error {
	t.mu.Lock()
	conns := t.conns
	t.conns = nil
	t.mu.Unlock()
	if conns == nil {
		return nil
	}
	t.stop()
	err := errors.Join(t.tcp.Close(), t.udp.Close())
	for conn := range conns {
		conn.Close()
	}
	t.running.Wait()
	return err
}

// trackedConn removes itself from the transport when it is closed.
type trackedConn struct {
	net.Conn
	transport *transport
}

func (t *transport) trackConn(conn net.Conn) (net.Conn, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.conns == nil {
		conn.Close()
		return nil, net.ErrClosed
	}
	t.conns[conn] = struct{}{}
	return &trackedConn{conn, t}, nil
}

func (c *trackedConn) Close() error {
	c.transport.mu.Lock()
	delete(c.transport.conns, c.Conn)
	c.transport.mu.Unlock()
	return c.Conn.Close()
}
