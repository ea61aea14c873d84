package hostenv

import (
	"fmt"
	"net"
	"slices"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/quorate/quorate/internal/textfmt"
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
	i := slices.IndexFunc(*all, func(s socket) bool { return ListensOn(s, address) })
	if i < 0 {
		return nil
	}
	l := (*all)[i].Listener
	*all = slices.Delete(*all, i, i+1)
	return l
}

// ListensOn reports whether l has the address, which is written as in the configuration.
func ListensOn(l net.Listener, address string) bool {
	want, err := net.ResolveTCPAddr("tcp", address)
	a, isTCP := l.Addr().(*net.TCPAddr)
	if err != nil || !isTCP || a.Port != want.Port {
		return false // a subsequent Listen reports an invalid address
	}
	return a.IP.Equal(want.IP) || (isWildcard(a.IP) && isWildcard(want.IP))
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
