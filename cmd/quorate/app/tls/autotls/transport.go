package autotls

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"
)

const (
	requestTimeout   = 30 * time.Second
	maxResponseBytes = 256 << 10
	maxRetryAfter    = 7 * 24 * time.Hour // the longest rate limit of public CAs

	// maxPollWait limits the Retry-After of a successful response, which is only an estimate (RFC 8555,
	// section 7.5.1). Some CAs ask for a day, and then finish within minutes.
	maxPollWait = time.Minute
)

// A caTransport carries the requests of one task, and honors Retry-After. The ACME client does not
// expose that header, and retries some failures after a fixed short delay. The transport also gives
// every error response a problem document, which is optional for the CA but carries the status.
type caTransport struct {
	base       *http.Transport
	retryAfter time.Time // from the last response
	refusal    error     // set if that response was a failure; returned for requests until retryAfter
}

func newCATransport(roots *x509.CertPool) *caTransport {
	return &caTransport{base: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots}}}
}

func (t *caTransport) client() *http.Client {
	return &http.Client{Transport: t, Timeout: requestTimeout}
}

// remainingWait returns the time until the last Retry-After elapses, which can be negative.
func (t *caTransport) remainingWait() time.Duration { return time.Until(t.retryAfter) }

// RoundTrip implements http.RoundTripper.
func (t *caTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Scheme != "https" {
		return nil, errors.New("the CA referred to a URL without HTTPS")
	}
	if t.refusal != nil && t.remainingWait() > 0 {
		return nil, t.refusal
	}
	response, err := t.base.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	wait := parseRetryAfter(response.Header.Get("Retry-After"), now)
	t.retryAfter = now.Add(wait)
	t.refusal = nil
	response.Body = http.MaxBytesReader(nil, response.Body, maxResponseBytes)
	if response.StatusCode < 400 {
		t.retryAfter = now.Add(min(wait, maxPollWait))
		return response, nil
	}
	body, _ := io.ReadAll(response.Body) // the status is enough if the body is incomplete
	response.Body.Close()
	problem := parseProblem(response.StatusCode, body)
	if response.StatusCode == http.StatusTooManyRequests || response.StatusCode >= 500 {
		t.refusal = problem
	}
	body, _ = json.Marshal(problem)
	response.Header.Set("Content-Type", "application/problem+json")
	response.Body = io.NopCloser(bytes.NewReader(body))
	response.ContentLength = int64(len(body))
	return response, nil
}

// parseRetryAfter returns the wait that a Retry-After header specifies, or 0 if it is invalid.
func parseRetryAfter(value string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 64); err == nil {
		return time.Duration(min(seconds, uint64(maxRetryAfter/time.Second))) * time.Second
	}
	date, _ := http.ParseTime(value)
	return min(max(date.Sub(now), 0), maxRetryAfter)
}
