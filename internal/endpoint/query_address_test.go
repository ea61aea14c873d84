package endpoint

import (
	"net/netip"
	"net/url"
	"testing"
)

// Rules compare clients with IPv4 networks, which do not contain IPv4-mapped IPv6 addresses.
func TestMappedAddressIsDecodedAsIPv4(t *testing.T) {
	var request struct {
		Client netip.Addr `query:"client" json:"-"`
	}
	err := DecodeQuery(url.Values{"client": {"::ffff:192.0.2.7"}}, &request)
	if want := netip.MustParseAddr("192.0.2.7"); err != nil || request.Client != want {
		t.Errorf("got %v and the error %v, want %v", request.Client, err, want)
	}
}
