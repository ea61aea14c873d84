package health

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/grpcwire"
	"github.com/quorate/quorate/proxy/http2"
)

// ErrNoHTTP2 is the result of using HTTP/2 with a worker that does not support it.
var ErrNoHTTP2 error = &AnswerError{"the worker does not accept HTTP/2: enable it on the worker's connector, or change protocol in shared.applications", unhealthy}

var errAJP = &AnswerError{"AJP cannot carry HTTP/2: register an HTTP connector, or change protocol in shared.applications", unhealthy}

// dialHTTP2 connects to an endpoint, with ALPN if it uses TLS.
func (c *Checker) dialHTTP2(ctx context.Context, to endpoint) (net.Conn, error) {
	if to.scheme == "ajp" {
		return nil, errAJP
	}
	conn, err := dialProbe(ctx, Address(to.host, to.port))
	if err != nil || to.scheme != "https" {
		return conn, err
	}
	conf := c.tlsConfig(to).Clone()
	conf.NextProtos = []string{"h2", "http/1.1"}
	secure := tls.Client(conn, conf)
	if err = secure.HandshakeContext(ctx); err != nil {
		err = fmt.Errorf("TLS handshake: %w", ExplainTLS(err))
	} else if secure.ConnectionState().NegotiatedProtocol == "h2" {
		return secure, nil
	}
	conn.Close()
	return nil, cmp.Or(err, ErrNoHTTP2)
}

// exchangeSettings returns nil if an endpoint responds to the HTTP/2 connection preface.
func (c *Checker) exchangeSettings(ctx context.Context, to endpoint) error {
	conn, err := c.dialHTTP2(ctx, to)
	if err != nil {
		return err
	}
	defer conn.Close()
	http2.NewClient(http2.Config{Writer: conn, Over: func() {}})
	preface := make([]byte, 512)
	n, err := io.ReadAtLeast(conn, preface, 4)
	if err == io.EOF || (err == nil && !http2.IsServerPreface(preface[:n])) {
		return ErrNoHTTP2
	}
	return err
}

// probeAnyProtocol is probeVirtualHost for a worker that may speak only HTTP/2, as gRPC servers do. They log each
// HTTP/1.1 request as an error, so after three in a row, only every hundredth probe sends one.
func (w *Worker) probeAnyProtocol(ctx context.Context, config *fsm.NodeConfig, accepted *atomic.Bool) error {
	if config.IsTCP() {
		return w.probeTCP(ctx, config, accepted)
	}
	c := w.checker
	to := endpoint{scheme: config.Type, host: config.Host, port: config.Port, verify: w.verification()}
	if n := w.onlyHTTP2.Add(1); n > 3 && n%100 != 0 && c.exchangeSettings(ctx, to) == nil {
		accepted.Store(true)
		return nil
	}
	err := w.probeVirtualHost(ctx, config, accepted)
	_, responded := errors.AsType[*AnswerError](err)
	lacksHTTP1 := !responded || isResponseKind(err, wrongProtocol)
	mayOnlySpeakHTTP2 := err != nil && accepted.Load() && lacksHTTP1
	if mayOnlySpeakHTTP2 && c.exchangeSettings(ctx, to) == nil {
		return nil
	}
	w.onlyHTTP2.Store(0)
	return err
}

// getHTTP2 is get for HTTP/2. A gRPC check that passes, and a check without a request, have the status 200.
func (c *Checker) getHTTP2(ctx context.Context, to endpoint, check *fsm.HealthCheck, fields http.Header) (status int, err error) {
	if check.Path == "" && check.GRPC == "" {
		return http.StatusOK, c.exchangeSettings(ctx, to)
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return c.dialHTTP2(ctx, to) }
	transport := &http.Transport{DialContext: dial, DialTLSContext: dial, DisableKeepAlives: true, Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP2(true)
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	header := http.Header{}
	server := to.scheme + "://" + cmp.Or(to.virtualHost, Address(to.host, to.port))
	addLines(header, withUserAgent(HeaderLines(check.Headers)))
	if check.GRPC != "" {
		status = http.StatusOK
		err = grpcwire.CheckHealth(ctx, transport, server, check.GRPC, header)
	} else {
		status, err = getStatus(ctx, transport, server+check.Path, header, fields)
	}
	if err != nil {
		if cause := c.exchangeSettings(ctx, to); cause == ErrNoHTTP2 || cause == errAJP {
			return 0, cause
		}
	}
	return status, err
}

func getStatus(ctx context.Context, via http.RoundTripper, url string, header, fields http.Header) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, fmt.Errorf("%q is not a valid URL", fsm.MaskURLQuery(url)) // err would contain any secret
	}
	req.Header = header
	resp, err := via.RoundTrip(req)
	if err != nil {
		return 0, err
	}
	if fields != nil {
		maps.Copy(fields, resp.Header)
	}
	return resp.StatusCode, resp.Body.Close()
}
