package localcluster

import (
	"io"
	"maps"
	"net"
	"sync"
	"time"
)

// Way is one direction between two who talk: replicas, workers and users, by name.
type Way struct {
	From, To string
	Raft     bool // both are replicas, and talk through their cluster ports
	Gossip   bool // the same with their gossip ports
}

// Trouble is what happens to the bytes on a way. The zero value is none.
type Trouble struct {
	Cut   bool          // they wait until the trouble is over, as lost packets are sent again; datagrams are lost
	Delay time.Duration // they arrive so much later
	Rate  int           // bytes a second on each connection; 0: no limit
	Reset int           // the last so many of them are lost, and the connection is reset for both ends
}

// Network carries what replicas say to each other, if it is in their Config, and the connections
// that Wrap gets. It can make trouble on each way. It needs no rights.
//
//	n := localcluster.NewNetwork()
//	defer n.Close()
//	c, err := localcluster.New(localcluster.Config{Network: n, ...})
//	n.Set(localcluster.CutOff("lb1"))
//	n.Set(nil)
type Network struct {
	over  chan struct{} // closed by Close
	group sync.WaitGroup
	gates gates // before the ports of replicas

	mu      sync.Mutex
	trouble func(Way) Trouble // nil: none
	changed chan struct{}     // closed by the next Set
	open    map[net.Conn]struct{}
	met     map[Way]int // how often bytes met trouble since Set
}

// NewNetwork returns a network without trouble.
func NewNetwork() *Network {
	return &Network{over: make(chan struct{}), changed: make(chan struct{}), open: map[net.Conn]struct{}{}}
}

// Set makes trouble from now on, and ends what was set before. nil is no trouble.
func (n *Network) Set(trouble func(Way) Trouble) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.trouble, n.met = trouble, map[Way]int{}
	close(n.changed)
	n.changed = make(chan struct{})
}

// CutOff is the trouble of a replica that no other one hears, and that hears none. Workers and users do.
func CutOff(name string) func(Way) Trouble {
	return func(w Way) Trouble { return Trouble{Cut: (w.Raft || w.Gossip) && (w.From == name || w.To == name)} }
}

// Met says on which ways bytes met trouble since the last Set, and how often.
func (n *Network) Met() map[Way]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.met)
}

// Close ends the network, and with it every connection that passes through it.
func (n *Network) Close() {
	close(n.over)
	n.mu.Lock()
	for c := range n.open {
		c.Close()
	}
	n.mu.Unlock()
	n.gates.close()
	n.group.Wait()
}

// now is the trouble on a way, and a channel that is closed when that may have changed.
func (n *Network) now(w Way) (t Trouble, changed <-chan struct{}) {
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

// travel waits as long as so many bytes need on this way. It returns how many of them arrive. If
// that is not all, the connection must be reset.
func (n *Network) travel(w Way, size int) int {
	for {
		t, changed := n.now(w)
		if t.Rate > 0 {
			t.Delay += time.Duration(size) * time.Second / time.Duration(t.Rate)
		}
		if t.Cut || t.Delay > 0 {
			var due <-chan time.Time // never, while the way is cut
			if !t.Cut {
				due = time.After(t.Delay)
			}
			select {
			case <-due:
			case <-changed:
				continue
			case <-n.over:
				return 0
			}
		}
		return max(0, size-t.Reset)
	}
}

// keep has Close close c, until forget.
func (n *Network) keep(c net.Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open[c] = struct{}{}
	select {
	case <-n.over:
		c.Close()
	default:
	}
}

func (n *Network) forget(c net.Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.open, c)
}

// join carries bytes between two connections until both directions have ended. out is the way from
// a to b.
func (n *Network) join(a, b *net.TCPConn, out Way) {
	back := out
	back.From, back.To = out.To, out.From
	ends := []*net.TCPConn{a, b}
	for _, c := range ends {
		n.keep(c)
		defer n.forget(c)
		defer c.Close()
	}
	var both sync.WaitGroup
	both.Go(func() { n.pump(b, a, out) })
	both.Go(func() { n.pump(a, b, back) })
	both.Wait()
}

// pump carries what src sends to dst, also its end.
func (n *Network) pump(dst, src *net.TCPConn, w Way) {
	b := make([]byte, 16<<10)
	for {
		size, err := src.Read(b)
		arrive := n.travel(w, size)
		_, failed := dst.Write(b[:arrive])
		switch {
		case err == io.EOF && arrive == size && failed == nil:
			dst.CloseWrite()
			return
		case err != nil || arrive < size || failed != nil:
			reset(src)
			reset(dst)
			return
		}
	}
}

// reset closes a connection so that its other end sees an error.
func reset(c *net.TCPConn) {
	c.SetLinger(0)
	c.Close()
}

// Wrap returns a connection that stands for c. What self, who has it, and other say to each other goes
// through the network. After an error c is closed.
func (n *Network) Wrap(c *net.TCPConn, self, other string) (*net.TCPConn, error) {
	mine, inner, err := pair()
	if err != nil {
		c.Close()
		return nil, err
	}
	inner.SetWriteBuffer(16 << 10) // who reads slowly must hold up who writes
	n.group.Go(func() { n.join(inner, c, Way{From: self, To: other}) })
	return mine, nil
}

// pair returns the two ends of a connection.
func pair() (a, b *net.TCPConn, err error) {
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

// Listen returns l, whose connections go through the network. Nobody knows who is at the other end: it
// is "".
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
