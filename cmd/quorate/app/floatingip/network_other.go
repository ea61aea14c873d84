//go:build !linux

package floatingip

import (
	"errors"
	"net"
	"net/netip"
)

// unsupportedNetwork has no links, so an Agent never calls the methods that it lacks.
type unsupportedNetwork struct{ network }

func newNetwork([]net.Listener) network { return unsupportedNetwork{} }

func (unsupportedNetwork) links() ([]link, error) {
	return nil, errors.New("floating IP addresses require Linux")
}
func (unsupportedNetwork) receive() []packet                   { return nil }
func (unsupportedNetwork) blockConnections([]netip.Addr) error { return nil }
func (unsupportedNetwork) watchTraffic([]int) []int            { return nil }
func (unsupportedNetwork) close()                              {}
