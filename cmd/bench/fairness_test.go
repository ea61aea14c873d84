//go:build linux

package main

import (
	"crypto/tls"
	"io"
	"net"
	"os"
	"strings"
	"testing"
)

func TestOtherCipherOrKeyExchangeIsRejected(t *testing.T) {
	for _, c := range []struct {
		state tls.ConnectionState
		fair  bool
	}{
		{tls.ConnectionState{CipherSuite: tls.TLS_AES_128_GCM_SHA256, CurveID: tls.X25519}, true},
		{tls.ConnectionState{CipherSuite: tls.TLS_AES_256_GCM_SHA384, CurveID: tls.X25519}, false},
		{tls.ConnectionState{CipherSuite: tls.TLS_AES_128_GCM_SHA256, CurveID: tls.CurveP256}, false},
	} {
		if err := checkNegotiated(c.state); (err == nil) != c.fair {
			t.Errorf("%s with %s: %v", tls.CipherSuiteName(c.state.CipherSuite), c.state.CurveID, err)
		}
	}
}

func TestCompressedSizesMustAgree(t *testing.T) {
	for size, fair := range map[int]bool{9600: false, 9800: true, 10200: true, 10400: false} {
		cells := []*Cell{{Peer: "nginx", Rounds: []Result{{Compressed: size}}}, {Peer: "nginx-current", Err: "did not start"},
			{Peer: "quorate", Rounds: []Result{{Compressed: 10000}}}}
		if err := checkCompression(cells); (err == nil) != fair {
			t.Errorf("%d bytes against 10000: %v", size, err)
		}
	}
}

func TestOtherProxiesMustNotLogMoreThanQuorate(t *testing.T) {
	for length, fair := range map[int]bool{130: true, 800: false} {
		if err := checkLogSizes([]*Cell{{Peer: "caddy", LogLine: length}, {Peer: "quorate", LogLine: 400}}); (err == nil) != fair {
			t.Errorf("%d bytes against 400: %v", length, err)
		}
	}
}

func TestLogSinkOutputIsSummarized(t *testing.T) {
	const line = `127.0.0.1 "GET /app/1k HTTP/1.1" 200` + "\n"
	name := t.TempDir() + "/access.log"
	sink, err := startLogSink(name)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		conn, err := net.Dial("tcp", sink.listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(conn, line)
		conn.(*net.TCPConn).CloseWrite()
		io.Copy(io.Discard, conn) // returns when the sink has read everything
		conn.Close()
	}
	if err := sink.stop(); err != nil {
		t.Fatal(err)
	}
	if got, err := summarizeLog(name, requestFields); err != nil || got != (logSummary{2, 2 * len(line)}) {
		t.Errorf("%+v, %v", got, err)
	}
	if err := os.WriteFile(name, []byte(strings.TrimPrefix(line, "127.0.0.1")), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := summarizeLog(name, requestFields); err == nil {
		t.Error("a log without the client's address was accepted")
	}
}
