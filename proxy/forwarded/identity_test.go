package forwarded_test

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
)

// find returns the origin of a request that a trusted proxy at 127.0.0.1 has sent with these header lines.
func find(t *testing.T, lines ...string) *forwarded.Origin {
	h := parse(t, "inner", lines, true)
	h.peer.Addr = netip.MustParseAddr(h.peer.Address)
	o := new(forwarded.Origin)
	o.Find(&h.req, h.buffer, &h.peer, h.proxies)
	return o
}

func TestAddressForAccessControl(t *testing.T) {
	const client, unknown = "203.0.113.7", "invalid IP"
	for line, want := range map[string]string{
		`Forwarded: for=203.0.113.7;x="a, for=10.0.0.1"`:      client,
		`Forwarded: for=203.0.113.7;x="a\", for=10.0.0.1;\\"`: client,
		`Forwarded: x="\\";for=203.0.113.7`:                   client,
		`Forwarded: ;for="203.0.113.7:_port";;by=_edge;`:      client,
		`Forwarded: ,for=203.0.113.7, ,,for=127.0.0.2,`:       client,
		`Forwarded: for=[2001:db8::1]:80;host=a:8443`:         "2001:db8::1",
		`Forwarded: proto=https`:                              "127.0.0.1",
		`Forwarded: for=10.0.0.1, proto=https`:                "127.0.0.1",
		`Forwarded: for=127.0.0.2`:                            "127.0.0.2",
		`Forwarded: for=10.0.0.1, for=unknown`:                unknown,
		`Forwarded: for=10.0.0.1, for=_hidden`:                unknown,
		`Forwarded: for=10.0.0.1, for=""`:                     unknown,
		`Forwarded: for=10.0.0.1, for=`:                       unknown,
		`Forwarded: for=10.0.0.1, for="203.0.113.7`:           unknown,
		`Forwarded: for=10.0.0.1, for=203.0.113.7;x="\"`:      unknown,
		`Forwarded: for=10.0.0.1, 203.0.113.7`:                unknown,
		`Forwarded: for=10.0.0.1;for=203.0.113.7`:             unknown,
		`Forwarded: for=10.0.0.1 for=203.0.113.7`:             unknown,
		`Forwarded: for=10.0.0.1;x=", for=127.0.0.2`:          unknown,
		`X-Forwarded-For: 203.0.113.7, ,127.0.0.2`:            client,
		`X-Forwarded-For: fe80::1%eth0`:                       "fe80::1",
		`X-Forwarded-For: 10.0.0.1, unknown`:                  unknown,
		`X-Forwarded-For: 10.0.0.1, unknown, 127.0.0.2`:       unknown,
		`X-Forwarded-For: 10.0.0.1: 203.0.113.7`:              unknown,
		`X-Forwarded-For: 10.0.0.1% 203.0.113.7`:              unknown,
		`X-Forwarded-For: [10.0.0.1] 203.0.113.7`:             unknown,
		`X-Forwarded-For: [10.0.0.1`:                          unknown,
		`X-Forwarded-For: "10.0.0.1`:                          unknown,
	} {
		if got := find(t, line).Addr.String(); got != want {
			t.Errorf("%s: the client is %s, want %s", line, got, want)
		}
	}
}

// checkPrefix verifies that a client cannot change the origin by sending the given prefix as the
// start of a forwarding header. Trusted proxies either append to the client's header line or add a
// line of their own; both cases are checked.
func checkPrefix(t *testing.T, prefix string) {
	for _, appended := range [][]string{
		{"Forwarded: for=203.0.113.7;proto=http;host=shop.example"},
		{`Forwarded: for="203.0.113.7:4711";host="shop.example"`},
		{`Forwarded: host="shop.example";for=203.0.113.7, for="127.0.0.2";proto=https`},
		{"X-Forwarded-For: 203.0.113.7", "X-Forwarded-Host: shop.example", "X-Forwarded-Proto: http", "X-Forwarded-Port: 80"},
		{"X-Forwarded-For: 203.0.113.7, 127.0.0.2", "X-Forwarded-Host: shop.example, inner", "X-Forwarded-Proto: http, https"},
	} {
		var extended, added []string
		for _, line := range appended {
			name, value, _ := strings.Cut(line, ": ")
			extended = append(extended, name+": "+prefix+", "+value)
			added = append(added, name+": "+prefix, line)
		}
		for _, lines := range [][]string{extended, added} {
			o := find(t, lines...)
			if o.Addr.String() != "203.0.113.7" || o.Address != "203.0.113.7" || o.Host != "shop.example" || o.HTTPS || o.AskedPort != "80" {
				t.Fatalf("%q: client %s, %s://%s, port %s", lines, o.Addr, o.Scheme(), o.Host, o.AskedPort)
			}
			if sent := string(o.AppendForwarded(nil)); !strings.Contains(sent, `\`) && strings.Count(sent, `"`)%2 == 1 {
				t.Fatalf("%q: the worker receives an open quote: %s", lines, sent)
			}
		}
	}
}

func TestClientPrefixNeverChangesOrigin(t *testing.T) {
	pieces := []string{`"`, `"`, `\`, `\"`, ",", ";", "=", " ", "\t", "[", "]", ":", "%", "for=", "x=", `x="`, "for=10.0.0.1",
		"for=127.0.0.9", "10.0.0.1", "127.0.0.9", "unknown", "proto=https", "https", "443", "host=other.example", "é"}
	random := rand.New(rand.NewPCG(7239, 1))
	for range 3000 {
		var prefix strings.Builder
		for range random.IntN(10) {
			prefix.WriteString(pieces[random.IntN(len(pieces))])
		}
		checkPrefix(t, prefix.String())
	}
}

func FuzzClientPrefix(f *testing.F) {
	for _, seed := range []string{"", `for=10.0.0.1;x="`, `for="\`, `for="[::1]:80";proto=https,,`, "10.0.0.1, ["} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, prefix string) {
		if !http1.ValidFieldValue(prefix) {
			return
		}
		checkPrefix(t, prefix)
		for _, name := range []string{"Forwarded: ", "X-Forwarded-For: "} {
			o := find(t, name+prefix)
			if a, err := netip.ParseAddr(o.Address); err != nil || (o.Addr.IsValid() && o.Addr != a.Unmap()) {
				t.Fatalf("%s%s: Address is %q, Addr is %s", name, prefix, o.Address, o.Addr)
			}
		}
	})
}
