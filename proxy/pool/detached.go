package pool

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/quorate/quorate/proxy/wire"
)

// ErrLoop is the cause of a DialError if the worker's address is that of one of the replica's own listeners.
var ErrLoop = errors.New("the worker's address is that of quorate's own listener")

// Dial returns a new connection that is never shared, and does not count towards MaxConnections. The caller must
// Drop it. isOwn recognizes the addresses that cause ErrLoop, and writesAtOnce is as for
// wire.Dial. If a third of the timeout passes, Dial calls whenSlow on another goroutine. The error is a [*DialError].
func (p *Pool) Dial(isOwn func(netip.AddrPort) bool, writesAtOnce bool, whenSlow func()) (*Conn, error) {
	slow := time.AfterFunc(p.cfg.ConnectTimeout/3, whenSlow)
	defer slow.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), p.cfg.ConnectTimeout)
	defer cancel()
	to, err := p.resolveDestination(ctx, netip.Addr{})
	if err != nil {
		return nil, p.dialError(err)
	}
	if slices.ContainsFunc(to.list, func(a netip.Addr) bool { return isOwn(netip.AddrPortFrom(a.Unmap(), to.port)) }) {
		return nil, p.dialError(ErrLoop)
	}
	c, err := p.connectTo(ctx, to, "", func(ctx context.Context, to netip.AddrPort) (wire.Socket, error) {
		return wire.Dial(ctx, to, writesAtOnce)
	})
	if err != nil {
		return nil, err
	}
	c.detached = true
	c.handOut()
	return c, nil
}
