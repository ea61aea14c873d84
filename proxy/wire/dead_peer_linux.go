package wire

import (
	"time"

	"golang.org/x/sys/unix"
)

// path is what Lost has seen so far.
type path struct {
	checked uint64    // value of written when everything had been acknowledged
	silent  time.Time // since when the peer's kernel answers nothing; zero: it answers
}

// tries is how often the kernel has to send something again, so that one lost packet is no sign.
const tries = 2

// Lost reports whether the peer's host cannot be reached any more: for limit its kernel has answered
// nothing of what was sent again and again. A peer that does not read is not lost, because its kernel
// answers. TCP_USER_TIMEOUT does not know the difference.
//
// Call it again and again while something is awaited, from one goroutine at a time. It costs next to
// nothing if nothing was written since everything was acknowledged. A connection from an address that
// this machine had before is lost at once.
func (c *Conn) Lost(limit time.Duration) bool {
	p, written := &c.path, c.written.Load()
	if p.silent.IsZero() && p.checked == written {
		return false
	}
	var info *unix.TCPInfo
	if err := c.raw.Control(func(fd uintptr) {
		info, _ = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	}); err != nil || info == nil {
		return false // closed, or the kernel does not say
	}
	if info.Retransmits+info.Probes < tries {
		p.silent = time.Time{}
		if info.Unacked == 0 && info.Notsent_bytes == 0 {
			p.checked = written
		}
		return false
	}
	now := time.Now()
	heard := now.Add(-time.Duration(info.Last_ack_recv) * time.Millisecond)
	switch {
	case p.silent.IsZero():
		p.silent = now // not heard: the connection may have been idle before
	case heard.After(p.silent):
		p.silent = heard
	}
	return now.Sub(p.silent) >= limit || c.Orphaned()
}
