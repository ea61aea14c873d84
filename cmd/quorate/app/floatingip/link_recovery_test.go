package floatingip

import (
	"testing"
	"testing/synctest"
	"time"
)

// A switch port starts to forward some time after the link has come up.
func TestRecoveredLinkDoesNotTakeTheAddressBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSimulation(t, address4)
		first := s.holderAfter(5*time.Second, address4)
		s.do(func() { first.linkDown = true })
		second := s.holderAfter(5*time.Second, address4)
		s.do(func() { first.carrier = true })
		time.Sleep(1500 * time.Millisecond)
		s.do(func() { first.linkDown = false })
		if got := s.holderAfter(5*time.Second, address4); got != second {
			t.Errorf("the holder is %s, want %s", got, second)
		}
		if takes := first.agent.Status().Address(address4.String()).Takes; takes != 1 {
			t.Errorf("%s acquired the address %d times, want once", first, takes)
		}
	})
}
