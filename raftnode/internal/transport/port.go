// Package transport implements the cluster port: one TCP port with mutual TLS 1.3 that carries both
// Raft's messages and the HTTP/2 RPCs between replicas.
package transport

import (
	"cmp"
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

	"github.com/quorate/quorate/internal/syncutil"
)

const (
	// handshakeTimeout limits the TLS handshake and the Hello exchange of a connection.
	handshakeTimeout = 3 * time.Second
	// challengeTimeout limits the liveness probe of a process with a duplicate ID.
	challengeTimeout = 1500 * time.Millisecond
	// maxHandshakes limits concurrent inbound handshakes. Further connections wait in the listen
	// backlog.
	maxHandshakes = 512
)

// Config configures a Port.
type Config struct {
	// Self returns this replica's Hello and is called for each connection. The ID must never
	// change. The Port sets Start, and also Address if it is empty.
	Self func() Hello

	Network Network      // default: TCP
	Listen  string       // host:port; port 0 selects a free port
	Creds   *Credentials // TLS credentials
	Handler http.Handler // serves RPCs from other replicas; see CallerOf

	// Lookup returns the address of a replica's cluster port, as known from gossip or the
	// membership. It is called for each dial. The Port also tries the address in the replica's last
	// Hello.
	Lookup func(id string) (addr string, ok bool)

	// Admit can refuse an inbound connection with ErrRemoved or ErrNameTaken. If it is nil, all
	// peers are admitted.
	Admit func(Hello) error

	// Refused, if set, is called when either side permanently refuses an inbound connection; see
	// Refusal. If the TLS handshake failed, the Hello contains only the caller's host, in Address.
	Refused func(Hello, error)

	Log *slog.Logger // default: discard
}

// A Port is the cluster port. It accepts connections, authenticates both sides, and passes each
// connection to Raft or to the HTTP server.
//
//	accept ─► TLS 1.3 ─► Hello ─► quorate-raft/1 ─► stream layer ─► hashicorp/raft
//	                          └─► h2 ────────────► http.Server ───► Handler
//
// Outbound connections go through the same steps.
type Port struct {
	cfg   Config
	log   *slog.Logger
	id    string
	start string // random token that identifies this process

	listener net.Listener
	stream   *streamLayer
	api      *connQueue
	server   *http.Server
	client   *http.Transport

	ctx        context.Context // canceled by Close
	stop       context.CancelFunc
	running    sync.WaitGroup // goroutines that Run waits for
	handshakes chan struct{}  // semaphore for inbound handshakes
	fatal      chan error     // error that makes Run return

	creds atomic.Pointer[Credentials] // credentials for new connections; replaced by Trust and Renew

	peers connTable
}

// Open binds the port. No connections are accepted until Run is called.
func Open(c Config) (*Port, error) {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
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
		c.Network = TCP{}
	}
	listener, err := c.Network.Listen(c.Listen)
	if err != nil {
		return nil, fmt.Errorf("listen %s (cluster.address): %w", c.Listen, err)
	}
	ctx, stop := context.WithCancel(context.Background())
	l := &Port{
		cfg:        c,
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
	l.api = newConnQueue(listener.Addr())
	l.server = l.newServer()
	l.client = l.newClient()
	return l, nil
}

// Addr returns the address to which the port is bound.
func (l *Port) Addr() net.Addr { return l.listener.Addr() }

