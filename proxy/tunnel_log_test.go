package proxy

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

func TestTunnelLogsTheBytesOfBothDirections(t *testing.T) {
	access, lines := startAccessLog(t)
	r, _ := startTunnels(t, func(c *Config) { c.AccessLog = access }, greetAndEcho)
	c := openTunnel(t, r, "early")
	c.send("and late")
	c.Conn.(*net.TCPConn).CloseWrite()
	io.Copy(io.Discard, c.r)
	wantLogged(t, lines, `"bytes_in":13,`, `"bytes_out":19,`)
	if strings.Contains(lines.String(), "closed_by") {
		t.Errorf("nobody aborted the tunnel: %s", lines)
	}
}

func TestTunnelLogsWhoAbortedIt(t *testing.T) {
	cases := map[string]struct {
		change func(*Config)
		worker func(net.Conn, *receivedRequest)
		by     string
	}{
		"write timeout": {func(c *Config) { c.Timeouts.Write = 200 * time.Millisecond }, func(c net.Conn, _ *receivedRequest) {
			for piece, err := make([]byte, 64<<10), error(nil); err == nil; {
				_, err = c.Write(piece)
			}
		}, "client"},
		"idle timeout": {func(c *Config) { c.Upstream.Upgrade.IdleTimeout = 200 * time.Millisecond }, func(_ net.Conn, q *receivedRequest) {
			io.Copy(io.Discard, q.r)
		}, "quorate"},
		"reset": {func(*Config) {}, func(c net.Conn, q *receivedRequest) {
			q.r.ReadByte()
			c.(*net.TCPConn).SetLinger(0)
		}, "worker"},
	}
	inParallel(t, []string{"write timeout", "idle timeout", "reset"}, func(t *testing.T, name string) {
		test := cases[name]
		access, lines := startAccessLog(t)
		r, _ := startTunnels(t, func(c *Config) { c.AccessLog = access; test.change(c) }, func(c net.Conn, q *receivedRequest) {
			io.WriteString(c, switched)
			test.worker(c, q)
		})
		io.WriteString(openTunnel(t, r, ""), "x")
		wantLogged(t, lines, `"closed_by":"`+test.by+`"`)
	})
}
