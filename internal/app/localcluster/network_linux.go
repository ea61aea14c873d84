package localcluster

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"
)

// BetweenReplicas says why a Network cannot carry what replicas say to each other. Linux can.
func BetweenReplicas() error { return nil }

// gates stand before the cluster ports and the gossip ports of replicas. A replica listens on
// 127.0.0.1, but tells the others that it is at 127.0.0.2, 127.0.0.3 and so on. There its gate listens
// on the same ports. Linux has all these addresses by itself.
type gates struct {
	mu  sync.Mutex
	all []*gate
}

type gate struct {
	replica *Replica
	tcp     []net.Listener
	udp     *net.UDPConn
}

func (g *gates) list() []*gate {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.all)
}

func (g *gates) close() {
	for _, x := range g.list() {
		for _, l := range x.tcp {
			l.Close()
		}
		x.udp.Close()
	}
}

// stand puts a gate before the ports of r.
func (n *Network) stand(r *Replica) error {
	r.host = fmt.Sprintf("127.0.0.%d", len(n.gates.list())+2)
	at, err := net.ResolveUDPAddr("udp", r.reached(r.Gossip))
	if err != nil {
		return err
	}
	x := &gate{replica: r}
	if x.udp, err = net.ListenUDP("udp", at); err != nil {
		return err
	}
	n.gates.mu.Lock()
	n.gates.all = append(n.gates.all, x) // from now on Close closes it
	n.gates.mu.Unlock()
	for _, inner := range []string{r.Cluster, r.Gossip} {
		l, err := net.Listen("tcp", r.reached(inner))
		if err != nil {
			return err
		}
		x.tcp = append(x.tcp, l)
		n.group.Go(func() { n.accept(l, inner, Way{To: r.Name, Raft: inner == r.Cluster, Gossip: inner == r.Gossip}) })
	}
	n.group.Go(func() { n.receive(x) })
	return nil
}

// accept takes the connections of a gate, and leads them to the port behind it.
func (n *Network) accept(l net.Listener, inner string, w Way) {
	for {
		outside, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // too many open files, or the other end has gone
			time.Sleep(10 * time.Millisecond)
			continue
		}
		n.group.Go(func() {
			n.keep(outside)
			defer n.forget(outside)
			defer outside.Close()
			w := w
			w.From = n.gates.owner(outside)
			n.travel(w, 0)
			inside, err := net.Dial("tcp", inner)
			if err == nil {
				n.join(outside.(*net.TCPConn), inside.(*net.TCPConn), w)
			}
		})
	}
}

// receive takes the datagrams of a gate. A replica sees them come from the sender's gate, so that its
// answer passes there.
func (n *Network) receive(x *gate) {
	b := make([]byte, 64<<10)
	for {
		size, from, err := x.udp.ReadFromUDPAddrPort(b)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		all := n.gates.list()
		i := slices.IndexFunc(all, func(y *gate) bool { return y.replica.Gossip == from.String() })
		if err != nil || i < 0 {
			continue
		}
		t, _ := n.now(Way{From: all[i].replica.Name, To: x.replica.Name, Gossip: true})
		if t.Cut {
			continue
		}
		to, err := net.ResolveUDPAddr("udp", x.replica.Gossip)
		if err != nil {
			continue
		}
		packet := slices.Clone(b[:size])
		time.AfterFunc(t.Delay, func() { all[i].udp.WriteTo(packet, to) })
	}
}