// Run accepts connections until ctx is done or Close is called. It returns an error that wraps
// ErrDuplicateID if a peer reports that another process uses this replica's ID.
func (l *Port) Run(ctx context.Context) error {
	l.running.Go(l.acceptLoop)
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

// Close closes all connections and releases the port.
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

// fail makes Run return err, unless an earlier error is pending.
func (l *Port) fail(err error) {
	select {
	case l.fatal <- err:
	default:
	}
}

// localHello returns this replica's current Hello.
func (l *Port) localHello() Hello {
	h := l.cfg.Self()
	h.Start = l.start
	if h.Address == "" {
		h.Address = l.Addr().String()
	}
	return h
}

func (l *Port) acceptLoop() {
	for {
		raw, err := l.listener.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			// A temporary error, such as too many open files or an aborted connection.
			l.log.Debug("failed to accept a connection on the cluster port", "error", err)
			if syncutil.Sleep(l.ctx, 50*time.Millisecond) != nil {
				return
			}
			continue
		}
		select {
		case l.handshakes <- struct{}{}:
		case <-l.ctx.Done():
			raw.Close()
			return
		}
		l.running.Go(func() {
			defer func() { <-l.handshakes }()
			theirs, err := l.handleInbound(raw)
			if err == nil {
				return
			}
			l.log.Debug("cluster connection refused", "source", raw.RemoteAddr().String(), "error", err)
			if Refusal(err) != nil {
				if theirs.Address == "" {
					theirs.Address, _, _ = net.SplitHostPort(raw.RemoteAddr().String())
				}
				l.cfg.Refused(theirs, err)
			}
		})
	}
}

// handleInbound performs the TLS handshake and the Hello exchange on an accepted connection, and
// passes it to Raft or to the HTTP server. It returns the peer's Hello, if one was received, even
// with an error.
func (l *Port) handleInbound(raw net.Conn) (Hello, error) {
	w, err := l.peers.trackConn(raw)
	if err != nil {
		return Hello{}, err
	}
	conn := tls.Server(w, l.creds.Load().tlsConfig(protoRaft, protoAPI))
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	if err := conn.HandshakeContext(l.ctx); err != nil {
		lingeringClose(w)
		return Hello{}, l.creds.Load().translateAlert(err)
	}
	state := conn.ConnectionState()
	w.tlsState = state
	proto := state.NegotiatedProtocol
	if proto == "" {
		w.Close()
		return Hello{}, errors.New("no ALPN protocol")
	}
	theirs, err := exchangeHellos(conn, l.localHello(), func(theirs Hello) error {
		if theirs.ID == l.id && theirs.Start != l.start {
			return fmt.Errorf("%w (%s, %s)", ErrDuplicateID, l.localHello().Name, l.localHello().Address)
		}
		if err := l.checkHello(state, theirs); err != nil {
			return err
		}
		if err := l.cfg.Admit(theirs); err != nil {
			return err
		}
		return l.admitConn(w, theirs, proto)
	})
	if err != nil {
		w.Close()
		return theirs, l.handleHandshakeError(err)
	}
	conn.SetDeadline(time.Time{})
	l.peers.recordPeer(theirs, "")
	if proto == protoRaft {
		l.stream.deliverConn(conn)
	} else {
		l.api.deliverConn(conn)
	}
	return theirs, nil
}

// dial opens a connection to addr for the given ALPN protocol. The want argument is the expected
// replica ID, or "" to accept any replica.
func (l *Port) dial(ctx context.Context, addr, want, proto string) (*tls.Conn, Hello, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	conn, w, err := l.dialTLS(ctx, addr, proto)
	if err != nil {
		return nil, Hello{}, err
	}
	state := conn.ConnectionState()
	w.tlsState = state
	theirs, err := exchangeHellos(conn, l.localHello(), func(theirs Hello) error {
		if want != "" && theirs.ID != want {
			return fmt.Errorf("%w: %s responded instead of %s", ErrWrongReplica, theirs.ID, want)
		}
		if theirs.ID == l.id && theirs.Start != l.start {
			return nil // the peer has our own ID; accept it here, because the listening side refuses the duplicate
		}
		if err := l.checkHello(state, theirs); err != nil {
			return err
		}
		return l.admitConn(w, theirs, proto)
	})
	if err != nil {
		w.Close()
		return nil, Hello{}, &DialError{addr, l.handleHandshakeError(err)}
	}
	conn.SetDeadline(time.Time{})
	l.peers.recordPeer(theirs, addr)
	return conn, theirs, nil
}

