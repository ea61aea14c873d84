package forwarded_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/forwarded/forwardedtest"
	"github.com/quorate/quorate/proxy/http1"
)

// head is a parsed request together with its peer.
type head struct {
	req     http1.Request
	buffer  []byte
	peer    forwarded.Peer
	proxies []netip.Prefix
}

func parse(t *testing.T, host string, sends []string, trusted bool) *head {
	h := &head{buffer: []byte("GET / HTTP/1.1\r\nHost: " + host + "\r\n" + strings.Join(append(sends, ""), "\r\n") + "\r\n")}
	if n, err := h.req.Parse(h.buffer, http1.Limits{}); n != len(h.buffer) || err != nil {
		t.Fatal(n, err)
	}
	h.peer = forwarded.Peer{Address: "127.0.0.1", Trusted: trusted}
	h.proxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	return h
}

func TestOnlyTrustedProxyCanSetOrigin(t *testing.T) {
	text := func(o forwarded.Origin) string {
		return fmt.Sprint(o.Address, " ", o.Port, " ", o.Scheme(), " ", o.Host, " ", o.AskedPort, " ", o.Agreed)
	}
	for _, trusted := range []bool{true, false} {
		for _, front := range forwardedtest.Fronts {
			h := parse(t, front.Host, front.Sends, trusted)
			var o forwarded.Origin
			o.Find(&h.req, h.buffer, &h.peer, h.proxies)
			if got, want := text(o), text(front.Want(trusted)); got != want {
				t.Errorf("%s, trusted %t:\n%s, want\n%s", front.Name, trusted, got, want)
			}
			if got, want := string(o.AppendForwarded(nil)), "Forwarded: "+front.Forwarded(trusted); !strings.HasPrefix(got, want) {
				t.Errorf("%s, trusted %t:\n%s, want\n%s", front.Name, trusted, got, want)
			}
		}
	}
}

// AppendXForwarded writes the expected X-Forwarded-* headers, both for a trusted and for an
// untrusted peer.
func TestAppendXForwarded(t *testing.T) {
	for _, c := range []struct {
		trusted bool
		want    string
	}{
		{true, "X-Forwarded-For: 203.0.113.7, 127.0.0.2, 127.0.0.1\r\nX-Forwarded-Host: shop.example\r\n" +
			"X-Forwarded-Proto: https\r\nX-Forwarded-Port: 443\r\nX-Forwarded-Server: lb1\r\n"},
		{false, "X-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Host: shop.example\r\n" +
			"X-Forwarded-Proto: http\r\nX-Forwarded-Port: 80\r\nX-Forwarded-Server: lb1\r\n"},
	} {
		h := parse(t, "shop.example", []string{"X-Forwarded-For: 203.0.113.7:52311, 127.0.0.2", "X-Forwarded-Proto: https"}, c.trusted)
		var o forwarded.Origin
		o.Find(&h.req, h.buffer, &h.peer, h.proxies)
		if got, lines := o.AppendXForwarded(nil, "lb1", 2); string(got) != c.want || lines != 2+5 {
			t.Errorf("trusted %t: %d lines\n%s", c.trusted, lines, got)
		}
	}
}

func TestFindAndAppendDoNotAllocate(t *testing.T) {
	for _, sends := range [][]string{
		nil,
		{"X-Forwarded-For: 203.0.113.7:52311, 127.0.0.2", "X-Forwarded-Proto: https, http"},
		{`Forwarded: for="[2001:db8::1]:4711";proto=https;host=shop.example, for=127.0.0.2`},
	} {
		h := parse(t, "inner:8080", sends, true)
		o, to := new(forwarded.Origin), make([]byte, 0, 4096)
		if n := testing.AllocsPerRun(100, func() {
			o.Find(&h.req, h.buffer, &h.peer, h.proxies)
			lines, _ := o.AppendXForwarded(to, "lb1", 0)
			o.AppendForwarded(lines)
		}); n > 0 {
			t.Errorf("%q: %v allocations", sends, n)
		}
	}
}
