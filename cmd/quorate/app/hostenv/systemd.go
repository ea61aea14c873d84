package hostenv

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/quorate/quorate/internal/syncutil"
)

// Supervisor reports the state of this process to systemd through sd_notify(3), or to the service
// control manager of Windows. The methods of a nil Supervisor do nothing.
type Supervisor struct {
	send        func(assignments []string) error
	watchdog    bool        // systemd restarts the process unless it receives WATCHDOG=1 regularly
	environment []string    // see Environment
	muted       atomic.Bool // another process is the service's main process
	failing     atomic.Bool // the last notification failed
	log         *slog.Logger
}

// OpenSupervisor connects to NOTIFY_SOCKET and unsets the related environment variables so that
// child processes cannot use the socket. It returns nil if there is no socket or the connection
// fails; the replica runs either way.
func OpenSupervisor(log *slog.Logger) *Supervisor {
	if send := nativeSupervisor(); send != nil {
		return &Supervisor{send: send, log: log}
	}
	timeout, _ := daemon.SdWatchdogEnabled(true) // 0 if the variables are invalid
	v := &Supervisor{log: log, watchdog: timeout > 0}
	// daemon.SdNotify would leave the variable to child processes, and write without a deadline. It also
	// opens a socket for each message, so the watchdog would kill a replica that is out of descriptors.
	socket := os.Getenv("NOTIFY_SOCKET")
	os.Unsetenv("NOTIFY_SOCKET")
	if socket == "" {
		return nil
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: socket, Net: "unixgram"}) // a leading "@" denotes an abstract socket
	if err != nil {
		log.Warn("cannot connect to the service manager", "notify_socket", socket, "error", err)
		return nil
	}
	v.environment = []string{"NOTIFY_SOCKET=" + socket}
	if v.watchdog {
		v.environment = append(v.environment, fmt.Sprintf("WATCHDOG_USEC=%d", timeout.Microseconds()))
	}
	v.send = func(assignments []string) error {
		conn.SetWriteDeadline(time.Now().Add(5 * time.Second))
		_, err := conn.Write([]byte(strings.Join(assignments, "\n")))
		return err
	}
	return v
}

// Tell sends assignments such as READY=1. It waits up to five seconds, because the service manager
// can be busy during boot.
func (v *Supervisor) Tell(assignments ...string) {
	if v == nil || v.muted.Load() {
		return
	}
	err := v.send(assignments)
	if was := v.failing.Swap(err != nil); err != nil && !was {
		v.log.Warn("cannot notify the service manager", "what", assignments[0], "error", err)
	}
}

// Environment returns the variables with which a successor reaches the service manager.
func (v *Supervisor) Environment() []string {
	if v == nil {
		return nil
	}
	return v.environment
}

// HandOver makes another process the service's main process.
func (v *Supervisor) HandOver(pid int) {
	v.Tell(fmt.Sprintf("MAINPID=%d", pid))
	v.SetMuted(true)
}

// SetMuted stops or resumes all notifications. systemd accepts them only from the main process.
func (v *Supervisor) SetMuted(muted bool) {
	if v != nil {
		v.muted.Store(muted)
	}
}

// Alive returns the function that the proxy calls to reset the watchdog, or nil if the watchdog is
// disabled.
func (v *Supervisor) Alive() func() {
	if v == nil || !v.watchdog {
		return nil
	}
	return func() { v.Tell("WATCHDOG=1") }
}

// Reloading reports the start of a reload. The caller must call the returned function when the
// reload is complete.
func (v *Supervisor) Reloading() (over func()) {
	v.Tell("RELOADING=1", daemon.SdNotifyMonotonicUsec())
	return func() { v.Tell("READY=1") }
}

// Stopping reports the start of a graceful shutdown and its maximum duration, which overrides the
// unit's TimeoutStopSec.
func (v *Supervisor) Stopping(limit time.Duration) {
	v.Tell("STOPPING=1", fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", limit.Microseconds()))
}

// Follow publishes the text that the status function returns, for display by `systemctl status`,
// until ctx is canceled.
func (v *Supervisor) Follow(ctx context.Context, status func() string) error {
	last := ""
	for range syncutil.Every(ctx, time.Second) {
		if now := status(); now != last {
			v.Tell("STATUS=" + now)
			last = now
		}
	}
	return ctx.Err()
}
