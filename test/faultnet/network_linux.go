package faultnet

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
)

// BetweenReplicas returns an error if a Network cannot carry the traffic between replicas on this
// platform. On Linux it returns nil.
func BetweenReplicas() error { return nil }

// gates are relays in front of the replicas' cluster and gossip ports. A replica listens on
// 127.0.0.1, but advertises 127.0.0.2, 127.0.0.3 and so on, where its gate listens on the same
// ports. On Linux these addresses need no configuration.
type gates struct {
	mu  sync.Mutex
	all []*gate
}

type gate struct {
	replica *localcluster.Replica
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

// AddGate starts a gate in front of the ports of r.
func (n *Network) AddGate(r *localcluster.Replica) error {
	r.AdvertisedHost = fmt.Sprintf("127.0.0.%d", len(n.gates.list())+2)
	at, err := net.ResolveUDPAddr("udp", r.AdvertisedAddress(r.Gossip))
	if err != nil {
		return err
	}
	x := &gate{replica: r}
	if x.udp, err = net.ListenUDP("udp", at); err != nil {
		return err
	}
	n.gates.mu.Lock()
	n.gates.all = append(n.gates.all, x) // from here on, Close closes the gate
	n.gates.mu.Unlock()
	for _, inner := range []string{r.Cluster, r.Gossip} {
		l, err := net.Listen("tcp", r.AdvertisedAddress(inner))
		if err != nil {
			return err
		}
		x.tcp = append(x.tcp, l)
		n.group.Go(func() { n.acceptLoop(l, inner, Way{To: r.Name, Raft: inner == r.Cluster, Gossip: inner == r.Gossip}) })
	}
	n.group.Go(func() { n.relayDatagrams(x) })
	return nil
}

// acceptLoop accepts a gate's connections and relays them to the replica's real listen address,
// which is the inner argument.
func (n *Network) acceptLoop(l net.Listener, inner string, w Way) {
	for {
		outside, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // too many open files, or the peer has disconnected
			time.Sleep(10 * time.Millisecond)
			continue
		}
		n.group.Go(func() {
			n.trackConn(outside)
			defer n.untrackConn(outside)
			defer outside.Close()
			w := w
			w.From = n.gates.peerReplica(outside)
			n.awaitDelivery(w, 0)
			inside, err := net.Dial("tcp", inner)
			if err == nil {
				n.relayConns(outside.(*net.TCPConn), inside.(*net.TCPConn), func() Way { return w })
			}
		})
	}
}

// relayDatagrams forwards a gate's datagrams. It sends them from the sender's gate, so that replies
// also pass through a gate.
func (n *Network) relayDatagrams(x *gate) {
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
		t, _ := n.currentFault(Way{From: all[i].replica.Name, To: x.replica.Name, Gossip: true})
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
