package proxy

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/h2test"
	"github.com/quorate/quorate/proxy/wire"
	"golang.org/x/net/http2"
)

// dialH2 speaks HTTP/2 by prior knowledge, or over TLS if conf is not nil.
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

// hasEnded says whether the peer of a connection that nobody reads has closed it.
func hasEnded(c *net.TCPConn) bool {
	w, err := wire.New(c)
	return err != nil || w.Gone()
}
