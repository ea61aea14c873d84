package auth

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/proxy/http1"
)

const (
	maxResponseHeaders = 64 << 10
	maxResponseBody    = 256 << 10
	maxConnections     = 256              // per service; further requests wait for a connection
	connectTimeout     = 10 * time.Second // a dial outlives the request that started it
	failureLifetime    = time.Minute      // how long a service's failure is reported without further requests
)

func newTransport(roots *x509.CertPool) *http.Transport {
	return &http.Transport{
		DialContext:            dialService,
		TLSClientConfig:        &tls.Config{RootCAs: roots},
		TLSHandshakeTimeout:    connectTimeout,
		DisableCompression:     true,
		MaxConnsPerHost:        maxConnections,
		MaxIdleConnsPerHost:    maxConnections,
		IdleConnTimeout:        30 * time.Second,
		MaxResponseHeaderBytes: maxResponseHeaders,
	}
}

func dialService(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	return dnscache.System.Dial(ctx, network, address)
}

// A Response is a service's decision. A 2xx status grants access.
type Response struct {
	Status int
	Header http.Header // contains only valid names and values
	Body   []byte
}

// Forward sends a GET request with the given headers to the rule's service. It returns an error
// unless the service grants access, redirects the client or responds with a 4xx status.
func (a *Authenticator) Forward(ctx context.Context, rule *fsm.Auth, header http.Header) (*Response, error) {
	transport := a.transport
	if rule.CAFile != "" {
		var err error
		if transport, err = a.transports.get(rule.CAFile); err != nil {
			return nil, err
		}
	}
	timeout := time.Duration(rule.Timeout) * time.Millisecond
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := query(limited, transport, rule.URL, header)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no response within %v", timeout)
	}
	switch previous := a.serviceFailure(rule.URL); {
	case err != nil && ctx.Err() == nil:
		a.failures.Store(rule.URL, previous.followedBy(err))
		a.logFailure.Do(func() { a.log.Warn("authentication service failed", "url", fsm.MaskURLQuery(rule.URL), "error", err) })
	case err == nil && previous != nil:
		a.failures.Delete(rule.URL)
	}
	return response, err
}

func (a *Authenticator) serviceFailure(url string) *failure {
	entry, _ := a.failures.Load(url)
	f, _ := entry.(*failure)
	return f
}

// query uses the transport directly, because an http.Client would follow a redirect to the login
// page and take that page's 200 for a grant.
func query(ctx context.Context, transport *http.Transport, url string, header http.Header) (*Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Header = header
	r, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	if r.StatusCode < 200 || r.StatusCode >= 500 || r.StatusCode == http.StatusNotModified {
		return nil, fmt.Errorf("responded with status %d", r.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxResponseBody+1))
	if err != nil {
		return nil, err
	}
	if len(body) > maxResponseBody && r.StatusCode >= 300 {
		return nil, fmt.Errorf("responded with status %d and a body of more than %d KiB", r.StatusCode, maxResponseBody>>10)
	}
	for name, values := range r.Header {
		if !http1.ValidFieldName(name) || !http1.ValidFieldValue(strings.Join(values, "")) {
			return nil, fmt.Errorf("responded with the malformed header %q", name)
		}
	}
	return &Response{r.StatusCode, r.Header, body}, nil
}
