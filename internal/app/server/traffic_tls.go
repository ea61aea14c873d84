package server

import (
	"crypto/tls"
	"crypto/x509"
	"slices"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/base/tlspolicy"
	"github.com/quorate/quorate/proxy"
)

// baseTLS returns the settings of a listener that do not come from files.
func baseTLS(t config.TLS, protocols ...string) *tls.Config {
	if slices.Contains(protocols, "http/1.1") { // also offer HTTP/1.0, or crypto/tls rejects clients whose ALPN lists only that
		protocols = append(slices.Clip(protocols), "http/1.0")
	}
	base := &tls.Config{MinVersion: tlsVersion(t.MinVersion), NextProtos: protocols,
		CipherSuites: tlspolicy.SuiteIDs(t.CipherSuites), CurvePreferences: tlspolicy.CurveIDs(t.Curves)}
	switch t.ClientAuth {
	case "request":
		base.ClientAuth = tls.VerifyClientCertIfGiven
	case "require":
		base.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return base
}

// setTrafficTLS sets the TLS fields of a traffic listener whose tls section has the given key.
func (s *Server) setTrafficTLS(out *proxy.Listener, key string, l config.TrafficListener) (err error) {
	t := l.TLS
	base := baseTLS(t.TLS, l.ALPN()...)
	if len(t.ClientNames) > 0 {
		base.VerifyConnection = verifyClientNames(t.ClientNames)
	}
	if t.ClientAuth == "request" {
		// An invalid certificate must not fail the handshake, so the proxy verifies it afterwards.
		base.ClientAuth = tls.RequestClientCert
	}
	// The scope cannot be the listener's address or position, which can differ between replicas.
	// Listeners with the same client_auth can share tickets, because each one checks the client
	// certificate of a resumed session against its own CAs, CRLs and names.
	s.certificates.tickets.Configure(base, "client_auth="+t.ClientAuth)
	base.SessionTicketsDisabled = !t.SessionTickets
	if out.TLS, err = s.listenerTLS(key, base); err != nil {
		return err
	}
	if t.ACME {
		s.certificates.listeners[key].acme = s.acme.store
	}
	if current := &s.certificates.listeners[key].current; t.ClientAuth == "request" {
		out.ClientCAs = func() *x509.CertPool { return current.Load().ClientCAs }
		out.CheckClient = func(state tls.ConnectionState) error { return current.Load().VerifyConnection(state) }
	}
	out.ClientCertHeaders = t.ClientCertHeaders
	return nil
}
