// Package faultnet injects faults into the connections of a local cluster and of its workers.
package faultnet

import (
	"io"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Way is one direction of a link between two named replicas, workers or clients.
type Way struct {
	From, To string
	Raft     bool // the link is between two replicas' cluster ports
	Gossip   bool // the link is between two replicas' gossip ports

	Requests bool // the link leads to a worker's web server
}

// Trouble is a fault that affects the data on a Way. The zero value is no fault.
type Trouble struct {
	Cut   bool          // stream data is held until the fault ends, as with TCP retransmission; datagrams are lost
	Delay time.Duration // added latency
	Rate  int           // bytes per second on each connection; 0 means unlimited
	Reset int           // drop this many trailing bytes, then reset both ends of the connection

	// The relay acknowledges the data that a Cut holds, so the sender's kernel neither retransmits it
	// nor gives up. One of these fields can stand in for that behavior.
	Retransmit time.Duration // held data is tried again at this interval, and can arrive after the heal
	Timeout    time.Duration // the connection is reset once its data has been held for this long
}

// Network is a user-space relay that can inject faults into each direction of a link. It carries
// the traffic between replicas whose localcluster.Config refers to it, and the connections passed to
// Wrap. It needs no privileges.
//
//	n := faultnet.NewNetwork()
//	defer n.Close()
//	c, err := localcluster.New(localcluster.Config{Network: n, ...})
//	n.Set(faultnet.CutOff("lb1"))
//	n.Set(nil)
type Network struct {
	// While NameCallers is true, the Ways of Listen name the replica that has connected. That costs a
	// search of the replicas' descriptors for each connection that carries data meanwhile.
	NameCallers atomic.Bool

	closed chan struct{} // closed by Close
	group  sync.WaitGroup
	gates  gates // relays in front of the replicas' ports

	mu      sync.Mutex
	trouble func(Way) Trouble // nil if there is no fault
	changed chan struct{}     // closed by the next Set
	open    map[net.Conn]struct{}
	met     map[Way]int // how often a fault has affected data since the last Set
}

// NewNetwork returns a network without faults.
func NewNetwork() *Network {
	return &Network{closed: make(chan struct{}), changed: make(chan struct{}), open: map[net.Conn]struct{}{}}
}

// Set replaces the current faults. The given function returns the fault for each Way. A nil
// function heals the network.
func (n *Network) Set(trouble func(Way) Trouble) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.trouble, n.met = trouble, map[Way]int{}
	close(n.changed)
	n.changed = make(chan struct{})
}

// CutOff returns a fault that partitions the named replica from all other replicas, but not from
// workers and clients.
func CutOff(name string) func(Way) Trouble {
	return func(w Way) Trouble { return Trouble{Cut: (w.Raft || w.Gossip) && (w.From == name || w.To == name)} }
}

// Met returns how often a fault has affected data on each Way since the last Set.
func (n *Network) Met() map[Way]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.met)
}

// Close shuts the network down and closes every connection that passes through it.
func (n *Network) Close() {
	close(n.closed)
	n.mu.Lock()
	for c := range n.open {
		c.Close()
	}
	n.mu.Unlock()
	n.gates.close()
	n.group.Wait()
}

// currentFault returns the fault on w, and a channel that is closed when the fault may have
// changed.
func (n *Network) currentFault(w Way) (t Trouble, changed <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.trouble != nil {
		t = n.trouble(w)
	}
	if t != (Trouble{}) {
		n.met[w]++
	}
	return t, n.changed
}

// awaitDelivery blocks for the time that the given number of bytes need to cross the link w, and
// returns how many of them arrive. If some are lost, the caller must reset the connection.
func (n *Network) awaitDelivery(w Way, size int) int {
	for {
		t, changed := n.currentFault(w)
		if t.Rate > 0 {
			t.Delay += time.Duration(size) * time.Second / time.Duration(t.Rate)
		}
		if t.Cut || t.Delay > 0 {
			var due, retransmitted, timedOut <-chan time.Time // a nil channel never fires
			switch {
			case !t.Cut:
				due = time.After(t.Delay)
			case t.Retransmit > 0:
				retransmitted, changed = time.After(t.Retransmit), nil
			case t.Timeout > 0:
				timedOut = time.After(t.Timeout)
			}
			select {
			case <-due:
			case <-changed:
				continue
			case <-retransmitted:
				continue
			case <-timedOut:
				return 0
			case <-n.closed:
				return 0
			}
		}
		return max(0, size-t.Reset)
	}
}

