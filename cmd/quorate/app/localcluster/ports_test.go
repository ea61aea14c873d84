package localcluster

import (
	"net"
	"strconv"
	"testing"
)

// Another process tries to reserve a block in the same way, so it must fail for every port that
// this one has handed out.
func TestFreePortsAreReserved(t *testing.T) {
	seen := map[int]bool{}
	for range 2 * blockSize {
		port, err := FreePort(0)
		if err != nil || seen[port] {
			t.Fatalf("port %d, seen before: %t, error %v", port, seen[port], err)
		}
		seen[port] = true
		if l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port-(port-firstPort)%blockSize)); err == nil {
			l.Close()
			t.Fatalf("the block of port %d is not reserved", port)
		}
	}
}
