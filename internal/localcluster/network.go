package localcluster

import (
	"io"
	"maps"
	"net"
	"sync"
	"time"
)

// Way is one direction of a link between two named replicas, workers or clients.
type Way struct {
	From, To string
	Raft     bool // the link is between two replicas' cluster ports
	Gossip   bool // the link is between two replicas' gossip ports
}

// Trouble is a fault that affects the data on a Way. The zero value is no fault.
type Trouble struct {
	Cut   bool          // stream data is held until the fault ends, as with TCP retransmission; datagrams are lost
	Delay time.Duration // added latency
	Rate  int           // bytes per second on each connection; 0 means unlimited
	Reset int           // drop this many trailing bytes, then reset both ends of the connection
}

// Network is a user-space relay that can inject faults into each direction of a link. It carries
// the traffic between replicas whose Config refers to it, and the connections passed to Wrap. It
// needs no privileges.
//
//	n := localcluster.NewNetwork()
//	defer n.Close()
//	c, err := localcluster.New(localcluster.Config{Network: n, ...})
//	n.Set(localcluster.CutOff("lb1"))
//	n.Set(nil)
type Network struct {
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
			var due <-chan time.Time // never fires while the link is cut
			if !t.Cut {
				due = time.After(t.Delay)
			}
			select {
			case <-due:
			case <-changed:
				continue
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

// relayConns copies data between two connections until both directions have ended. The out argument
// describes the direction from connection a to connection b.
func (n *Network) relayConns(a, b *net.TCPConn, out Way) {
	back := out
	back.From, back.To = out.To, out.From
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
func (n *Network) relayOneWay(dst, src *net.TCPConn, w Way) {
	b := make([]byte, 16<<10)
	for {
		size, err := src.Read(b)
		arrive := n.awaitDelivery(w, size)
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
	mine, inner, err := connPair()
	if err != nil {
		c.Close()
		return nil, err
	}
	inner.SetWriteBuffer(16 << 10) // a small buffer, so that a slow reader exerts backpressure
	n.group.Go(func() { n.relayConns(inner, c, Way{From: self, To: other}) })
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

// Listen wraps l so that accepted connections pass through the network. The remote end is unknown
// and has the empty name.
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
		if c, err := l.network.Wrap(c.(*net.TCPConn), l.self, ""); err == nil {
			return c, nil
		}
	}
}
