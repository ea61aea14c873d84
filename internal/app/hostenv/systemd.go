package hostenv

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Supervisor is the service manager that started this process and listens to its state:
// systemd, by sd_notify(3). All methods of a nil Supervisor do nothing.
type Supervisor struct {
	conn     *net.UnixConn
	watchdog bool        // it restarts this process if it hears no WATCHDOG=1 for some time
	deaf     atomic.Bool // the last message did not reach it
	log      *slog.Logger
}

// OpenSupervisor connects to the socket that the environment names. It removes the variables,
// because child processes must not write there. If it fails, the replica runs all the same.
func OpenSupervisor(log *slog.Logger) *Supervisor {
	socket, pid := os.Getenv("NOTIFY_SOCKET"), os.Getenv("WATCHDOG_PID")
	v := &Supervisor{log: log, watchdog: os.Getenv("WATCHDOG_USEC") != "" && (pid == "" || pid == strconv.Itoa(os.Getpid()))}
	for _, name := range []string{"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"} {
		os.Unsetenv(name)
	}
	if socket == "" {
		return nil
	}
	var err error
	if v.conn, err = net.DialUnix("unixgram", nil, &net.UnixAddr{Name: socket, Net: "unixgram"}); err != nil { // "@": abstract
		log.Warn("cannot connect to the service manager", "notify_socket", socket, "error", err)
		return nil
	}
	return v
}

// Tell sends assignments such as READY=1. A service manager can be busy while the machine
// starts, so Tell waits up to 5 s.
func (v *Supervisor) Tell(assignments ...string) {
	if v == nil {
		return
	}
	v.conn.SetWriteDeadline(time.Now().Add(5 * time.Second))
	_, err := v.conn.Write([]byte(strings.Join(assignments, "\n")))
	if was := v.deaf.Swap(err != nil); err != nil && !was {
		v.log.Warn("cannot notify the service manager", "what", assignments[0], "error", err)
	}
}

// Alive returns the func that tells the watchdog that this process works. The proxy calls it.
// Nil: there is no watchdog.
func (v *Supervisor) Alive() func() {
	if v == nil || !v.watchdog {
		return nil
	}
	return func() { v.Tell("WATCHDOG=1") }
}

// Reloading says that a reload begins. The caller calls over at its end.
func (v *Supervisor) Reloading() (over func()) {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // fails only for an unknown clock
	v.Tell("RELOADING=1", fmt.Sprintf("MONOTONIC_USEC=%d", now.Nano()/1000))
	return func() { v.Tell("READY=1") }
}

// Stopping says that an orderly stop begins, and how long it may take. That counts instead of
// the unit's TimeoutStopSec.
func (v *Supervisor) Stopping(limit time.Duration) {
	v.Tell("STOPPING=1", fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", limit.Microseconds()))
}

// Follow shows what status returns in `systemctl status`, until ctx ends.
func (v *Supervisor) Follow(ctx context.Context, status func() string) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for last := ""; ; {
		if now := status(); now != last {
			v.Tell("STATUS=" + now)
			last = now
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}
