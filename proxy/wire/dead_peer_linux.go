package wire

import (
	"time"

	"golang.org/x/sys/unix"
)

// peerLiveness is the state that Lost keeps between calls.
type peerLiveness struct {
	checked     uint64    // Conn.written at the last time when the peer had acknowledged all data
	silentSince time.Time // when the peer stopped sending ACKs; zero while it is responsive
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
	p, written := &c.liveness, c.written.Load()
	if p.silentSince.IsZero() && p.checked == written {
		return false
	}
	var info *unix.TCPInfo
	if err := c.raw.Control(func(fd uintptr) {
		info, _ = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	}); err != nil || info == nil {
		return false // the socket is closed, or TCP_INFO is unavailable
	}
	if info.Retransmits+info.Probes < minRetransmits {
		p.silentSince = time.Time{}
		if info.Unacked == 0 && info.Notsent_bytes == 0 {
			p.checked = written
		}
		return false
	}
	now := time.Now()
	heard := now.Add(-time.Duration(info.Last_ack_recv) * time.Millisecond)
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
