// Package transport is the cluster port: one TCP port with TLS 1.3, through which replicas prove
// who they are, Raft sends its messages, and replicas call each other by HTTP/2.
package transport

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// handshakeTimeout bounds TLS and greeting of one connection, in either direction.
	handshakeTimeout = 3 * time.Second
	// challengeTimeout bounds the question whether a replica still answers at its address.
	challengeTimeout = 1500 * time.Millisecond
	// maxHandshakes is how many accepted connections may greet at once. The rest wait in the kernel.
	maxHandshakes = 512
)

// Config says what a Port needs.
type Config struct {
	// Self is called for each connection. Its ID must never change. The Port sets Start, and
	// Address if that is empty.
	Self func() Hello

	Network Network      // default: TCP
	Listen  string       // host:port; port 0 takes a free one
	Creds   *Credentials // TLS
	Handler http.Handler // answers the calls of other replicas; CallerOf says who calls

	// Lookup returns the address of a replica's cluster port, as gossip or the membership know
	// it. It is called for each dial. The Port also tries the address that the replica itself
	// last told.
	Lookup func(id string) (addr string, ok bool)

	// Admit may refuse a caller, with ErrRemoved or ErrNameTaken. Default: it accepts all.
	Admit func(Hello) error

	// Refused is called when one of the two sides has refused an accepted connection for a
	// reason that will not go away by itself (see Refusal). If TLS refused it, only the caller's
	// host is known, as Address. Optional.
	Refused func(Hello, error)

	Log *slog.Logger // default: discard
}

// Port is the cluster port. It accepts connections, has both sides prove who they are, and hands
// each connection to Raft or to the HTTP server.
//
//	accept ─► TLS 1.3 ─► hello ─► quorate-raft/1 ─► stream layer ─► hashicorp/raft
//	                          └─► h2 ────────────► http.Server ───► Handler
//
// Dialling takes the same steps from the other end.
type Port struct {
	config Config
	log    *slog.Logger
	id     string
	start  string // random, of this process

	listener net.Listener
	stream   *streamLayer
	api      *apiListener
	server   *http.Server
	client   *http.Transport

	ctx        context.Context // ends with Close
	stop       context.CancelFunc
	running    sync.WaitGroup // what Run waits for
	handshakes chan struct{}  // one token per connection that greets
	fatal      chan error     // what ends Run

	creds atomic.Pointer[Credentials] // for new connections

	peers peers
}

// Open binds the port. It accepts nothing before Run.
func Open(c Config) (*Port, error) {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Admit == nil {
		c.Admit = func(Hello) error { return nil }
	}
	if c.Refused == nil {
		c.Refused = func(Hello, error) {}
	}
	if c.Lookup == nil {
		c.Lookup = func(string) (string, bool) { return "", false }
	}
	if c.Network == nil {
		c.Network = tcp{}
	}
	listener, err := c.Network.Listen(c.Listen)
	if err != nil {
		return nil, fmt.Errorf("listen %s (cluster.address): %w", c.Listen, err)
	}
	ctx, stop := context.WithCancel(context.Background())
	l := &Port{
		config:     c,
		log:        c.Log,
		id:         c.Self().ID,
		start:      rand.Text(),
		listener:   listener,
		ctx:        ctx,
		stop:       stop,
		handshakes: make(chan struct{}, maxHandshakes),
		fatal:      make(chan error, 1),
	}
	l.creds.Store(c.Creds)
	l.stream = newStreamLayer(l)
	l.api = newAPIListener(listener.Addr())
	l.server = l.newServer()
	l.client = l.newClient()
	return l, nil
}

// Addr is the address the port is bound to.
func (l *Port) Addr() net.Addr { return l.listener.Addr() }

