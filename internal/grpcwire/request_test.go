package grpcwire

import (
	"strings"
	"testing"
	"time"
)

func section(path, fields string) []byte {
	return []byte("POST " + path + " HTTP/1.1\r\n" + fields + "\r\n\r\n")
}

func TestInspectRequest(t *testing.T) {
	want := 5*32 + len(":methodPOST"+":schemehttps"+":path/a.B/C"+":authority[::1]:80"+"tenant_id42")
	if size, ordinary := InspectRequest(section("/a.B/C", "Host: [::1]:80\r\nTenant_id: 42")); size != want || !ordinary {
		t.Errorf("got %d, %t; want %d", size, ordinary, want)
	}
	for fields, want := range map[string]bool{
		"A-Bin: AP8KDQ==":  true,
		"Grpc-Timeout: 1S": true,
		"Empty: ":          true,
		"A-Bin: YQ":        true,
		"A-Bin: A":         false,
		"A-Bin: YQ=a":      false,
		"A-Bin: a b":       false,
		"Grpc-Timeout: 1":  false,
		"Host: a%b":        false,
		"A!: b":            false,
		"A: b\tc":          false,
		"A: \xe9":          false,

		strings.Repeat("A: b\r\n", 100) + "A: b": false,
	} {
		if _, ordinary := InspectRequest(section("/a.B/C", fields)); ordinary != want {
			t.Errorf("%.40q is ordinary: %t", fields, ordinary)
		}
	}
}

func TestIsSingleMessage(t *testing.T) {
	for _, c := range []struct {
		body, encoding string
		want           bool
	}{
		{EmptyMessage, "", true},
		{"\x01\x00\x00\x00\x01a", "gzip", true},
		{"\x01\x00\x00\x00\x01a", "", false},
		{"\x01\x00\x00\x00\x01a", "identity", false},
		{"\x02\x00\x00\x00\x01a", "gzip", false},
		{"\x00\x00\x00\x00\x02a", "", false},
		{EmptyMessage + EmptyMessage, "", false},
		{"", "", false},
	} {
		if IsSingleMessage([]byte(c.body), c.encoding) != c.want {
			t.Errorf("%q with encoding %q: want %t", c.body, c.encoding, c.want)
		}
	}
}

func TestShortenTimeout(t *testing.T) {
	for value, want := range map[string]string{"5S": "3000000u", "2001m": "1000000n", "1S": "1n", "100H": "359998S", "soon": "soon"} {
		got := ShortenTimeout(section("/", "Grpc-Timeout: "+value+"\r\nA: b"), 2*time.Second)
		if string(got) != string(section("/", "Grpc-Timeout: "+want+"\r\nA: b")) {
			t.Errorf("%s: got %q, want %s", value, got, want)
		}
	}
}

// FuzzRequest checks that a shortened timeout never makes a call unusual.
func FuzzRequest(f *testing.F) {
	f.Add("Grpc-Timeout: 99999999H", int64(time.Second))
	f.Fuzz(func(t *testing.T, fields string, spent int64) {
		_, before := InspectRequest(section("/", fields))
		shortened := ShortenTimeout(section("/", fields), time.Duration(spent))
		if _, after := InspectRequest(shortened); before && !after {
			t.Errorf("got %q", shortened)
		}
	})
}
