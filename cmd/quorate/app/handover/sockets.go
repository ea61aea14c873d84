package handover

import (
	"fmt"
	"net"
	"os"
	"slices"

	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
)

// A Socket is a listener that outlives a restart. Clients that connect meanwhile wait in its queue.
type Socket struct {
	Address string `json:"address"`        // as the configuration has it
	Kept    bool   `json:"kept,omitempty"` // systemd has opened it

	Listener net.Listener `json:"-"`
}

// Sockets are the listeners of a replica.
type Sockets []Socket

// Take removes and returns the socket for an address, if there is one.
func (all *Sockets) Take(address string) (Socket, bool) {
	i := slices.IndexFunc(*all, func(s Socket) bool { return s.Address == address })
	if i < 0 {
		i = slices.IndexFunc(*all, func(s Socket) bool { return hostenv.ListensOn(s.Listener, address) })
	}
	if i < 0 {
		return Socket{}, false
	}
	s := (*all)[i]
	*all = slices.Delete(*all, i, i+1)
	return s, true
}

// StillOpen returns the sockets that have not been closed, as those for MCMP are after a divergence.
func (all Sockets) StillOpen() Sockets {
	return slices.DeleteFunc(slices.Clone(all), func(s Socket) bool {
		raw, err := s.Listener.(*net.TCPListener).SyscallConn()
		return err != nil || raw.Control(func(uintptr) {}) != nil
	})
}

// Duplicate returns sockets that stay open when the original ones are closed.
func (all Sockets) Duplicate() (copies Sockets, err error) {
	for _, s := range all {
		file, err := duplicate(s.Listener.(*net.TCPListener))
		if err == nil {
			s.Listener, err = listenerOf(file)
		}
		if err != nil {
			copies.Close()
			return nil, fmt.Errorf("listener %s: %w", s.Address, err)
		}
		copies = append(copies, s)
	}
	return copies, nil
}

// Close closes this process's descriptors of the sockets.
func (all Sockets) Close() {
	for _, s := range all {
		s.Listener.Close()
	}
}

// listenerOf turns a file into a listener, and closes it.
func listenerOf(file *os.File) (net.Listener, error) {
	defer file.Close()
	return net.FileListener(file)
}
