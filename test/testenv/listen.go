package testenv

import (
	"net"
	"testing"
)

// Listen listens on a free port of the loopback address. On Linux, the port stays reserved until the test ends.
// After Close, it thus refuses connections until the test listens on it again, and no other test gets it.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", reserveAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	return l
}
