package proxy

import (
	"io"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// Without a free slot for a lingering close, unread input resets the connection. The end of the
// response, which the kernel holds back for the FIN, must be sent before that.
func TestLastResponseIsSentWithoutLingerSlot(t *testing.T) {
	testenv.SkipUnlessLinux(t, "MSG_MORE")
	r := startProxy(t, func(c *Config) { c.Limits.Connections = 100 })
	r.clients.lingering.Add(100)
	held := holdRequests(r, "http")
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	q := <-held
	c.send("\r\n")
	io.WriteString(q, okHead+"ok")
	c.read("GET").want(t, 200, "ok")
}
