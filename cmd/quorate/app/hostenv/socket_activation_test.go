package hostenv

import (
	"net"
	"testing"
)

// Take matches sockets by address, and treats 0.0.0.0 and :: as equal.
func TestSocketsTake(t *testing.T) {
	var all Sockets
	listen := func(address string) string {
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		all = append(all, socket{l, address})
		_, port, _ := net.SplitHostPort(l.Addr().String())
		return port
	}
	one, every := listen("127.0.0.1:0"), listen(":0")
	for _, x := range []struct {
		address string
		want    bool
	}{
		{"0.0.0.0:" + one, false},
		{"127.0.0.1:" + every, false},
		{"127.0.0.1:0", false},
		{"nonsense", false},
		{"127.0.0.1:" + one, true},
		{"127.0.0.1:" + one, false}, // already taken
		{"0.0.0.0:" + every, true},
	} {
		if l := all.Take(x.address); (l != nil) != x.want {
			t.Errorf("%s takes %v", x.address, l)
		}
	}
	if err := all.Unused(); err != nil {
		t.Error(err)
	}
}
