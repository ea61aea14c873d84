// Package forwardedtest provides test cases for the headers that front-end proxies send.
package forwardedtest

import (
	"cmp"
	"strings"

	"github.com/quorate/quorate/proxy/forwarded"
)

// Front is a request from a front-end proxy that connects from 127.0.0.1.
type Front struct {
	Name, Host string
	Sends      []string
	// want is the expected origin if the proxy is trusted. If want.Agreed is set, workers receive
	// the proxy's Forwarded header unchanged.
	want forwarded.Origin
}

// Want returns the expected origin of the request. The trusted argument specifies whether
// 127.0.0.0/8 is a trusted proxy network. If it is not, the front-end proxy itself counts as the
// client.
func (f *Front) Want(trusted bool) forwarded.Origin {
	if trusted {
		return f.want
	}
	_, port, _ := strings.Cut(f.Host, ":")
	return forwarded.Origin{Address: "127.0.0.1", Host: f.Host, AskedPort: cmp.Or(port, "80")}
}

// Forwarded returns the expected prefix of the Forwarded value that a worker receives.
func (f *Front) Forwarded(trusted bool) string {
	o := f.Want(trusted)
	if o.Agreed {
		_, value, _ := strings.Cut(f.Sends[0], ": ")
		return value
	}
	client := o.Address
	if strings.Contains(client, ":") {
		client = `"[` + client + `]"`
	}
	return "for=" + client + `;host="` + o.Host + `";proto=` + o.Scheme()
}

type origin = forwarded.Origin

