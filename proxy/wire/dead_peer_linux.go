package wire

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// peerLiveness is the state that Lost keeps between calls.
type peerLiveness struct {
	checked     uint64    // Conn.written at the last time when the peer had acknowledged all data
	silentSince time.Time // when the peer stopped sending ACKs; zero while it is responsive
	query       *tcpQuery // allocated on first use
}

// A tcpQuery reads the part of TCP_INFO that Lost needs, without allocating.
type tcpQuery struct {
	run        func(fd uintptr)
	unanswered uint8         // retransmissions and probes since the last ACK
	pending    bool          // data is unsent or unacknowledged
	lastAck    time.Duration // the time since the last ACK
}

func (q *tcpQuery) read(fd uintptr) {
	var info unix.TCPInfo
	size := uint32(unix.SizeofTCPInfo)
	if _, _, e := unix.RawSyscall6(unix.SYS_GETSOCKOPT, fd, unix.IPPROTO_TCP, unix.TCP_INFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0); e == 0 {
		q.unanswered = info.Retransmits + info.Probes
		q.pending = info.Unacked > 0 || info.Notsent_bytes > 0
		q.lastAck = time.Duration(info.Last_ack_recv) * time.Millisecond
	}
}

// Unacknowledged reports whether Lost has to be called again, because it has not yet seen the peer
// acknowledge everything that was written. Only the goroutine that calls Lost may call it.
func (c *Conn) Unacknowledged() bool {
	return !c.liveness.silentSince.IsZero() || c.liveness.checked != c.written.Load()
}

// minRetransmits is the number of unanswered retransmissions or probes after which a peer is
// considered unresponsive. A single lost packet is not enough.
const minRetransmits = 2

// Lost reports whether the peer's host is unreachable, meaning that it has not acknowledged any
// retransmission within the given time limit. A peer that merely stops reading is not lost, because
// its kernel still acknowledges window probes. TCP_USER_TIMEOUT cannot distinguish the two cases.
//
// Call Lost periodically while waiting for the peer, from one goroutine at a time. It makes no
// system call if nothing has been written since all data was acknowledged. If the connection's
// local address has been removed from this host, Lost returns true without waiting for the time
// limit.
func (c *Conn) Lost(limit time.Duration) bool {
	if !c.Unacknowledged() {
		return false
	}
	p, written := &c.liveness, c.written.Load()
	if p.query == nil {
		p.query = new(tcpQuery)
		p.query.run = p.query.read
	}
	q := p.query
	*q = tcpQuery{run: q.run}
	_ = c.raw.Control(q.run) // nothing is pending if the socket is closed or TCP_INFO is unavailable
	if q.unanswered < minRetransmits {
		p.silentSince = time.Time{}
		if !q.pending {
			p.checked = written
		}
		return false
	}
	now := time.Now()
	heard := now.Add(-q.lastAck)
	switch {
	case p.silentSince.IsZero():
		// Measure the silence from now. The last ACK may be old merely because the connection was
		// idle.
		p.silentSince = now
	case heard.After(p.silentSince):
		p.silentSince = heard
	}
	return now.Sub(p.silentSince) >= limit || c.Orphaned()
}
