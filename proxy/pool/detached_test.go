package pool

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestDialIgnoresTheLimitAndRefusesALoop(t *testing.T) {
	address := testenv.Listen(t).Addr().String()
	p := New(Config{Address: address, MaxConnections: 1})
	defer p.Close()
	for range 3 {
		c, err := p.Dial(func(netip.AddrPort) bool { return false }, false, func() {})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Drop(c, false)
	}
	if open := p.Stats().Open; open != 0 {
		t.Errorf("the pool counts %d connections", open)
	}
	if _, err := p.Dial(func(to netip.AddrPort) bool { return to.String() == address }, false, func() {}); !errors.Is(err, ErrLoop) {
		t.Errorf("from the worker's own address: %v", err)
	}
}