// Run accepts connections until ctx ends or Close is called. It returns an error that is
// ErrDuplicateID if another replica says that this one's id is in use elsewhere.
func (l *Port) Run(ctx context.Context) error {
	l.running.Go(l.accept)
	l.running.Go(func() {
		if err := l.server.Serve(l.api); !errors.Is(err, http.ErrServerClosed) {
			l.fail(fmt.Errorf("replica to replica API: %w", err))
		}
	})
	var err error
	select {
	case <-ctx.Done():
	case <-l.ctx.Done():
	case err = <-l.fatal:
	}
	l.Close()
	l.running.Wait()
	return err
}

// Close ends every connection and frees the port.
func (l *Port) Close() error {
	l.stop()
	err := l.listener.Close()
	l.server.Close()
	l.api.Close()
	l.stream.Close()
	l.peers.close()
	l.client.CloseIdleConnections()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// fail ends Run with the first error.
func (l *Port) fail(err error) {
	select {
	case l.fatal <- err:
	default:
	}
}

// self returns what this replica says about itself now.
func (l *Port) self() Hello {
	h := l.config.Self()
	h.Start = l.start
	if h.Address == "" {
		h.Address = l.Addr().String()
	}
	return h
}

func (l *Port) accept() {
	for {
		raw, err := l.listener.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			// Too many open files, or the client has gone: the next one may succeed.
			l.log.Debug("accept on the cluster port", "error", err)
			select {
			case <-time.After(50 * time.Millisecond):
				continue
			case <-l.ctx.Done():
				return
			}
		}
		select {
		case l.handshakes <- struct{}{}:
		case <-l.ctx.Done():
			raw.Close()
			return
		}
		l.running.Go(func() {
			defer func() { <-l.handshakes }()
			theirs, err := l.accepted(raw)
			if err == nil {
				return
			}
			l.log.Debug("cluster connection refused", "source", raw.RemoteAddr().String(), "error", err)
			if Refusal(err) != nil {
				if theirs.Address == "" {
					theirs.Address, _, _ = net.SplitHostPort(raw.RemoteAddr().String())
				}
				l.config.Refused(theirs, err)
			}
		})
	}
}

// accepted takes a new connection through TLS and greeting, and hands it to Raft or to the HTTP
// server. It returns who called, as far as the caller said so.
func (l *Port) accepted(raw net.Conn) (Hello, error) {
	w, err := l.peers.track(raw)
	if err != nil {
		return Hello{}, err
	}
	conn := tls.Server(w, l.creds.Load().config(protoRaft, protoAPI))
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	if err := conn.HandshakeContext(l.ctx); err != nil {
		linger(w)
		return Hello{}, l.creds.Load().explain(err)
	}
	state := conn.ConnectionState()
	w.proof = state
	proto := state.NegotiatedProtocol
	if proto == "" {
		w.Close()
		return Hello{}, errors.New("no ALPN protocol")
	}
	theirs, err := greet(conn, l.self(), func(theirs Hello) error {
		if theirs.ID == l.id && theirs.Start != l.start {
			return fmt.Errorf("%w (%s, %s)", ErrDuplicateID, l.self().Name, l.self().Address)
		}
		if err := l.check(state, theirs); err != nil {
			return err
		}
		if err := l.config.Admit(theirs); err != nil {
			return err
		}
		return l.admit(w, theirs, proto)
	})
	if err != nil {
		w.Close()
		return theirs, l.explain(err)
	}
	conn.SetDeadline(time.Time{})
	l.peers.seen(theirs, "")
	if proto == protoRaft {
		l.stream.hand(conn)
	} else {
		l.api.hand(conn)
	}
	return theirs, nil
}

// dial opens a connection to addr for the protocol proto. want is the id of the replica that must
// answer there, "" for any.
func (l *Port) dial(ctx context.Context, addr, want, proto string) (*tls.Conn, Hello, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	conn, w, err := l.handshake(ctx, addr, proto)
	if err != nil {
		return nil, Hello{}, err
	}
	state := conn.ConnectionState()
	w.proof = state
	theirs, err := greet(conn, l.self(), func(theirs Hello) error {
		if want != "" && theirs.ID != want {
			return fmt.Errorf("%w: %s responded instead of %s", ErrWrongReplica, theirs.ID, want)
		}
		if theirs.ID == l.id && theirs.Start != l.start {
			return nil // a copy of this replica, which is older: it will refuse
		}
		if err := l.check(state, theirs); err != nil {
			return err
		}
		return l.admit(w, theirs, proto)
	})
	if err != nil {
		w.Close()
		return nil, Hello{}, &DialError{addr, l.explain(err)}
	}
	conn.SetDeadline(time.Time{})
	l.peers.seen(theirs, addr)
	return conn, theirs, nil
}

