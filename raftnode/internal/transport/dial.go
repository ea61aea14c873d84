package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/oserr"
)

// dialID connects to the replica with the given ID. It tries the address from Config.Lookup, then
// the addresses known from earlier connections. Each attempt gets an equal share of the remaining
// time.
func (l *Port) dialID(ctx context.Context, id, proto string) (*tls.Conn, error) {
	addrs := l.candidateAddresses(id)
	if len(addrs) == 0 {
		return nil, &DialError{id, errors.New("no address known")}
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	var first error
	for i, addr := range addrs {
		left := time.Until(deadline)
		try, cancel := context.WithTimeout(ctx, left/time.Duration(len(addrs)-i))
		conn, _, err := l.dial(try, addr, id, proto)
		cancel()
		if err == nil {
			return conn, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

// Greet performs a handshake with a replica and closes the connection. It returns nil if both sides
// accepted each other. A permanent refusal (see Refusal) is an error, but still proves that the
// replica is running.
func (l *Port) Greet(ctx context.Context, id string) error {
	conn, err := l.dialID(ctx, id, protoAPI)
	if err != nil {
		return err
	}
	conn.NetConn().Close()
	return nil
}

func (l *Port) candidateAddresses(id string) []string {
	var list []string
	if addr, ok := l.cfg.Lookup(id); ok {
		list = append(list, addr)
	}
	for _, addr := range l.peers.knownAddresses(id) {
		if addr != "" && !slices.Contains(list, addr) {
			list = append(list, addr)
		}
	}
	return list
}

// A DialError reports a failure to connect. It wraps both ErrUnreachable and the cause.
type DialError struct {
	Address string
	cause   error
}

// Error returns a short message such as "10.0.0.13:7300: connection refused".
func (e *DialError) Error() string {
	why := e.cause.Error()
	if errno, ok := oserr.Errno(e.cause); ok {
		why = errno.Error()
	}
	if timeout, ok := errors.AsType[net.Error](e.cause); errors.Is(e.cause, os.ErrDeadlineExceeded) || (ok && timeout.Timeout()) {
		why = "timeout"
	}
	if dns, ok := errors.AsType[*net.DNSError](e.cause); ok {
		why = "DNS " + dns.Error()
	}
	return e.Address + ": " + why
}

func (e *DialError) Unwrap() []error { return []error{ErrUnreachable, e.cause} }
