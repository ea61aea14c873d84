//go:build e2e || check || soak

package load

import (
	"crypto/tls"

	"golang.org/x/net/http2"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/h2test"
)

// dialH2 opens an HTTP/2 connection: over TLS if a TLS configuration is given, and otherwise in
// cleartext (h2c with prior knowledge).
func dialH2(addr string, secure *tls.Config, settings ...http2.Setting) (*h2test.Conn, error) {
	p, err := e2ekit.TryDial(addr, secure)
	if err != nil {
		return nil, err
	}
	return h2test.Handshake(p.Conn, settings...)
}
