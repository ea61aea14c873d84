package proxy

import (
	"errors"
	"time"

	"github.com/quorate/quorate/internal/worker/eligibility"
)

// A TCP client keeps its connection for as long as it can, so a pool would never leave a worker by itself. The replica
// therefore resets the connections of a worker that another has superseded, or that is held.

// TCPHoldGrace is how long the connections of a held TCP worker stay open.
const TCPHoldGrace = 10 * time.Second

// A Closing orders the reset of a TCP worker's connections.
type Closing struct {
	Worker string `json:"worker"`
	Reason string `json:"reason"`
}

// sweepConnections resets the connections that must end. Any goroutine can call it.
func (p *Proxy) sweepConnections() {
	var list []Closing
	for t := range p.workers.tcpTargets {
		if reason := p.whyConnectionsEnd(t); reason != "" && t.node.InFlight() > 0 {
			list = append(list, Closing{t.node.Route, reason})
		}
	}
	if len(list) == 0 {
		return
	}
	p.CloseConnections(list)
	if p.cfg.OnClosing != nil {
		p.cfg.OnClosing(list)
	}
}

// whyConnectionsEnd returns why the connections of a TCP worker must end now, or "".
func (p *Proxy) whyConnectionsEnd(t *target) string {
	table, record := p.Table(), t.node.Record()
	isHeld := func(o eligibility.Obstacles) bool { return o.Has(eligibility.Held) }
	if table.ObstaclesOn(table.State(), record).Any(record, isHeld) {
		now := time.Now()
		t.heldSince.CompareAndSwap(nil, &now)
	} else {
		t.heldSince.Store(nil)
	}
	if since := t.heldSince.Load(); since != nil && time.Since(*since) >= TCPHoldGrace {
		return "the worker is held"
	}
	if c := table.TCPContext(t.node); c != nil {
		if h := c.Health(); h != nil && h.Superseded {
			return "the worker fails its health check, and another passes it"
		}
	}
	return ""
}

// CloseConnections resets the connections of the listed workers, and logs their number.
func (p *Proxy) CloseConnections(list []Closing) {
	for _, c := range list {
		cause, closed := errors.New(c.Reason), 0
		p.streams.each(func(x *exchange) {
			if t := x.trip.tunnel; t != nil && t.TCP && x.result.worker == c.Worker && t.Reset(cause) {
				closed++
			}
		})
		if closed > 0 {
			p.log.Info("client connections closed", "connections", closed, "reason", c.Reason, "worker", c.Worker)
		}
	}
}
