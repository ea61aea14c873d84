package client

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

const hintToken = "Provide a token with --token-file FILE or QUORATE_TOKEN_FILE"

// withMissingFlags adds everything that the command lacks for a TLS port to err. A failed request reveals only
// the first obstacle, so it sends one more, without verification and therefore without the token.
func (c *Client) withMissingFlags(err error) error {
	found := c.examineTLSPort()
	var hints []string
	if found.untrusted {
		hints = append(hints, "Use --ca-file FILE to trust the CA that issued the replica's certificate, or set QUORATE_CA_FILE")
	}
	if target, isPlain := strings.CutPrefix(c.base, "http://"); isPlain {
		hints = append(hints, "Use --addr https://"+target)
	}
	if found.isMisnamed {
		hint := "Use a host name that the certificate lists: --addr NAME:PORT"
		if len(found.names) > 0 {
			hint += ". It lists " + textfmt.Plain(textfmt.Some(found.names, 5))
		}
		hints = append(hints, hint)
	}
	if found.refusesClient {
		hints = append(hints, "The replica requires a client certificate that it trusts: --cert-file FILE --key-file FILE")
	}
	if c.token == "" && found.needsToken {
		hints = append(hints, hintToken)
	} else if c.token == "" && found.refusesClient {
		hints = append(hints, "If it has admin.tokens_file, also use --token-file FILE or QUORATE_TOKEN_FILE")
	}
	return c.withHints(err, hints...)
}

// withHints adds the hints to err, followed by the reason why the host's configuration was of no use.
func (c *Client) withHints(err error, hints ...string) error {
	if c.hostError != nil {
		reason, _, _ := strings.Cut(c.hostError.Error(), "\n")
		hints = append(hints, "This host's configuration was not used: "+reason)
	}
	if len(hints) == 0 {
		return err
	}
	return textfmt.WithHint(err, strings.Join(hints, "\n"))
}

// tlsPortFindings are the obstacles between a client and an admin port with TLS.
type tlsPortFindings struct {
	untrusted     bool     // the client does not trust the certificate's CA
	isMisnamed    bool     // the certificate is not valid for the client's address
	names         []string // those of the certificate
	refusesClient bool     // the handshake needs a client certificate, or another one
	needsToken    bool
}

func (c *Client) examineTLSPort() (found tlsPortFindings) {
	request, err := api.GetStatus.Request(api.AtRequest{}).HTTP(context.Background(), c.base)
	if err != nil {
		return found
	}
	var chain []*x509.Certificate
	var isAskedForCertificate bool
	conf := &tls.Config{InsecureSkipVerify: true}
	conf.VerifyConnection = func(state tls.ConnectionState) error {
		chain = state.PeerCertificates
		return nil
	}
	conf.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		isAskedForCertificate = true
		if len(c.tls.Certificates) == 0 {
			return new(tls.Certificate), nil
		}
		return &c.tls.Certificates[0], nil
	}
	port := cmp.Or(request.URL.Port(), request.URL.Scheme) // the scheme is also the name of its default port
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: probeTimeout}, "tcp", net.JoinHostPort(request.URL.Hostname(), port), conf)
	if err == nil {
		defer conn.Close()
		var status int
		status, err = statusOfRequest(conn, request)
		found.needsToken = status == http.StatusUnauthorized
	}
	found.refusesClient = isAskedForCertificate && err != nil
	if len(chain) > 0 && !c.tls.InsecureSkipVerify {
		found.examineChain(chain, c.tls.RootCAs, request.URL.Hostname())
	}
	return found
}

func (f *tlsPortFindings) examineChain(chain []*x509.Certificate, roots *x509.CertPool, host string) {
	leaf := chain[0]
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	_, err := leaf.Verify(options)
	_, f.untrusted = errors.AsType[x509.UnknownAuthorityError](err)
	f.isMisnamed = leaf.VerifyHostname(host) != nil
	f.names = leaf.DNSNames
	for _, ip := range leaf.IPAddresses {
		f.names = append(f.names, ip.String())
	}
}

// statusOfRequest sends r without the credentials of its URL, and returns the response's status code.
func statusOfRequest(conn net.Conn, r *http.Request) (int, error) {
	if err := conn.SetDeadline(time.Now().Add(probeTimeout)); err != nil {
		return 0, err
	}
	if err := r.Write(conn); err != nil {
		return 0, err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), r)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, nil
}
