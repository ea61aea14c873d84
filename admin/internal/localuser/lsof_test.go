package localuser

import "testing"

func TestOwnerInLsofOutput(t *testing.T) {
	const output = `p100
u0
f7
n127.0.0.1:7302->127.0.0.1:50000
f8
n127.0.0.1:50001->127.0.0.1:7302
p200
u501
f3
n127.0.0.1:50000->127.0.0.1:7302
f4
n127.0.0.1:50001->127.0.0.1:7302
p201
u501
f3
n127.0.0.1:50000->127.0.0.1:7302
p300
u502
f3
n[::1]:50000->[::1]:7302
`
	for _, c := range []struct {
		name, local, remote string
		uid                 int
		found               bool
	}{
		{"two processes of one user", "127.0.0.1:50000", "127.0.0.1:7302", 501, true},
		{"IPv6", "[::1]:50000", "[::1]:7302", 502, true},
		{"shared with root", "127.0.0.1:50001", "127.0.0.1:7302", 0, false},
		{"a prefix of a port", "127.0.0.1:50000", "127.0.0.1:730", 0, false},
		{"not listed", "127.0.0.1:50002", "127.0.0.1:7302", 0, false},
	} {
		if uid, found := ownerInLsofOutput(output, tcpAddress(c.local), tcpAddress(c.remote)); uid != c.uid || found != c.found {
			t.Errorf("%s: user %d, found %t, want %d, %t", c.name, uid, found, c.uid, c.found)
		}
	}
}
