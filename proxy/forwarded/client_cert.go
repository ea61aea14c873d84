package forwarded

import (
	"crypto/tls"
	"encoding/base64"
	"strconv"
	"strings"
)

// The formats in which HTTP workers can receive a client certificate.
const (
	HeadersRFC9440      = "rfc9440"       // Client-Cert
	HeadersRFC9440Chain = "rfc9440_chain" // Client-Cert and Client-Cert-Chain
	HeadersSSL          = "ssl"           // the headers of Tomcat's SSLValve and Undertow's SSLHeaderHandler
)

// EncodeHeaders sets d.Headers and d.HeaderLines for the connection that d describes. It is called
// once per connection. Any other format than those above yields no headers.
func (d *TLS) EncodeHeaders(format string, s *tls.ConnectionState) {
	add := func(name, value string) {
		d.Headers += name + ": " + value + "\r\n"
		d.HeaderLines++
	}
	switch {
	case format == HeadersSSL:
		if d.Certificate != "" { // like httpd's mod_headers, replace the line breaks with spaces
			add("SSL_CLIENT_CERT", strings.ReplaceAll(strings.TrimSpace(d.Certificate), "\n", " "))
		}
		add("SSL_CIPHER", d.Cipher)
		add("SSL_CIPHER_USEKEYSIZE", strconv.Itoa(d.Bits))
	case (format == HeadersRFC9440 || format == HeadersRFC9440Chain) && len(s.VerifiedChains) > 0:
		var items []string // byte sequences (RFC 8941, section 3.3.5)
		for _, c := range s.VerifiedChains[0] {
			items = append(items, ":"+base64.StdEncoding.EncodeToString(c.Raw)+":")
		}
		add("Client-Cert", items[0])
		if format == HeadersRFC9440Chain && len(items) > 1 {
			add("Client-Cert-Chain", strings.Join(items[1:], ", "))
		}
	}
}
