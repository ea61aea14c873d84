package dnscache

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/oserr"
)

// attemptDelay is how long a dial waits for one address before it also tries the next (RFC 8305,
// section 5).
const attemptDelay = 250 * time.Millisecond

// Dial connects to any address of a host:port. Unlike with net.Dialer, an address that drops
// packets does not use up the time of the others.
func (c *Cache) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	var d net.Dialer
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return d.DialContext(ctx, network, address)
	}
	ips, err := c.Resolve(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	var addresses []string
	for _, ip := range ips {
		addresses = append(addresses, net.JoinHostPort(ip.String(), port))
	}
	conn, err := dialFirst(ctx, addresses, func(ctx context.Context, address string) (net.Conn, error) {
		return d.DialContext(ctx, network, address)
	})
	if !errors.Is(err, context.Canceled) {
		c.RecordDial(host, port, err)
	}
	return conn, err
}

// dialFirst dials the addresses in order, with overlapping attempts, and returns the first
// connection that is established.
func dialFirst(ctx context.Context, addresses []string, dial func(context.Context, string) (net.Conn, error)) (first net.Conn, err error) {
	if len(addresses) == 1 {
		return dial(ctx, addresses[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	results := make(chan result)
	for running := 0; running > 0 || len(addresses) > 0; {
		var next <-chan time.Time
		if len(addresses) > 0 {
			go func(address string) {
				conn, err := dial(ctx, address)
				results <- result{conn, err}
			}(addresses[0])
			running, addresses, next = running+1, addresses[1:], time.After(attemptDelay)
		}
		select {
		case <-next:
		case r := <-results:
			running--
			switch {
			case r.err == nil && first == nil:
				first, err, addresses = r.conn, nil, nil
				cancel()
			case r.err == nil:
				r.conn.Close()
			case first == nil && (err == nil || oserr.Is(err, syscall.EADDRNOTAVAIL)):
				err = r.err // the first error, unless it only means that this host lacks the address family
			}
		}
	}
	return first, err
}
