package listenertls

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/tlspolicy"
	"github.com/quorate/quorate/proxy"
)

// baseTLS returns the settings of a listener that do not come from files.
func baseTLS(t config.TLS, protocols ...string) *tls.Config {
	if slices.Contains(protocols, "http/1.1") { // also offer HTTP/1.0, or crypto/tls rejects clients whose ALPN lists only that
		protocols = append(slices.Clip(protocols), "http/1.0")
	}
	base := &tls.Config{MinVersion: localconfig.TLSVersion(t.MinVersion), NextProtos: protocols,
		CipherSuites: tlspolicy.SuiteIDs(t.CipherSuites), CurvePreferences: tlspolicy.CurveIDs(t.Curves)}
	switch t.ClientAuth {
	case "request":
		base.ClientAuth = tls.VerifyClientCertIfGiven
	case "require":
		base.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return base
}

// ConfigureTraffic sets the TLS fields of the traffic listener with the given position in cfg.
func (c *Certificates) ConfigureTraffic(out *proxy.Listener, cfg *config.Config, position int, acme *autotls.Store) (err error) {
	key := localconfig.ListenerKey("traffic", position) + ".tls"
	l := cfg.Traffic.Listeners[position]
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
	c.Tickets.Configure(base, "client_auth="+t.ClientAuth)
	base.SessionTicketsDisabled = !t.SessionTickets
	out.TLS, err = c.addListener(key, listenerFiles(cfg)[key], base)
	if err != nil {
		return err
	}
	c.traffic = append(c.traffic, c.listeners[key])
	if t.ACME {
		c.listeners[key].acme = acme
	}
	if current := &c.listeners[key].current; t.ClientAuth == "request" {
		out.ClientCAs = func() *x509.CertPool { return current.Load().ClientCAs }
		out.CheckClient = func(state tls.ConnectionState) error { return current.Load().VerifyConnection(state) }
	}
	out.Verified = c.Conns(key)
	out.ClientCertHeaders = t.ClientCertHeaders
	return nil
}

// verifyClientNames returns a function that rejects client certificates that match none of the
// names.
func verifyClientNames(names []string) func(tls.ConnectionState) error {
	return func(c tls.ConnectionState) error {
		if len(c.PeerCertificates) == 0 {
			return nil // client_auth decides whether a certificate is required
		}
		for _, n := range names {
			if c.PeerCertificates[0].Subject.CommonName == n || c.PeerCertificates[0].VerifyHostname(n) == nil {
				return nil
			}
		}
		return fmt.Errorf("client certificate %q is not listed in client_names", c.PeerCertificates[0].Subject.CommonName)
	}
}

// listenerFiles returns the TLS files of all listeners, by the key of each listener's tls section.
func listenerFiles(c *config.Config) map[string]tlsFiles {
	files := map[string]tlsFiles{}
	for i, l := range c.Traffic.Listeners {
		if l.TLS != nil {
			files[localconfig.ListenerKey("traffic", i)+".tls"] = tlsFiles{l.TLS.Pairs(), l.TLS.Source(l.TLS.ClientCAFile)}
		}
	}
	for i, l := range c.MCMP.Listeners {
		if l.TLS != nil {
			files[localconfig.ListenerKey("mcmp", i)+".tls"] = tlsFiles{[]config.Certificate{l.TLS.Pair()}, l.TLS.Source(l.TLS.ClientCAFile)}
		}
	}
	if t := c.Admin.TLS; t.CertFile != "" {
		files["admin.tls"] = tlsFiles{[]config.Certificate{t.Pair()}, t.Source(t.ClientCAFile)}
	}
	return files
}

// Listener returns the TLS configuration for the MCMP or admin listener whose tls section, t, has the
// given key.
func (c *Certificates) Listener(cfg *config.Config, key string, t config.TLS, protocols ...string) (*tls.Config, error) {
	return c.addListener(key, listenerFiles(cfg)[key], baseTLS(t, protocols...))
}

// selectCertificate implements tls.Config.GetCertificate. A host's ACME certificate takes precedence
// over the listener's files, which remain a fallback while it is missing, expired or unsupported by
// the client. A staging certificate never replaces a valid file for the same host, and a wildcard from
// ACME never replaces a valid certificate with the exact name.
func (l *listenerTLS) selectCertificate(files certificateIndex, hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if l.acme == nil {
		return files.get(hello)
	}
	host, now := fsm.Lower(hello.ServerName), time.Now()
	isUsable := func(cert *tls.Certificate) bool {
		return cert != nil && !now.After(cert.Leaf.NotAfter) && hello.SupportsCertificate(cert) == nil
	}
	listed, cert := host, l.acme.Certificate(host)
	if _, domain, hasDomain := strings.Cut(host, "."); hasDomain {
		wildcard := l.acme.Certificate("*." + domain)
		mayReplace := wildcard != nil && (cert == nil || isUsable(wildcard))
		if mayReplace && !isUsable(cert) && !slices.ContainsFunc(files[host], isUsable) {
			listed, cert = "*."+domain, wildcard
		}
	}
	switch {
	case len(files) > 0 && !isUsable(cert):
		return files.get(hello)
	case cert == nil:
		return l.acme.Default(), nil // if this is nil, crypto/tls sends the alert unrecognized_name
	case len(files) > 0 && l.acme.IsStaging(listed):
		if file, _ := files.get(hello); now.Before(file.Leaf.NotAfter) && file.Leaf.VerifyHostname(host) == nil {
			return file, nil
		}
	}
	return cert, nil
}