// dialTLS connects and performs the TLS handshake. The connection inherits the deadline of ctx.
func (l *Port) dialTLS(ctx context.Context, addr, proto string) (*tls.Conn, *connection, error) {
	raw, err := l.cfg.Network.Dial(ctx, addr)
	if err != nil {
		return nil, nil, &DialError{addr, err}
	}
	w, err := l.peers.trackConn(raw)
	if err != nil {
		return nil, nil, &DialError{addr, err}
	}
	conn := tls.Client(w, l.creds.Load().tlsConfig(proto))
	if deadline, ok := ctx.Deadline(); ok {
		conn.SetDeadline(deadline)
	}
	if err := conn.HandshakeContext(ctx); err != nil {
		w.Close()
		return nil, nil, &DialError{addr, l.creds.Load().translateAlert(err)}
	}
	return conn, w, nil
}

// checkHello performs the checks that apply to both inbound and outbound connections.
func (l *Port) checkHello(state tls.ConnectionState, theirs Hello) error {
	if err := l.creds.Load().checkIdentity(state, theirs.ID); err != nil {
		return err
	}
	if theirs.ID == l.id {
		return ErrSelf
	}
	mine := l.localHello()
	if mine.ClusterID != "" && theirs.ClusterID != "" && mine.ClusterID != theirs.ClusterID {
		return OtherCluster(mine.Name, mine.ClusterID, theirs.Name, theirs.ClusterID)
	}
	return nil
}

// admitConn registers a connection, unless another live process has the same replica ID. An
// existing connection does not prove that its process is alive, because an idle connection does not
// detect a dead peer, so admitConn probes the address of that process.
func (l *Port) admitConn(w *connection, theirs Hello, proto string) error {
	for {
		other, err := l.peers.registerConn(w, theirs, proto)
		if err != nil {
			return err
		}
		if other == nil { // registered; verify the peer again, in case Port.Trust changed the credentials meanwhile
			return l.creds.Load().verifyPeer(w.tlsState)
		}
		if l.isAlive(*other) {
			return fmt.Errorf("%w (%s, %s)", ErrDuplicateID, other.Name, other.Address)
		}
		l.peers.closeMatching(func(w *connection) bool { return w.hello.ID == other.ID && w.hello.Start == other.Start })
	}
}

// isAlive reports whether the process that sent h still responds at its address.
func (l *Port) isAlive(h Hello) bool {
	ctx, cancel := context.WithTimeout(l.ctx, challengeTimeout)
	defer cancel()
	conn, w, err := l.dialTLS(ctx, h.Address, protoAPI)
	if err != nil {
		return false
	}
	defer w.Close()
	// Any response proves liveness, even a refusal.
	now, _ := exchangeHellos(conn, l.localHello(), func(Hello) error { return nil })
	return now.ID == h.ID && now.Start == h.Start
}

// handleHandshakeError translates a TLS alert from the peer into the corresponding local error. If
// the peer reports that this replica's ID is a duplicate, it also makes Run return.
func (l *Port) handleHandshakeError(err error) error {
	err = l.creds.Load().translateAlert(err)
	if _, theirs := errors.AsType[*RefusedError](err); theirs && errors.Is(err, ErrDuplicateID) {
		l.fail(err)
	}
	return err
}

// lingeringClose closes a connection after a failed handshake, first draining its input. With
// unread input, the kernel would send a TCP reset, which could reach the peer before the TLS alert
// that explains the failure.
func lingeringClose(w *connection) {
	defer w.Close()
	if tcp, ok := w.Conn.(*net.TCPConn); ok {
		tcp.CloseWrite()
	}
	w.SetReadDeadline(time.Now().Add(time.Second))
	io.Copy(io.Discard, io.LimitReader(w, 64<<10))
}
