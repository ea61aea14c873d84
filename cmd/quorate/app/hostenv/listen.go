// Package hostenv provides access to the host environment of a server: listeners, systemd socket
// activation and notifications, and the open file limit.
package hostenv

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/textfmt"
)

// Listen opens a TCP listener. The "key" argument is the configuration key that specifies the
// address. The address can be a virtual IP that currently belongs to another host; the listener
// starts to receive connections when the address moves here.
func Listen(address, key string, log *slog.Logger) (net.Listener, error) {
	l, err := Bind(address, key, nil)
	if !oserr.Is(err, syscall.EADDRNOTAVAIL) {
		return l, err
	}
	if l, free := Bind(address, key, freeBind); free == nil {
		log.Warn("address not on this machine yet", "address", address, "key", key)
		return l, nil
	}
	return nil, err
}

// Bind is like Listen, but fails if the address is not assigned to this host, unless the "control"
// function sets a socket option that allows it.
func Bind(address, key string, control func(network, address string, c syscall.RawConn) error) (net.Listener, error) {
	c := net.ListenConfig{Control: control}
	if strings.HasPrefix(key, "traffic.") {
		// Disable TCP keep-alive, which saves four system calls per connection; the proxy's own
		// timeouts close idle connections.
		c.KeepAlive = -1
	}
	c.SetMultipathTCP(false) // splice(2), TCP_INFO and socket filters do not work with it
	if strings.HasPrefix(address, ":") {
		address = "0.0.0.0" + address
		if l, err := c.Listen(context.Background(), "tcp", address[len("0.0.0.0"):]); err == nil {
			return l, nil
		}
	}
	l, err := c.Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, ExplainListen(err, key, address)
	}
	return l, nil
}

// ExplainListen adds the configuration key to a listen error, and a hint if the port is in use or
// privileged.
func ExplainListen(err error, key, address string) error {
	var op *net.OpError
	if !errors.As(err, &op) || op.Op != "listen" {
		return err
	}
	cause := op.Err
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		cause = call.Err
	}
	err = fmt.Errorf("listen %s (%s): %w", address, key, cause)
	switch {
	case oserr.Is(err, syscall.EADDRINUSE) && strings.HasPrefix(key, "traffic"):
		return textfmt.WithHint(err, "Tomcat and WildFly also use port 8080 by default. Set another address in traffic.listeners")
	case oserr.Is(err, syscall.EADDRINUSE):
		return textfmt.WithHint(err, "Check whether quorate is already running on this host, or set another address")
	case oserr.Is(err, syscall.EACCES):
		return textfmt.WithHint(err, "Ports below 1024 require root or CAP_NET_BIND_SERVICE")
	}
	return err
}
