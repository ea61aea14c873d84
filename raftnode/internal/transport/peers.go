package transport

import (
	"crypto/tls"
	"maps"
	"net"
	"slices"
	"sync"
)

// A peer is the most recent Hello received from another replica.
type peer struct {
	Hello
	dialled string // address at which it was last dialed successfully, or ""
}

// A connTable tracks all connections of the cluster port and the peers seen on them.
type connTable struct {
	mu     sync.Mutex
	open   map[*connection]struct{} // includes connections that are still in the handshake
	met    map[string]peer          // by replica ID
	silent bool                     // Raft connections are suspended
	noRaft bool                     // Raft connections are permanently closed
	closed bool
}

// A connection is the TCP connection underneath TLS. It removes itself from its connTable when it
// is closed. It cannot wrap the TLS connection instead, because http.Server speaks HTTP/2 only on a
// *tls.Conn.
type connection struct {
	net.Conn
	peers    *connTable
	hello    Hello               // the peer's Hello; guarded by peers.mu until registered, then immutable
	proto    string              // ALPN protocol; empty until registered; same locking as the hello field
	tlsState tls.ConnectionState // includes the peer's certificate; set before registration
}

func (p *connTable) trackConn(raw net.Conn) (*connection, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		raw.Close()
		return nil, net.ErrClosed
	}
	if p.open == nil {
		p.open = make(map[*connection]struct{})
	}
	w := &connection{Conn: raw, peers: p}
	p.open[w] = struct{}{}
	return w, nil
}

// Close implements net.Conn.
func (w *connection) Close() error {
	w.peers.mu.Lock()
	delete(w.peers.open, w)
	w.peers.mu.Unlock()
	return w.Conn.Close()
}

// registerConn associates w with a peer. If a different process with the same replica ID already
// has a connection, registerConn leaves w unregistered and returns that process's Hello.
func (p *connTable) registerConn(w *connection, theirs Hello, proto string) (other *Hello, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for o := range p.open {
		if o.proto != "" && o.hello.ID == theirs.ID && o.hello.Start != theirs.Start {
			h := o.hello
			return &h, nil
		}
	}
	if p.closed {
		return nil, net.ErrClosed
	}
	if proto == protoRaft && (p.silent || p.noRaft) {
		return nil, errSilent
	}
	w.hello, w.proto = theirs, proto
	return nil, nil
}

// recordPeer records a completed handshake. dialled is the address that was dialed, or "" for an
// inbound connection.
func (p *connTable) recordPeer(h Hello, dialled string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.met == nil {
		p.met = make(map[string]peer)
	}
	if dialled == "" {
		// Keep the dialed address only for the same process, because a restarted peer may listen
		// elsewhere.
		if last := p.met[h.ID]; last.Start == h.Start {
			dialled = last.dialled
		}
	}
	p.met[h.ID] = peer{h, dialled}
}

// knownAddresses returns the addresses known from earlier connections to a replica, the most likely
// first.
func (p *connTable) knownAddresses(id string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, ok := p.met[id]
	if !ok {
		return nil
	}
	return []string{last.dialled, last.Address}
}

// closeMatching closes the registered connections that match. It sends no TLS close_notify, which
// could block if the peer is frozen.
func (p *connTable) closeMatching(match func(*connection) bool) {
	p.mu.Lock()
	var doomed []*connection
	for w := range p.open {
		if w.proto != "" && match(w) {
			doomed = append(doomed, w)
		}
	}
	p.mu.Unlock()
	for _, w := range doomed {
		w.Close()
	}
}

// setSilent suspends or resumes Raft connections. Suspending closes the existing ones.
func (p *connTable) setSilent(on bool) {
	p.mu.Lock()
	p.silent = on
	p.mu.Unlock()
	if on {
		p.dropRaft()
	}
}

// endRaft closes all Raft connections and permanently refuses new ones.
func (p *connTable) endRaft() {
	p.mu.Lock()
	p.noRaft = true
	p.mu.Unlock()
	p.dropRaft()
}

func (p *connTable) dropRaft() {
	p.closeMatching(func(w *connection) bool { return w.proto == protoRaft })
}

func (p *connTable) isSilent() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.silent || p.noRaft
}

// close closes all connections and refuses new ones.
func (p *connTable) close() {
	p.mu.Lock()
	p.closed = true
	wires := slices.Collect(maps.Keys(p.open))
	p.mu.Unlock()
	for _, w := range wires {
		w.Close()
	}
}

// ifOpen calls f unless the table is closed, and reports whether it called f. The table cannot be
// closed while f runs.
func (p *connTable) ifOpen(f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		f()
	}
	return !p.closed
}

// Disconnect closes all connections to and from a replica.
func (l *Port) Disconnect(id string) {
	l.peers.closeMatching(func(w *connection) bool { return w.hello.ID == id })
}

// Silence suspends or resumes Raft traffic. While it is suspended, Raft connections are closed and
// refused in both directions, but RPCs keep working. A replica whose disk hangs uses this to make
// the others elect a new leader.
func (l *Port) Silence(on bool) { l.peers.setSilent(on) }
