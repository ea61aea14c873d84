package forwarded

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/netip"
	"strings"
)

// Peer describes the remote end of an inbound connection.
type Peer struct {
	Addr    netip.Addr
	Address string         // Addr as text
	Local   netip.AddrPort // the address to which the peer connected
	Socket  netip.Addr     // the local address of the socket, which a PROXY protocol header does not replace
	Port    uint16         // of Addr
	Trusted bool           // the peer is a trusted proxy
	Named   bool           // the addresses were read from a PROXY protocol header, not from the socket
	Secure  bool           // TLS is used, possibly terminated by a front-end proxy
	TLS     *TLS           // nil unless this replica terminated TLS
	Invalid error          // why the client certificate was rejected; nil if it is valid or absent
}

// Trusts reports whether a is in one of the trusted proxy networks.
func Trusts(proxies []netip.Prefix, a netip.Addr) bool {
	for _, network := range proxies {
		if network.Contains(a) {
			return true
		}
	}
	return false
}

// TLS holds the details of the client's TLS connection that are passed to the worker.
type TLS struct {
	Version, Cipher string
	Bits            int
	Certificate     string // the client certificate in PEM format; "" if none
	ServerName      string // the SNI name; "" if none

	Headers     string // the header lines for HTTP workers; see EncodeHeaders
	HeaderLines int

	rawSubject []byte // of Certificate
}

// VerifyClient verifies the client certificate on a listener that requests one without verifying it
// during the handshake. If the certificate is invalid, the connection is treated as having none.
func VerifyClient(s *tls.ConnectionState, authorities *x509.CertPool) (err error) {
	if len(s.PeerCertificates) == 0 {
		return nil
	}
	o := x509.VerifyOptions{Roots: authorities, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, c := range s.PeerCertificates[1:] {
		o.Intermediates.AddCert(c)
	}
	s.VerifiedChains, err = s.PeerCertificates[0].Verify(o)
	return err
}

// DescribeTLS extracts the details for the worker from a connection state. It is called once per
// connection.
func DescribeTLS(s *tls.ConnectionState) *TLS {
	d := &TLS{Version: "TLSv1.2", Cipher: tls.CipherSuiteName(s.CipherSuite), Bits: 128, ServerName: s.ServerName}
	if s.Version == tls.VersionTLS13 {
		d.Version = "TLSv1.3"
	}
	if strings.Contains(d.Cipher, "256_GCM") || strings.Contains(d.Cipher, "256_CBC") || strings.Contains(d.Cipher, "CHACHA20") {
		d.Bits = 256
	}
	if len(s.VerifiedChains) > 0 {
		// Only the leaf certificate is sent, because a chain would not fit in an 8 KiB AJP packet.
		d.Certificate = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.PeerCertificates[0].Raw}))
		d.rawSubject = s.PeerCertificates[0].RawSubject
	}
	return d
}
