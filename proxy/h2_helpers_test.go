package proxy

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/wire"
	"github.com/quorate/quorate/test/h2test"
	"golang.org/x/net/http2"
)

// dialH2 opens an HTTP/2 connection, over TLS if conf is not nil and with prior knowledge
// otherwise.
func dialH2(t testing.TB, addr string, conf *tls.Config, settings ...http2.Setting) *h2test.Client {
	t.Helper()
	c, err := net.DialTimeout("tcp", addr, patience)
	if err != nil {
		t.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(patience))
	if conf != nil {
		conf = conf.Clone()
		conf.NextProtos = []string{"h2"}
		c = tls.Client(c, conf)
	}
	return h2test.Start(t, c, settings...)
}

// peerClosed reports, without reading, whether the peer has closed c.
func peerClosed(c *net.TCPConn) bool {
	w, err := wire.Over(c)
	return err != nil || w.Gone()
}
