package hostenv

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
)

// A listener can be opened on a virtual IP that currently belongs to another host.
func TestListenOnUnassignedAddress(t *testing.T) {
	addresses := []string{"192.0.2.100:0"}
	if l, err := net.Listen("tcp6", "[::1]:0"); err == nil {
		l.Close()
		addresses = append(addresses, "[2001:db8::100]:0")
	}
	for _, address := range addresses {
		if l, err := Bind(address, "traffic.listeners[0]", nil); err == nil {
			l.Close() // net.ipv4.ip_nonlocal_bind is set, so there is nothing to test
			continue
		} else if !errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Fatalf("%s: %v", address, err)
		}
		var said strings.Builder
		l, err := Listen(address, "traffic.listeners[0]", slog.New(slog.NewTextHandler(&said, nil)))
		if err != nil {
			t.Errorf("%s: %v", address, err)
			continue
		}
		l.Close()
		if !strings.Contains(said.String(), "address not on this machine yet") || !strings.Contains(said.String(), "traffic.listeners[0]") {
			t.Errorf("%s: the log says %q", address, said.String())
		}
	}
}
