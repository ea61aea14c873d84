//go:build unix

package hostenv

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// RunMain calls the main function of the process and returns its exit code. On Windows, it first
// connects to the service control manager or sets up the console.
func RunMain(main func(context.Context) int) int { return main(context.Background()) }

// NotifyReload relays the system's requests to reload the configuration (SIGHUP) and to reopen the
// log files (SIGUSR1), until signal.Stop is called.
func NotifyReload(reload, reopenLogs chan<- os.Signal) {
	signal.Notify(reload, syscall.SIGHUP)
	signal.Notify(reopenLogs, syscall.SIGUSR1)
}

// nativeSupervisor returns nil, because systemd is found through NOTIFY_SOCKET.
func nativeSupervisor() func(assignments []string) error { return nil }
