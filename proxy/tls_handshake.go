package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/internal/clientca"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/proxy/answer"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
)

// handshake performs the TLS handshake and reports whether the connection can be served. The rest
// argument holds any bytes that were read past the end of a PROXY header.
func (c *clientConn) handshake(rest []byte, deadline time.Time) bool {
	l := c.l
	paced := l.p.clients.handshakes.pace(l.p.shutdown.lifetime, c.conn.NetConnBehind(rest), c.conn.Gone, deadline)
	defer paced.endHandshake()
	t := tls.Server(paced, l.tls)
	c.conn.Secure(t) // must precede the handshake, which also uses TLS records
	c.conn.SetDeadline(deadline)
	if err := t.Handshake(); err != nil {
		paced.endHandshake()
		l.reportHandshakeFailure(err, c.peer.Address, t.ConnectionState().ServerName)
		if first := (tls.RecordHeaderError{}); l.tcp == nil && errors.As(err, &first) && http1.ValidMethod(first.RecordHeader[:3]) {
			c.conn.Secure(nil) // the client sent plain HTTP, so respond without TLS
			c.conn.Write([]byte("HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n" +
				answer.Text(400, "This port requires HTTPS. The URL must start with https://", "")))
			l.lingerIf(c.conn, true)
		}
		return false
	}
	c.conn.SetDeadline(time.Time{})
	state := t.ConnectionState()
	if state.NegotiatedProtocol == acmeTLSProtocol { // this handshake has skipped client authentication, so it must carry no requests
		return false
	}
	if l.clientCA != nil {
		c.peer.Invalid = forwarded.VerifyClient(&state, l.clientCA())
		if c.peer.Invalid == nil && l.checkClient != nil {
			if c.peer.Invalid = l.checkClient(state); c.peer.Invalid != nil {
				state.VerifiedChains = nil
			}
		}
	}
	paced.endHandshake() // after the verification, which is expensive too
	if err := l.verified.Add((*verifiedConn)(c), &state); err != nil {
		l.reportHandshakeFailure(err, c.peer.Address, state.ServerName)
		return false
	}
	c.peer.TLS = forwarded.DescribeTLS(&state)
	c.peer.TLS.EncodeHeaders(l.certHeaders, &state)
	if state.NegotiatedProtocol == "h2" { // only possible if the listener offers h2
		return c.startH2(nil)
	}
	return l.h1 || l.tcp != nil
}

// handshakeReasons classifies failed handshakes. The first match applies. crypto/tls has no types
// for negotiation errors, so they are recognized by their text.
var handshakeReasons = [...]struct {
	label string
	match func(error) bool
}{
	{reasonClosed, func(err error) bool {
		return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || oserr.Is(err, syscall.ECONNRESET, syscall.EPIPE)
	}},
	{"timeout", func(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) }},
	{"client_alert", func(err error) bool {
		op, ok := errors.AsType[*net.OpError](err)
		return ok && op.Op == "remote error"
	}},
	{"client_cert_revoked", func(err error) bool { return errors.Is(err, clientca.ErrRevoked) }},
	{"crl_unusable", func(err error) bool { return errors.Is(err, clientca.ErrUnusableCRL) }},
	{"client_cert_expired", func(err error) bool {
		invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
		return ok && invalid.Reason == x509.Expired
	}},
	{"client_cert_invalid", func(err error) bool {
		return errors.Is(err, clientca.ErrUntrusted) || errors.As(err, new(*tls.CertificateVerificationError)) || errorContains("client certificate")(err)
	}},
	{"client_cert_missing", errorContains("didn't provide a certificate")},
	{"not_tls", func(err error) bool { return errors.As(err, new(tls.RecordHeaderError)) }},
	{"version", errorContains("unsupported versions")},
	{"cipher_suite", errorContains("no cipher suite supported")},
	{"curve", errorContains("no key exchanges supported")},
	{"alpn", errorContains("unsupported application protocols")},
	{"no_certificate", errorContains("no certificates configured")},
	{"other", func(error) bool { return true }},
}

const reasonClosed = "closed"

func errorContains(text string) func(error) bool {
	return func(err error) bool { return strings.Contains(err.Error(), text) }
}

// handshakeFailures holds the counter and the log limit of each reason, for one listener.
type handshakeFailures [len(handshakeReasons)]struct {
	count  atomic.Int64
	logged logLimiter
}

// reportHandshakeFailure counts a failed handshake, and logs it for a few clients per reason and
// minute. A client that merely disconnects, such as a TCP health check, is logged only for debugging.
func (l *listener) reportHandshakeFailure(err error, client, serverName string) {
	const longestText = 300 // the client controls both texts
	i := 0
	for !handshakeReasons[i].match(err) {
		i++
	}
	failures := &l.handshakeFailures[i]
	reason := handshakeReasons[i].label
	log := l.p.log.Debug
	failures.count.Add(1)
	if reason != reasonClosed && failures.logged.admit(client, time.Now()) {
		log = l.p.log.Info
	}
	text := err.Error()
	log("TLS handshake failed", "listener", l.label, "client", client, "reason", reason,
		"server_name", serverName[:min(len(serverName), longestText)], "error", text[:min(len(text), longestText)])
}

var descHandshakeFailures = newDesc("tls_handshake_failures_total", "Failed TLS handshakes with clients.", "listener", "reason")

func (l *listener) collectHandshakeFailures(ch chan<- prometheus.Metric) {
	if l.tls == nil {
		return
	}
	for i, r := range handshakeReasons {
		ch <- prometheus.MustNewConstMetric(descHandshakeFailures, prometheus.CounterValue, float64(l.handshakeFailures[i].count.Load()), l.label, r.label)
	}
}
