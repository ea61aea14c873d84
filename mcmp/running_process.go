package mcmp

import (
	"syscall"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/keepalive"
	"github.com/quorate/quorate/internal/localstate"
)

// A process is an application server that runs at least as long as its end of an MCMP connection exists.
type process struct {
	socket  syscall.Conn  // nil if no connection shows that
	address string        // as registered
	ranFor  time.Duration // see Heard.RanFor
}

// processOf returns the process of the worker n, if that owns the sender's connection. An agent or a
// TCP proxy can outlive the worker.
func (x *sender) processOf(n *fsm.Node) process {
	ownsConnection := x.from != nil && !x.isAgent
	if n == nil || !ownsConnection || !hasHost(n, x.source) {
		return process{}
	}
	return process{socket: x.from.socket, address: addressOf(&n.Config)}
}

func (h *lastSeenTracker) recordProcess(r fsm.JVMRoute, p process) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s, ok := h.routes[r]; ok {
		s.process = p
		h.routes[r] = s
	}
}

// ConfirmRunning probes the connection of a worker's last STATUS, without blocking. While it is called
// repeatedly and the same process runs, Heard.RanFor grows about once a second.
func (s *Server) ConfirmRunning(r fsm.JVMRoute) {
	n, h := localstate.Live(s.cfg.Local(), r), s.lastSeen
	h.mu.Lock()
	defer h.mu.Unlock()
	times := h.routes[r]
	if n == nil || times.process.socket == nil || times.process.address != addressOf(&n.Config) {
		return
	}
	acknowledged := keepalive.Probe(times.process.socket)
	times.process.ranFor = max(0, acknowledged.Sub(times.last))
	h.routes[r] = times
}
