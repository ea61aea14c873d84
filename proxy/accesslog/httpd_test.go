package accesslog

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/logformat"
)

func inFormat(r Record, format string) string {
	var n formatter
	items, err := logformat.Parse(format)
	if err != nil {
		return err.Error()
	}
	n.formatHTTPD(&r, items)
	return string(n.b)
}

// The expected lines are those that httpd 2.4 writes for the same requests.
func TestHTTPDFormatsMatchApache(t *testing.T) {
	defer func(zone *time.Location) { time.Local = zone }(time.Local)
	time.Local = time.FixedZone("NST", -3*3600-30*60)
	raw := func(what string, status int) Record {
		return Record{Time: typicalRecord().Time, Listener: "[::]:80", Client: "::1", Status: status, Unread: what}
	}
	head := typicalRecord()
	head.Method, head.Protocol, head.BytesOut, head.Target, head.Referer, head.UserAgent = "HEAD", "HTTP/2.0", 0, "/cart?", "", ""
	odd := typicalRecord()
	odd.Host, odd.Target, odd.UserAgent, odd.Referer = "[2001:db8::1]:8080", "/a\"b\\caf\xe9", "\x00\x1b[31m\a\b\t\n\v\f\r\x7f", "caf\u00e9"
	for _, c := range []struct {
		r            Record
		format, want string
	}{
		{typicalRecord(), "common", `10.0.0.7 - - [24/Nov/2026:17:39:40 -0330] "GET /cart/items?id=1&page=2 HTTP/1.1" 200 14563`},
		{typicalRecord(), "combined", `10.0.0.7 - - [24/Nov/2026:17:39:40 -0330] "GET /cart/items?id=1&page=2 HTTP/1.1" 200 14563 "https://shop.example/" "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"`},
		{head, "vhost_combined", `shop.example:8080 10.0.0.7 - - [24/Nov/2026:17:39:40 -0330] "HEAD /cart? HTTP/2.0" 200 - "-" "-"`},
		{odd, "vhost_combined", `[2001:db8::1]:8080 10.0.0.7 - - [24/Nov/2026:17:39:40 -0330] "GET /a\"b\\caf\xe9 HTTP/1.1" 200 14563 "caf\xc3\xa9" "\x00\x1b[31m\x07\b\t\n\v\x0c\r\x7f"`},
		{raw("", 408), "combined", `::1 - - [24/Nov/2026:17:39:40 -0330] "-" 408 - "-" "-"`},
		{raw("\r\nGET /a b HTTP/1.1\r\nHost: x\r\n\r\n", 400), "common", `::1 - - [24/Nov/2026:17:39:40 -0330] "GET /a b HTTP/1.1" 400 -`},
		{raw("\x16\x03\x01\x00\xa5\x01", 400), "vhost_combined", `-:80 ::1 - - [24/Nov/2026:17:39:40 -0330] "\x16\x03\x01" 400 - "-" "-"`},
		{Record{Time: typicalRecord().Time}, "vhost_combined", `-:- - - - [24/Nov/2026:17:39:40 -0330] "-" 0 - "-" "-"`},
	} {
		if got := inFormat(c.r, c.format); got != c.want+"\n" {
			t.Errorf("%s:\n%swant\n%s", c.format, got, c.want)
		}
	}
}

// Whatever a client sends, the result is one line with exactly three quoted fields.
func FuzzHTTPD(f *testing.F) {
	f.Add("GET", "/a", "Mozilla/5.0", "")
	f.Add("G\"T", "/\n\\", "\"\r\n127.0.0.1 - -", "\\\"\\")
	f.Fuzz(func(t *testing.T, method, target, agent, unread string) {
		line := inFormat(Record{Method: method, Target: target, UserAgent: agent, Unread: unread, Protocol: "HTTP/1.1"}, "combined")
		quotes, escaped := 0, false
		for i, c := range []byte(line) {
			switch {
			case c < ' ' && i < len(line)-1, c >= 0x7f:
				t.Fatalf("byte %d of %q", i, line)
			case escaped:
				escaped = false
			case c == '\\':
				escaped = true
			case c == '"':
				quotes++
			}
		}
		if quotes != 6 || line[len(line)-1] != '\n' {
			t.Fatalf("%d quotes in %q", quotes, line)
		}
	})
}
