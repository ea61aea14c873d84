package hostenv

import (
	"fmt"
	"net"
	"slices"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// Sockets are the listeners inherited through socket activation (sd_listen_fds(3)). The service
// manager keeps them open, so a client that connects during a restart is served by the next
// process.
type Sockets []socket

type socket struct {
	net.Listener
	name string // the systemd unit's name, or its FileDescriptorName= setting
}

// InheritedSockets takes ownership of the inherited sockets. It unsets their environment variables
// so that child processes do not see them.
func InheritedSockets() (Sockets, error) {
	var all Sockets
	for _, file := range activation.Files(true) {
		l, err := net.FileListener(file) // duplicates the descriptor
		file.Close()
		if err != nil {
			return nil, fmt.Errorf("socket %s: %w", file.Name(), err)
		}
		all = append(all, socket{l, file.Name()})
	}
	return all, nil
}

// Take removes and returns the socket that listens on address, or returns nil if there is none.
func (all *Sockets) Take(address string) net.Listener {
	want, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil // the caller's subsequent Listen reports the invalid address
	}
	for i, s := range *all {
		a, ok := s.Addr().(*net.TCPAddr)
		if !ok || a.Port != want.Port {
			continue
		}
		if a.IP.Equal(want.IP) || (isWildcard(a.IP) && isWildcard(want.IP)) {
			*all = slices.Delete(*all, i, i+1)
			return s.Listener
		}
	}
	return nil
}

func isWildcard(ip net.IP) bool { return ip == nil || ip.IsUnspecified() }

// Unused returns an error if a socket has not been taken, because its clients would never get a
// response.
func (all Sockets) Unused() error {
	if len(all) == 0 {
		return nil
	}
	s := all[0]
	return textfmt.WithHint(fmt.Errorf("socket %s (%s): address is not in traffic.listeners", s.Addr(), s.name),
		"Each ListenStream= in the socket unit must match an address in traffic.listeners. Other ports cannot use socket activation")
}