// handshake connects and does the TLS handshake. The connection's deadline is that of ctx.
func (l *Port) handshake(ctx context.Context, addr, proto string) (*tls.Conn, *connection, error) {
	raw, err := l.config.Network.Dial(ctx, addr)
	if err != nil {
		return nil, nil, &DialError{addr, err}
	}
	w, err := l.peers.track(raw)
	if err != nil {
		return nil, nil, &DialError{addr, err}
	}
	conn := tls.Client(w, l.creds.Load().config(proto))
	if deadline, ok := ctx.Deadline(); ok {
		conn.SetDeadline(deadline)
	}
	if err := conn.HandshakeContext(ctx); err != nil {
		w.Close()
		return nil, nil, &DialError{addr, l.creds.Load().explain(err)}
	}
	return conn, w, nil
}

// check is what both sides demand of a hello.
func (l *Port) check(state tls.ConnectionState, theirs Hello) error {
	if err := l.creds.Load().proves(state, theirs.ID); err != nil {
		return err
	}
	if theirs.ID == l.id {
		return ErrSelf
	}
	mine := l.self()
	if mine.ClusterID != "" && theirs.ClusterID != "" && mine.ClusterID != theirs.ClusterID {
		return OtherCluster(mine.Name, mine.ClusterID, theirs.Name, theirs.ClusterID)
	}
	return nil
}

// admit registers a connection, unless another process with the same id is alive. An open
// connection to that process does not prove that it lives, because an idle connection does not
// notice the death of its other end. So admit asks at the address where that process listens.
func (l *Port) admit(w *connection, theirs Hello, proto string) error {
	for {
		other, err := l.peers.register(w, theirs, proto)
		if err != nil {
			return err
		}
		if other == nil { // Trust may have changed what is accepted since the handshake
			return l.creds.Load().verify(w.proof)
		}
		if l.alive(*other) {
			return fmt.Errorf("%w (%s, %s)", ErrDuplicateID, other.Name, other.Address)
		}
		l.peers.drop(func(w *connection) bool { return w.hello.ID == other.ID && w.hello.Start == other.Start })
	}
}

// alive asks whether the process that sent h still answers at its address.
func (l *Port) alive(h Hello) bool {
	ctx, cancel := context.WithTimeout(l.ctx, challengeTimeout)
	defer cancel()
	conn, w, err := l.handshake(ctx, h.Address, protoAPI)
	if err != nil {
		return false
	}
	defer w.Close()
	// Any answer will do, even a refusal.
	now, _ := greet(conn, l.self(), func(Hello) error { return nil })
	return now.ID == h.ID && now.Start == h.Start
}

// explain returns the other side's refusal in this side's words. It ends Run if the other side says
// that this replica's id is in use elsewhere.
func (l *Port) explain(err error) error {
	err = l.creds.Load().explain(err)
	if _, theirs := errors.AsType[*RefusedError](err); theirs && errors.Is(err, ErrDuplicateID) {
		l.fail(err)
	}
	return err
}

// linger closes a connection after a refused handshake. It first reads what the other side has sent
// meanwhile. Otherwise the kernel answers that with a reset, which can arrive before the TLS alert
// that says why.
func linger(w *connection) {
	defer w.Close()
	if tcp, ok := w.Conn.(*net.TCPConn); ok {
		tcp.CloseWrite()
	}
	w.SetReadDeadline(time.Now().Add(time.Second))
	io.Copy(io.Discard, io.LimitReader(w, 64<<10))
}
