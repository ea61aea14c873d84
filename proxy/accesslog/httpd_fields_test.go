package accesslog

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/logformat"
)

func detailedRecord() Record {
	return Record{
		Time: time.Date(2026, 3, 4, 5, 6, 7, 8_009_000, time.Local), Duration: 61_234_567 * time.Microsecond,
		Listener: "[::]:8080", Client: "203.0.113.7", Peer: netip.MustParseAddr("10.0.0.2"), PeerPort: 4711, Local: netip.MustParseAddr("::1"),
		Host: "shop.example:8080", Method: "GET", Target: "/a%20b%0a%zz?x=%20", Path: "/a%20b%0a%zz", Query: "x=%20", Protocol: "HTTP/1.1",
		Status: 404, BytesIn: 1, BytesOut: 20, HeaderBytesIn: 300, HeaderBytesOut: 4000, KeepAlive: true, User: `al"ice`,
		RequestID: "01J", Balancer: "b", Worker: "w2", RouteWanted: "w1", RouteChanged: true,
		TLSVersion: "TLSv1.3", TLSCipher: "TLS_AES_128_GCM_SHA256", ServerName: "shop.example",
		RequestHeaders:  "X-A: 1\r\nX-AB: no\r\nCookie: a=1; SID=x y\r\nX-Empty:\r\nx-a:\t\"2\"",
		ResponseHeaders: "Content-Type: text/html; charset=utf-8\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n",
	}
}

var directiveCases = map[string]string{
	"%a %h %{c}a %{remote}p %A %p %v %V":                     "203.0.113.7 203.0.113.7 10.0.0.2 4711 ::1 8080 shop.example shop.example",
	"%l %u %m %U%q %H %s %>s %<s %X":                         `- al\"ice GET /a b\n%zz?x=%20 HTTP/1.1 404 404 404 +`,
	"%b %B %I %O %S":                                         "20 20 301 4020 4321",
	"%D %T %{ms}T %{us}T %{s}T":                              "61234567 61 61234 61234567 61",
	"%{%Y-%m-%d %T}t.%{msec_frac}t %{usec_frac}t":            "2026-03-04 05:06:07.008 008009",
	"%{end:%H:%M:%S}t %{begin:Jan 2006 %e %b%%}t":            "05:07:08 Jan 2006  4 Mar%",
	"%{x-a}i|%{X-Empty}i|%{X-None}i|%{sid}C|%{b}C":           `1, \"2\"||-|x y|-`,
	"%{Content-Type}o|%{Set-Cookie}o|%{Location}o":           "text/html|a=1, b=2|-",
	"%404,500m %200m %!404m %!200,304{X-AB}i":                "GET - - no",
	`100%% \"%L\"\t\\ \d`:                                    "100% \"01J\"\t\\ \\d",
	"%{BALANCER_NAME}e %{BALANCER_WORKER_ROUTE}e":            "b w2",
	"%{BALANCER_SESSION_ROUTE}e %{BALANCER_ROUTE_CHANGED}e":  "w1 1",
	"%{SSL_PROTOCOL}x %{SSL_CIPHER}x %{SSL_TLS_SNI}x":        "TLSv1.3 TLS_AES_128_GCM_SHA256 shop.example",
	`{"id":"%{UNIQUE_ID}e","status":%>s,"at":"%{%j %I%p}t"}`: `{"id":"01J","status":404,"at":"063 05AM"}`,
}

func TestDirectives(t *testing.T) {
	for format, want := range directiveCases {
		if got := inFormat(detailedRecord(), format); got != want+"\n" {
			t.Errorf("%s:\n%q, want\n%q", format, got, want)
		}
	}
	if got := inFormat(Record{Time: time.UnixMicro(1700000000_123456)}, "%{sec}t %{msec}t %{usec}t %{%s}t"); got != "1700000000 1700000000123 1700000000123456 1700000000\n" {
		t.Errorf("Unix times: %s", got)
	}
}

func TestDirectivesDoNotAllocate(t *testing.T) {
	var n formatter
	r := detailedRecord()
	for format := range directiveCases {
		items, err := logformat.Parse(format + " %t")
		if err != nil {
			t.Fatal(err)
		}
		if allocs := testing.AllocsPerRun(100, func() { n.formatHTTPD(&r, items) }); allocs > 0 {
			t.Errorf("%s: %v allocations", format, allocs)
		}
	}
}

// Every accepted format produces one line without control characters, whatever the client sends.
func FuzzFormat(f *testing.F) {
	for format := range directiveCases {
		f.Add(format, "X-A: \x1b\"\r\nCookie: sid=%0a\x00")
	}
	f.Fuzz(func(t *testing.T, format, input string) {
		items, err := logformat.Parse(format)
		if err != nil {
			return
		}
		r := detailedRecord()
		r.RequestHeaders, r.ResponseHeaders, r.Path, r.Query, r.Target, r.Host, r.User, r.RouteWanted = input, input, input, input, input, input, input, input
		var n formatter
		n.formatHTTPD(&r, items)
		line, complete := strings.CutSuffix(string(n.b), "\n")
		if !complete || strings.ContainsFunc(line, func(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f }) {
			t.Fatalf("%q produces %q", format, n.b)
		}
	})
}
