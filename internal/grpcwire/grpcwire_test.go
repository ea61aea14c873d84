package grpcwire

import (
	"encoding/binary"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestParseTimeout(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"1H": time.Hour, "250m": 250 * time.Millisecond, "99999999u": 99999999 * time.Microsecond, "0S": 1,
		"": 0, "S": 0, "1s": 0, "-1S": 0, "123456789S": 0,
	} {
		if got := ParseTimeout(value); got != want {
			t.Errorf("%q: got %s, want %s", value, got, want)
		}
	}
	if got := ParseTimeout("99999999H"); got < 100*365*24*time.Hour {
		t.Errorf("the longest timeout is %s", got)
	}
}

// FuzzMessages checks that the boundaries do not depend on how the body is split.
func FuzzMessages(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x02hi\x01\x00\x00\x00\x00\x00\x00\x00\x00\x09x"), uint8(2))
	f.Fuzz(func(t *testing.T, body []byte, step uint8) {
		count, rest := 0, body
		for ; len(rest) >= prefixLen && int64(len(rest)-prefixLen) >= int64(binary.BigEndian.Uint32(rest[1:])); count++ {
			rest = rest[prefixLen+binary.BigEndian.Uint32(rest[1:]):]
		}
		var m Messages
		for ; len(body) > 0; body = body[min(len(body), int(step)+1):] {
			m.Scan(body[:min(len(body), int(step)+1)])
		}
		if m.Count != count || m.AtBoundary() != (len(rest) == 0) {
			t.Errorf("got %+v, want %d messages and %d further bytes", m, count, len(rest))
		}
	})
}

func TestCheckHealth(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		status, known := map[string]string{"\x00\x00\x00\x00\x00": "\x01", "\x00\x00\x00\x00\x06\x0a\x04busy": "\x02"}[string(request)]
		if w.Header().Set("Grpc-Status", "5"); known {
			w.Header().Set("Grpc-Status", "0")
			io.WriteString(w, "\x00\x00\x00\x00\x02\x08"+status)
		}
	}))
	defer server.Close()
	for service, want := range map[string]string{WholeServer: "", "busy": "not SERVING", "other": "NOT_FOUND"} {
		if err := CheckHealth(t.Context(), server.Client().Transport, server.URL, service, nil); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", service, err, want)
		}
	}
}
