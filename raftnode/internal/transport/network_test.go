package transport

import (
	"net"
	"testing"

	"github.com/quorate/quorate/test/dnstest"
)

func TestPeerIsReachedWhileDNSFails(t *testing.T) {
	dnstest.CheckOutage(t, func(address string) error {
		conn, err := TCP{}.Dial(t.Context(), address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func TestDialErrorNamesDNS(t *testing.T) {
	err := &DialError{"lb2:7300", &net.DNSError{Name: "lb2", Err: "i/o timeout", IsTimeout: true}}
	if want := "lb2:7300: DNS lookup lb2: i/o timeout"; err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}
