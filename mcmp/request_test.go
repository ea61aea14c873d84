package mcmp

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/http1"
)

// parseRawRequest reads one request from raw as a connection would, and also returns the unread
// input.
func parseRawRequest(raw string, limit int64) (*request, string, error) {
	from := strings.NewReader(raw)
	r := requestReader{from: from}
	req, err := r.readHeader(func() {})
	if err == nil {
		err = r.readBody(req, limit)
	}
	rest, _ := io.ReadAll(from)
	return req, string(r.buf) + string(rest), err
}

// statusRequest returns the request line and headers of a STATUS, with the given extra header
// lines.
func statusRequest(lines ...string) string {
	return strings.Join(append([]string{"STATUS / HTTP/1.1", "Host: h:6666"}, lines...), "\r\n") + "\r\n\r\n"
}

func TestRequestReaderAcceptsOrRejects(t *testing.T) {
	long := strings.Repeat("a", 9000)
	for _, c := range []struct {
		raw  string
		want string // the error status, or "method path body" and the unread input
	}{
		// request line
		{"INFO / HTTP/1.1\r\nHost: h\r\n\r\n", "INFO / "},
		{"\r\nINFO / HTTP/1.1\r\nHost: h\r\n\r\n", "INFO / "},
		{"\r\n\r\nINFO / HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"info /a/*?b/* HTTP/1.1\r\nHost: h\r\n\r\n", "info /a/* "},
		{"INFO  / HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"INFO /  HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"INFO /\tHTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{" INFO / HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"INFO /\r\nHost: h\r\n\r\n", "400"},
		{"INFO / HTTP/1.1 \r\nHost: h\r\n\r\n", "400"},
		{"INFO / http/1.1\r\nHost: h\r\n\r\n", "400"},
		{"INFO / HTTP/1.2\r\nHost: h\r\n\r\n", "505"},
		{"INFO / HTTP/2.0\r\nHost: h\r\n\r\n", "505"},
		{"INFO / HTTP/11\r\nHost: h\r\n\r\n", "400"},
		{"IN(FO / HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"INFO /a#b HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"INFO /\xc3\xa9 HTTP/1.1\r\nHost: h\r\n\r\n", "INFO /\xc3\xa9 "},
		{"INFO a HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"INFO * HTTP/1.1\r\nHost: h\r\n\r\n", "INFO * "},
		{"INFO http://h/x/* HTTP/1.1\r\nHost: h\r\n\r\n", "INFO /x/* "},
		{"INFO HTTP://H HTTP/1.1\r\nHost: h\r\n\r\n", "INFO / "},
		{"INFO http://other/ HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"INFO http://u@h/ HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"INFO ftp://h/ HTTP/1.1\r\nHost: h\r\n\r\n", "400"},
		{"CONNECT h:1 HTTP/1.1\r\nHost: h\r\n\r\n", "405"},
		{"INFO /" + long + " HTTP/1.1\r\nHost: h\r\n\r\n", "414"},
		// line ends and control bytes
		{"INFO / HTTP/1.1\nHost: h\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: h\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: h\r\n\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: h\r\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: h\r\nX: a\rb\r\n\r\n", "400"},
		{statusRequest("X: a\x00b"), "400"},
		{statusRequest("X: a\x01b"), "400"},
		{statusRequest("X: a\x7fb"), "400"},
		{statusRequest("X: a\tb"), "STATUS / "},
		{statusRequest("X: a\xe9b"), "STATUS / "},
		{statusRequest("X:"), "STATUS / "},
		// header lines
		{statusRequest("X: a", " folded"), "400"},
		{statusRequest("X: a", "\tfolded"), "400"},
		{statusRequest("X : a"), "400"},
		{statusRequest(": a"), "400"},
		{statusRequest("X"), "400"},
		{statusRequest("X(: a"), "400"},
		{statusRequest("Content_Length: 5"), "STATUS / "},
		{statusRequest("X: " + strings.Repeat("a", 33000)), "431"},
		{statusRequest(strings.Split(strings.Repeat("X: a\n", 98)+"X: a", "\n")...), "STATUS / "},
		{statusRequest(strings.Split(strings.Repeat("X: a\n", 99)+"X: a", "\n")...), "431"},
		// Host
		{"INFO / HTTP/1.1\r\n\r\n", "400"},
		{"INFO / HTTP/1.0\r\n\r\n", "INFO / "},
		{"INFO / HTTP/1.1\r\nHost:\r\n\r\n", "400"},
		{statusRequest("Host: h:6666"), "400"},
		{"INFO / HTTP/1.1\r\nHost: a,b\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: u@h\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: h:0\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: h:65536\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: h:\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: h%41\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: a b\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: a/b\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: a_b:80\r\n\r\n", "INFO / "},
		{"INFO / HTTP/1.1\r\nHost: [::1]:6666\r\n\r\n", "INFO / "},
		{"INFO / HTTP/1.1\r\nHost: [::1\r\n\r\n", "400"},
		{"INFO / HTTP/1.1\r\nHost: ::1\r\n\r\n", "400"},
		// Expect
		{statusRequest("Expect: 100-Continue", "Content-Length: 1") + "a", "STATUS / a"},
		{statusRequest("Expect: other"), "417"},
		// framing
		{statusRequest("Content-Length: 3") + "abcd", "STATUS / abc|d"},
		{statusRequest("Content-Length: 0003") + "abc", "STATUS / abc"},
		{statusRequest("Content-Length: 0") + "x", "STATUS / |x"},
		{statusRequest("Content-Length: 3") + "ab", "unexpected EOF"},
		{statusRequest("Content-Length: +3") + "abc", "400"},
		{statusRequest("Content-Length: -3") + "abc", "400"},
		{statusRequest("Content-Length: 0x3") + "abc", "400"},
		{statusRequest("Content-Length:") + "abc", "400"},
		{statusRequest("Content-Length: 3 ") + "abc", "STATUS / abc"},
		{statusRequest("Content-Length: 3,3") + "abc", "400"},
		{statusRequest("Content-Length: 3", "Content-Length: 3") + "abc", "400"},
		{statusRequest("Content-Length: 9223372036854775807"), "message too long"},
		{statusRequest("Content-Length: 9223372036854775808"), "400"},
		{statusRequest("Content-Length: 101"), "message too long"},
		{statusRequest("Transfer-Encoding: chunked", "Content-Length: 3") + "0\r\n\r\n", "400"},
		{statusRequest("Content-Length: 3", "Transfer-Encoding: x") + "abc", "400"},
		{statusRequest("Transfer-Encoding: chunked", "Transfer-Encoding: chunked") + "0\r\n\r\n", "501"},
		{statusRequest("Transfer-Encoding: Chunked") + "3\r\nabc\r\n0\r\n\r\nrest", "STATUS / abc|rest"},
		{statusRequest("Transfer-Encoding: chunked, chunked"), "501"},
		{statusRequest("Transfer-Encoding: gzip, chunked"), "501"},
		{statusRequest("Transfer-Encoding: xchunked"), "501"},
		{statusRequest("Transfer-Encoding: \"chunked\""), "501"},
		{statusRequest("Transfer-Encoding:"), "400"},
		{statusRequest("Transfer-Encoding: chunk\xe9d"), "400"},
		{"STATUS / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
		// chunks
		{statusRequest("Transfer-Encoding: chunked") + "1\r\na\r\n2;x=y\r\nbc\r\n000\r\nTrailer: t\r\n\r\n", "STATUS / abc"},
		{statusRequest("Transfer-Encoding: chunked") + "A\r\n0123456789\r\n0\r\n\r\n", "STATUS / 0123456789"},
		{statusRequest("Transfer-Encoding: chunked") + "3\nabc\r\n0\r\n\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "3\r\nabc\n0\r\n\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "3\r\nabcd\r\n0\r\n\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "3 \r\nabc\r\n0\r\n\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "0x3\r\nabc\r\n0\r\n\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "-1\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "\r\nabc\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "00000000000000001\r\na\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "FFFFFFFFFFFFFFFF\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "4000000000000000\r\n", "message too long"},
		{statusRequest("Transfer-Encoding: chunked") + "40\r\n" + strings.Repeat("a", 64) + "\r\n40\r\n", "message too long"},
		{statusRequest("Transfer-Encoding: chunked") + "1;" + strings.Repeat("x", 256) + "\r\na\r\n0\r\n\r\n", "STATUS / a"},
		{statusRequest("Transfer-Encoding: chunked") + "1;" + strings.Repeat("x", 257) + "\r\na\r\n0\r\n\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "1;\x01\r\na\r\n0\r\n\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "0\r\n folded: x\r\n\r\n", "400"},
		{statusRequest("Transfer-Encoding: chunked") + "3\r\nab", "unexpected EOF"},
		{"", "no request"},
		{"INFO", "unexpected EOF"},
	} {
		req, rest, err := parseRawRequest(c.raw, 100)
		got := ""
		var h *http1.Error
		switch {
		case errors.As(err, &h):
			got = fmt.Sprint(h.Status)
		case err != nil:
			got = err.Error()
		default:
			got = fmt.Sprintf("%s %s %s", req.method, req.path, req.body)
			if rest != "" {
				got += "|" + rest
			}
		}
		if got != c.want {
			t.Errorf("%.90q\n got %q, %v\nwant %q", c.raw, got, err, c.want)
		}
	}
}

// The HTTP version and the Connection header determine whether the connection stays open.
func TestConnectionHeader(t *testing.T) {
	for _, c := range []struct {
		raw         string
		close, keep bool
	}{
		{statusRequest("Connection: Keep-Alive"), false, false},
		{statusRequest(), false, false},
		{statusRequest("Connection: close"), true, false},
		{statusRequest("Connection: x , CLOSE"), true, false},
		{statusRequest("Connection: x", "Connection: close"), true, false},
		{"INFO / HTTP/1.0\r\n\r\n", true, false},
		{"INFO / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", false, true},
	} {
		req, _, err := parseRawRequest(c.raw, 100)
		if err != nil || req.close != c.close || req.keepAlive != c.keep {
			t.Errorf("%q: %+v, %v", c.raw, req, err)
		}
	}
}

// FuzzRequest checks that the reader never panics, and that it agrees with net/http on the method,
// target, body and unread input of any request that both accept.
func FuzzRequest(f *testing.F) {
	f.Add([]byte(statusRequest("Content-Length: 3") + "abcINFO / HTTP/1.1\r\nHost: h\r\n\r\n"))
	f.Add([]byte(statusRequest("Transfer-Encoding: chunked") + "1\r\na\r\n2;x=y\r\nbc\r\n0\r\nTrailer: t\r\n\r\nrest"))
	f.Add([]byte("\r\nconfig http://h/x/* HTTP/1.1\r\nhost:h\r\nConnection: x, close\r\n\r\n"))
	f.Add([]byte("INFO / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		req, rest, err := parseRawRequest(string(raw), 1<<16)
		if err != nil {
			return
		}
		br := bufio.NewReader(bytes.NewReader(raw))
		std, err := http.ReadRequest(br)
		if err != nil {
			return
		}
		body, err := io.ReadAll(std.Body)
		if err != nil {
			return
		}
		left, _ := io.ReadAll(br)
		path, _, _ := strings.Cut(std.RequestURI, "?")
		if path[0] != '/' && path != "*" { // absolute form
			path = std.URL.EscapedPath()
			if path == "" {
				path = map[bool]string{true: "*", false: "/"}[std.Method == "OPTIONS" && std.URL.RawQuery == ""]
			}
		}
		if std.Method != req.method || path != req.path || !bytes.Equal(body, req.body) || string(left) != rest {
			t.Fatalf("%q:\n ours %s %s %q, left %q\n  std %s %s %q, left %q", raw, req.method, req.path, req.body, rest, std.Method, std.RequestURI, body, left)
		}
		if std.Close && !req.close {
			t.Fatalf("%q: net/http closes, we do not", raw)
		}
	})
}
