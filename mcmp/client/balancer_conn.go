package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"
)

// State is the state of the Client's relationship with one load balancer.
type State string

const (
	OK    State = "OK"    // every message is sent
	Error State = "ERROR" // the initial state; only INFO is sent, once per period
	Down  State = "DOWN"  // nothing is sent until Reset or Info is called
)

// proxy holds the state of one load balancer and the connection to it.
type proxy struct {
	address string // host:port, also the Host header
	prefix  string
	tls     *tls.Config
	timeout time.Duration
	dial    func(ctx context.Context, network, address string) (net.Conn, error)

	mu    sync.Mutex
	state State // guarded by mu instead of the Client's lock, so that Client.States never waits for I/O

	// The following fields are guarded by the Client's lock.
	conn         net.Conn // nil if not connected
	replies      *replyReader
	local        net.Addr // local address of the latest connection
	outageLogged bool     // the current outage has been logged
}

func newProxy(p Proxy, timeout time.Duration, dial func(context.Context, string, string) (net.Conn, error)) (*proxy, error) {
	host, port, err := net.SplitHostPort(p.Address)
	if err != nil {
		host, port = strings.Trim(p.Address, "[]"), "8000"
	}
	if host == "" {
		return nil, fmt.Errorf("load balancer address %q: must be host:port", p.Address)
	}
	q := &proxy{address: net.JoinHostPort(host, port), timeout: timeout, dial: dial, state: Error}
	if prefix := strings.Trim(p.Prefix, "/"); prefix != "" {
		q.prefix = "/" + prefix
	}
	if strings.ContainsAny(q.address+q.prefix, " \r\n") {
		return nil, fmt.Errorf("load balancer address %q with prefix %q: must not contain spaces or line breaks", p.Address, p.Prefix)
	}
	if p.TLS != nil {
		q.tls = p.TLS.Clone()
		q.tls.ServerName = cmp.Or(q.tls.ServerName, host)
	}
	return q, nil
}

func (p *proxy) currentState() State {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state
}

func (p *proxy) setState(s State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state = s
}

// compareAndSetState sets the state to the second argument if it currently equals the first.
func (p *proxy) compareAndSetState(from, to State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state == from {
		p.state = to
	}
}

// roundTrip sends r and reads the reply. If no status line arrives, because the connection was
// closed, timed out or was refused, it immediately retries once on a new connection. It does not
// retry if the reply is truncated after its first line.
func (p *proxy) roundTrip(ctx context.Context, r request) (reply, error) {
	message := r.encode(p.address, p.prefix)
	rep, begun, err := p.attempt(ctx, message)
	if err != nil && !begun && ctx.Err() == nil {
		p.closeConn()
		rep, _, err = p.attempt(ctx, message)
	}
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return rep, err
}

// attempt sends the message once. The begun result reports whether the first line of a reply was
// read.
func (p *proxy) attempt(ctx context.Context, message []byte) (rep reply, begun bool, err error) {
	if p.conn == nil {
		if err := p.connect(ctx); err != nil {
			return rep, false, err
		}
	}
	conn := p.conn
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := conn.Write(message); err != nil {
		return rep, false, err
	}
	line, err := p.replies.readLine()
	if err != nil {
		return rep, false, unexpectedEOF(err)
	}
	rep, err = p.replies.readAfterFirstLine(line)
	return rep, true, err
}

func (p *proxy) connect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	raw, err := p.dial(ctx, "tcp", p.address)
	if err != nil {
		return err
	}
	var conn net.Conn = timedConn{raw, p.timeout}
	if p.tls != nil {
		secured := tls.Client(conn, p.tls)
		if err := secured.HandshakeContext(ctx); err != nil {
			raw.Close()
			return fmt.Errorf("TLS handshake: %w", err)
		}
		conn = secured
	}
	p.conn = conn
	p.replies = newReplyReader(conn)
	p.local = raw.LocalAddr()
	return nil
}

func (p *proxy) closeConn() {
	if p.conn != nil {
		p.conn.Close()
		p.conn, p.replies = nil, nil
	}
}

// localHost returns the local IP address of the connection to this load balancer.
func (p *proxy) localHost() (string, error) {
	address, ok := p.local.(*net.TCPAddr)
	if !ok {
		return "", fmt.Errorf("no Host is configured and the connection to %s has no IP address", p.address)
	}
	return address.IP.String(), nil
}

// timedConn applies a timeout to each read and write, like Java's socket timeout. A reply that
// trickles in can take longer in total.
type timedConn struct {
	net.Conn
	timeout time.Duration
}

func (c timedConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

func (c timedConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}
