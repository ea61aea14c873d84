package proxy

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"strings"

	"github.com/quorate/quorate/proxy/forwarded"
)

// serverName returns the TLS server name (SNI) for a request to u: the name in the Host header that the
// worker receives (RFC 9110, section 7.4). "" selects the default of forWorker.
func (x *exchange) serverName(u *upstream) string {
	if !u.sni {
		return ""
	}
	host := x.hostFor(u)
	if changes := x.matched.Request; len(changes) > 0 {
		v := x.templateValues()
		host = cmp.Or(changes.Value("Host", &v), host)
	}
	return dnsName(forwarded.HostOf(host))
}

// dnsName returns host in lower case and without a trailing dot, or "" if it cannot be sent as a server
// name. IP addresses cannot (RFC 6066, section 3).
func dnsName(host string) string {
	host = strings.TrimSuffix(host, ".")
	lastLabel := host[strings.LastIndexByte(host, '.')+1:]
	if len(host) > 253 || strings.Trim(lastLabel, "0123456789") == "" {
		return ""
	}
	for i := range len(host) {
		if c := host[i]; !isAlnum(c) && c != '.' && c != '-' && c != '_' {
			return ""
		}
	}
	return strings.ToLower(host)
}

// forWorker returns the TLS configuration for the worker at the given host. The default server name
// is upstream.tls.server_name, or else that host.
//
// With full verification, the certificate must be valid either for the default name or for the name
// sent in the handshake. The latter counts only if the isAlias function, which can be nil, accepts
// it: clients choose that name, so trusting it would let any certificate holder impersonate the
// worker.
func (c *UpstreamTLS) forWorker(host string, isAlias func(name string) bool) *tls.Config {
	defaultName := cmp.Or(c.ServerName, strings.Trim(host, "[]"))
	conf := &tls.Config{
		ServerName:         defaultName,
		Certificates:       c.Certificates,
		MinVersion:         max(c.MinVersion, tls.VersionTLS12),
		NextProtos:         []string{"http/1.1"},
		InsecureSkipVerify: true, // VerifyConnection verifies the certificate instead, also on resumed sessions
	}
	if c.Verify == "none" {
		return conf
	}
	conf.VerifyConnection = func(s tls.ConnectionState) error {
		leaf := s.PeerCertificates[0]
		options := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool(), DNSName: defaultName}
		for _, cert := range s.PeerCertificates[1:] {
			options.Intermediates.AddCert(cert)
		}
		switch {
		case c.Verify == "ca":
			options.DNSName = ""
		case s.ServerName != "" && isAlias != nil:
			if leaf.VerifyHostname(s.ServerName) == nil && isAlias(s.ServerName) {
				options.DNSName = s.ServerName
			}
		}
		if _, err := leaf.Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
		}
		return nil
	}
	return conf
}

// forVirtualHost is like forWorker, for a health check of the named virtual host. That name comes
// from the configuration or from the worker's registration rather than from a client, so a
// certificate for it is accepted.
func (c *UpstreamTLS) forVirtualHost(host, name string) *tls.Config {
	conf := c.forWorker(host, func(string) bool { return true })
	if c.ServerName == "" {
		conf.ServerName = cmp.Or(dnsName(name), conf.ServerName)
	}
	return conf
}
