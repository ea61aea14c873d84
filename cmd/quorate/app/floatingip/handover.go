package floatingip

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// maxBlockTime is how long a planned move keeps new connections waiting.
const maxBlockTime = 3 * time.Second

// A handover drains an address for a planned move, in two phases:
//
//  1. Keep-alive is disabled, and the existing connections get Config.DrainTimeout to finish. New
//     connections are still served.
//  2. New connections are blocked, and those from the first phase get maxBlockTime to finish. This
//     usually takes milliseconds.
type handover struct {
	cancel  context.CancelFunc
	done    chan struct{}
	block   atomic.Bool   // the second phase has started
	blocked chan struct{} // closed when new connections are blocked
	drained atomic.Bool
}

func (a *Agent) startHandover(ctx context.Context, ip netip.Addr) *handover {
	ctx, cancel := context.WithCancel(ctx)
	h := &handover{cancel: cancel, done: make(chan struct{}), blocked: make(chan struct{})}
	go func() {
		defer close(h.done)
		existing := map[netip.AddrPort]bool{}
		remotes, _ := a.net.connections(ip)
		for _, remote := range remotes {
			existing[remote] = true
		}
		a.drainUntilClosed(ctx, ip, a.cfg.DrainTimeout, func(remote netip.AddrPort) bool { return existing[remote] })
		h.block.Store(true)
		a.wakeUp()
		select {
		case <-h.blocked:
		case <-ctx.Done():
		}
		a.drainUntilClosed(ctx, ip, min(maxBlockTime, a.cfg.DrainTimeout), func(netip.AddrPort) bool { return true })
		h.drained.Store(true)
		a.wakeUp()
	}()
	return h
}

// drainUntilClosed drains ip until it has no matching connection, or until the timeout. If the
// connections cannot be listed, it waits for the timeout.
func (a *Agent) drainUntilClosed(ctx context.Context, ip netip.Addr, timeout time.Duration, matches func(netip.AddrPort) bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for began := time.Now(); ctx.Err() == nil; {
		poll := time.Now()
		a.cfg.Drain(ip, began)
		if remotes, err := a.net.connections(ip); err == nil && !slices.ContainsFunc(remotes, matches) {
			return
		}
		_ = syncutil.Sleep(ctx, min(max(2*time.Millisecond, time.Since(began)/4), tick)+time.Since(poll))
	}
}

// endHandover stops the draining of ip, if any.
func (a *Agent) endHandover(ip *address) {
	if ip.handover != nil {
		ip.handover.cancel()
		<-ip.handover.done
		ip.handover = nil
		a.cfg.EndDrain(ip.addr, false)
	}
}

// updateBlocked blocks new connections to the addresses in the second phase of a handover, and
// unblocks all others.
func (a *Agent) updateBlocked() {
	var block []netip.Addr
	var started []*handover
	for _, ip := range a.addresses {
		if h := ip.handover; h != nil && h.block.Load() {
			block = append(block, ip.addr)
			if !slices.Contains(a.blocked, ip.addr) {
				started = append(started, h)
			}
		}
	}
	if slices.Equal(block, a.blocked) {
		return
	}
	if err := a.net.blockConnections(block); err != nil {
		a.cfg.Log.Warn("new connections to a floating IP cannot be blocked", "error", err)
	}
	a.blocked = block
	for _, h := range started {
		close(h.blocked)
	}
}

// HandOverTimeout returns the longest time that HandOver takes.
func (a *Agent) HandOverTimeout() time.Duration {
	if !slices.ContainsFunc(a.status.Load().Addresses, func(s AddressStatus) bool { return s.Holds }) {
		return 0
	}
	return a.cfg.DrainTimeout + maxBlockTime + contactTimeout
}

// HandOver moves this replica's addresses to other replicas, for a graceful shutdown. It returns when
// they hold the addresses. An address that no other replica can take stays until Run returns.
func (a *Agent) HandOver(ctx context.Context) {
	a.stopping.Store(true)
	ctx, cancel := context.WithTimeout(ctx, a.HandOverTimeout())
	defer cancel()
	a.wakeUp()
	for {
		own := a.status.Load()
		moving := slices.ContainsFunc(own.Addresses, func(s AddressStatus) bool { return s.Draining || s.HandedTo != "" })
		if (own.Stopping && !moving) || syncutil.Sleep(ctx, tick/5) != nil {
			return
		}
	}
}