// trackConn registers c to be closed by Close, until untrackConn is called.
func (n *Network) trackConn(c net.Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open[c] = struct{}{}
	select {
	case <-n.closed:
		c.Close()
	default:
	}
}

func (n *Network) untrackConn(c net.Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.open, c)
}

// relayConns copies data between two connections until both directions have ended. The out function
// describes the direction from connection a to connection b.
func (n *Network) relayConns(a, b *net.TCPConn, out func() Way) {
	back := func() Way {
		w := out()
		w.From, w.To = w.To, w.From
		return w
	}
	ends := []*net.TCPConn{a, b}
	for _, c := range ends {
		n.trackConn(c)
		defer n.untrackConn(c)
		defer c.Close()
	}
	var both sync.WaitGroup
	both.Go(func() { n.relayOneWay(b, a, out) })
	both.Go(func() { n.relayOneWay(a, b, back) })
	both.Wait()
}

// relayOneWay copies data from src to dst, and propagates the end of the stream.
func (n *Network) relayOneWay(dst, src *net.TCPConn, way func() Way) {
	b := make([]byte, 16<<10)
	for {
		size, err := src.Read(b)
		arrive := n.awaitDelivery(way(), size)
		_, failed := dst.Write(b[:arrive])
		switch {
		case err == io.EOF && arrive == size && failed == nil:
			dst.CloseWrite()
			return
		case err != nil || arrive < size || failed != nil:
			resetConn(src)
			resetConn(dst)
			return
		}
	}
}

// resetConn closes c with a TCP reset.
func resetConn(c *net.TCPConn) {
	c.SetLinger(0)
	c.Close()
}

// Wrap returns a replacement for c whose traffic passes through the network. The two strings name
// the local and the remote end. If Wrap fails, it closes c.
func (n *Network) Wrap(c *net.TCPConn, self, other string) (*net.TCPConn, error) {
	return n.wrap(c, func() Way { return Way{From: self, To: other} })
}

// wrap is Wrap with a function that returns the outgoing Way.
func (n *Network) wrap(c *net.TCPConn, out func() Way) (*net.TCPConn, error) {
	mine, inner, err := connPair()
	if err != nil {
		c.Close()
		return nil, err
	}
	inner.SetWriteBuffer(16 << 10) // a small buffer, so that a slow reader exerts backpressure
	n.group.Go(func() { n.relayConns(inner, c, out) })
	return mine, nil
}

// connPair returns the two ends of a loopback TCP connection.
func connPair() (a, b *net.TCPConn, err error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if a, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr)); err != nil {
		return nil, nil, err
	}
	if b, err = l.AcceptTCP(); err != nil {
		a.Close()
		return nil, nil, err
	}
	return a, b, nil
}

// Listen wraps l so that accepted connections pass through the network. The remote end has the
// empty name, unless it is a replica and NameCallers is true.
func (n *Network) Listen(l net.Listener, self string) net.Listener { return listener{l, n, self} }

type listener struct {
	net.Listener
	network *Network
	self    string
}

func (l listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		wrapped, err := l.network.wrap(c.(*net.TCPConn), l.wayTo(c))
		if err == nil {
			return wrapped, nil
		}
	}
}

// wayTo returns a function that describes the Way to the remote end of an accepted connection.
func (l listener) wayTo(c net.Conn) func() Way {
	caller := sync.OnceValue(func() string { return l.network.gates.peerReplica(c) })
	return func() Way {
		w := Way{From: l.self, Requests: true}
		if l.network.NameCallers.Load() {
			w.To = caller()
		}
		return w
	}
}