// Fronts lists the test cases.
var Fronts = []Front{
	{"nothing", "shop.example", nil,
		origin{Address: "127.0.0.1", Host: "shop.example", AskedPort: "80"}},
	{"nothing, another port", "shop.example:8080", nil,
		origin{Address: "127.0.0.1", Host: "shop.example:8080", AskedPort: "8080"}},
	{"an address", "shop.example", []string{"X-Forwarded-For: 203.0.113.7"},
		origin{Address: "203.0.113.7", Host: "shop.example", AskedPort: "80"}},
	{"https", "shop.example", []string{"X-Forwarded-For: 203.0.113.7", "X-Forwarded-Proto: https"},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"https alone", "shop.example", []string{"X-Forwarded-Proto: HTTPS"},
		origin{Address: "127.0.0.1", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"wss, as Traefik does", "shop.example", []string{"X-Forwarded-Proto: wss"},
		origin{Address: "127.0.0.1", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"port 443 alone", "shop.example", []string{"X-Forwarded-Port: 443"},
		origin{Address: "127.0.0.1", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"https, port 80", "shop.example", []string{"X-Forwarded-Proto: https", "X-Forwarded-Port: 80"},
		origin{Address: "127.0.0.1", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"https, Host with port 80", "shop.example:80", []string{"X-Forwarded-Proto: https"},
		origin{Address: "127.0.0.1", HTTPS: true, Host: "shop.example:80", AskedPort: "443"}},
	{"http, port 443", "shop.example", []string{"X-Forwarded-Proto: http", "X-Forwarded-Port: 443"},
		origin{Address: "127.0.0.1", Host: "shop.example", AskedPort: "80"}},
	{"https, another port", "shop.example", []string{"X-Forwarded-Proto: https", "X-Forwarded-Port: 8443"},
		origin{Address: "127.0.0.1", HTTPS: true, Host: "shop.example", AskedPort: "8443"}},
	{"another host", "10.0.0.5:8080", []string{"X-Forwarded-Proto: https", "X-Forwarded-Host: shop.example"},
		origin{Address: "127.0.0.1", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"the client's port, as Azure does", "shop.example", []string{"X-Forwarded-For: 203.0.113.7:52311"},
		origin{Address: "203.0.113.7", Port: 52311, Host: "shop.example", AskedPort: "80"}},
	{"IPv6", "shop.example", []string{"X-Forwarded-For: 2001:db8::1"},
		origin{Address: "2001:db8::1", Host: "shop.example", AskedPort: "80"}},
	{"IPv6 and port", "shop.example", []string{"X-Forwarded-For: [2001:db8::1]:443"},
		origin{Address: "2001:db8::1", Port: 443, Host: "shop.example", AskedPort: "80"}},
	{"IPv4 as IPv6", "shop.example", []string{"X-Forwarded-For: ::ffff:203.0.113.7"},
		origin{Address: "203.0.113.7", Host: "shop.example", AskedPort: "80"}},
	{"two proxies, one client", "shop.example", []string{"X-Forwarded-For: 203.0.113.7", "X-Forwarded-Proto: https, https"},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"two proxies, the first one ends TLS", "shop.example",
		[]string{"X-Forwarded-For: 203.0.113.7, 127.0.0.2", "X-Forwarded-Proto: https, http", "X-Forwarded-Port: 443, 80"},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"the same in lines", "inner:80",
		[]string{"X-Forwarded-For: 203.0.113.7", "X-Forwarded-For: 127.0.0.2", "X-Forwarded-Proto: https", "X-Forwarded-Proto: http",
			"X-Forwarded-Host: shop.example", "X-Forwarded-Host: middle"},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"two proxies, the second one replaces", "shop.example", []string{"X-Forwarded-For: 203.0.113.7, 127.0.0.2", "X-Forwarded-Proto: https"},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"what a client has made up, and the truth", "10.0.0.5",
		[]string{"X-Forwarded-For: 198.51.100.1, 203.0.113.7", "X-Forwarded-Proto: https, http", "X-Forwarded-Host: evil.example, shop.example"},
		origin{Address: "203.0.113.7", Host: "shop.example", AskedPort: "80"}},
	{"no address", "shop.example", []string{"X-Forwarded-For: unknown", "X-Forwarded-Proto: https"},
		origin{Address: "127.0.0.1", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"an address before no address", "shop.example", []string{"X-Forwarded-For: 198.51.100.1, unknown, 127.0.0.2"},
		origin{Address: "127.0.0.2", Host: "shop.example", AskedPort: "80"}},
	{"rubbish", "shop.example", []string{"X-Forwarded-For: ,", "X-Forwarded-Proto: gopher", "X-Forwarded-Host: a b", "X-Forwarded-Port: 99999"},
		origin{Address: "127.0.0.1", Host: "shop.example", AskedPort: "80"}},

	{"Forwarded", "shop.example", []string{"Forwarded: for=203.0.113.7;proto=https"},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "shop.example", AskedPort: "443", Agreed: true}},
	{"Forwarded, all it can", "inner", []string{`Forwarded: By=127.0.0.3; For="[2001:db8::1]:4711"; Host="shop.example:8443"; Proto="https"`},
		origin{Address: "2001:db8::1", Port: 4711, HTTPS: true, Host: "shop.example:8443", AskedPort: "8443", Agreed: true}},
	{"Forwarded of two proxies", "inner", []string{`Forwarded: for=203.0.113.7;proto=https;host=shop.example, for=127.0.0.2;proto=http;host=inner`},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "shop.example", AskedPort: "443", Agreed: true}},
	{"Forwarded, made up and true", "inner",
		[]string{`Forwarded: for=198.51.100.1;proto=https;host="evil.example"`, `Forwarded: for="203.0.113.7:1";proto=http;host=shop.example`},
		origin{Address: "203.0.113.7", Port: 1, Host: "shop.example", AskedPort: "80", Agreed: true}},
	{"Forwarded after a quote that the client left open", "shop.example",
		[]string{`Forwarded: for=198.51.100.1;proto=https;x=", for=203.0.113.7`},
		origin{Address: "203.0.113.7", Host: "shop.example", AskedPort: "80"}},
	{"Forwarded with an empty element", "shop.example", []string{"Forwarded: for=203.0.113.7, ,for=127.0.0.2"},
		origin{Address: "203.0.113.7", Host: "shop.example", AskedPort: "80", Agreed: true}},
	{"Forwarded without an address", "shop.example", []string{"Forwarded: for=_hidden;proto=https"},
		origin{Address: "127.0.0.1", HTTPS: true, Host: "shop.example", AskedPort: "443", Agreed: true}},
	{"Forwarded, made up; X-Forwarded-For", "shop.example", []string{"Forwarded: for=198.51.100.1;host=evil.example", "X-Forwarded-For: 203.0.113.7"},
		origin{Address: "203.0.113.7", Host: "shop.example", AskedPort: "80"}},
	{"Forwarded without a scheme, as Akamai does", "inner",
		[]string{"Forwarded: for=203.0.113.7; by=Edge", "X-Forwarded-For: 203.0.113.7", "X-Forwarded-Proto: https", "X-Forwarded-Host: shop.example"},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "shop.example", AskedPort: "443"}},
	{"Forwarded without a client", "inner", []string{"Forwarded: host=shop.example;proto=https", "X-Forwarded-For: 203.0.113.7"},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "inner", AskedPort: "443"}},
	{"both, but https in Forwarded alone", "shop.example", []string{"Forwarded: for=203.0.113.7;proto=https", "X-Forwarded-For: 203.0.113.7"},
		origin{Address: "203.0.113.7", HTTPS: true, Host: "shop.example", AskedPort: "443", Agreed: true}},
}
