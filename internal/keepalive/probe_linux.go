package keepalive

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// maxTick is the coarsest resolution of the times in TCP_INFO.
const maxTick = 10 * time.Millisecond

// Probe returns the time of the peer's last acknowledgment, or zero if either side has closed c. It also
// schedules a keep-alive probe within a second, whose result a later call returns. Keep-alive must be enabled on c.
func Probe(c syscall.Conn) (acknowledged time.Time) {
	raw, err := c.SyscallConn()
	if err != nil {
		return time.Time{}
	}
	_ = raw.Control(func(fd uintptr) { // fails if c is closed
		now := time.Now()
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil || info.State != unix.BPF_TCP_ESTABLISHED {
			return
		}
		acknowledged = now.Add(-time.Duration(info.Last_ack_recv)*time.Millisecond - maxTick)
		if info.Probes == 0 { // a quick series of lost probes would end the connection
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 1) // restarts the timer
		}
	})
	return acknowledged
}
