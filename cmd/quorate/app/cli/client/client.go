// Package client is the command line's client for the admin API. It finds a replica, authenticates to it, and
// explains why a request has failed.
package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	account "os/user"
	"runtime"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/textfmt"
)

// The admin port and address of a replica without configuration.
const (
	DefaultPort = "7302"
	DefaultAddr = "127.0.0.1:" + DefaultPort
)

// Hints that several errors share.
const (
	hintOtherReplica = "To query another replica, use --addr HOST:PORT or QUORATE_ADDR"
	hintAdminPort    = "Check that --addr HOST:PORT is the admin address of a replica (admin.address). The default port is " + DefaultPort
)

// Options are the flags that say where a replica is, and how to authenticate to it.
type Options struct {
	Addr        string
	IsAddrGiven bool // Addr is from --addr

	TokenFile, CAFile, CertFile, KeyFile, KeyPasswordFile string

	NoVerify bool // --no-verify of `quorate health` and `quorate compare`

	// ConfigFile and Set are from --config and --set. Without an address, they describe this host's replica.
	ConfigFile string
	Set        []string

	Transport http.RoundTripper // if set, replaces that of the client
}

// Client is a client for the admin API of one replica at a time.
type Client struct {
	adminAddress                // the replica in use
	addresses    []adminAddress // all addresses of --addr
	out          *output.Streams
	token        string
	HTTP         *http.Client
	tls          *tls.Config // from the flags

	search    *hostSearch // nil unless the client has yet to find this host's replica
	hostError error       // why this host's configuration could not be used
}

// NewClient returns a client that prints its warnings to out. It does not connect yet.
func (o *Options) NewClient(out *output.Streams) (*Client, error) {
	c := &Client{out: out}
	conf, secure, err := o.ClientTLS()
	if err != nil {
		return nil, err
	}
	c.tls = conf
	if c.addresses, err = parseAdminAddresses(o.Addr, secure); err != nil {
		return nil, err
	}
	c.adminAddress = c.addresses[0]
	if !o.isTrustGiven() {
		if err := c.trustCAFileVariable(); err != nil {
			return nil, err
		}
	}
	if o.TokenFile != "" && !o.NoVerify { // an unverified server must not receive the token
		if c.token, err = readToken(o.TokenFile); err != nil {
			return nil, exit.Usagef("--token-file: %w", err)
		}
	}
	if c.token == "" {
		_ = admin.RevealLocalUser() // after a failure, the command can still view, and a refusal includes advice
	}
	c.HTTP = &http.Client{Timeout: 10 * time.Second, Transport: newTransport(conf)}
	if o.Transport != nil {
		c.HTTP.Transport = o.Transport
	} else if !o.IsAddrGiven && os.Getenv("QUORATE_ADDR") == "" {
		o.prepareHostSearch(c, secure)
	}
	return c, nil
}

// isTrustGiven reports whether a flag says which certificates to accept.
func (o *Options) isTrustGiven() bool { return o.CAFile != "" || o.NoVerify }

func newTransport(conf *tls.Config) *http.Transport {
	return &http.Transport{TLSClientConfig: conf, DisableKeepAlives: true}
}

// trustCAFileVariable makes c trust the CAs of QUORATE_CA_FILE. Unlike --ca-file, the variable does not select
// TLS, so a shell that exports it can still reach a demo.
func (c *Client) trustCAFileVariable() error {
	file := os.Getenv("QUORATE_CA_FILE")
	if file == "" {
		return nil
	}
	pool, err := certfile.Pool(file)
	if err != nil && slices.ContainsFunc(c.addresses, adminAddress.usesTLS) {
		return exit.Usagef("QUORATE_CA_FILE: %w", err)
	}
	c.tls.RootCAs = pool
	return nil
}

// ClientTLS returns the TLS configuration from the flags, and whether any of them is set.
func (o *Options) ClientTLS() (conf *tls.Config, secure bool, _ error) {
	conf = &tls.Config{InsecureSkipVerify: o.NoVerify}
	secure = o.NoVerify
	if o.NoVerify && o.CAFile != "" {
		return nil, false, exit.Usagef("--no-verify and --ca-file cannot be combined")
	}
	if o.CAFile != "" {
		pool, err := certfile.Pool(o.CAFile)
		if err != nil {
			return nil, false, exit.Usagef("--ca-file: %w", err)
		}
		conf.RootCAs, secure = pool, true
	}
	if o.CertFile != "" || o.KeyFile != "" || o.KeyPasswordFile != "" {
		cert, err := certfile.KeyPairFiles{Cert: o.CertFile, Key: o.KeyFile, Password: o.KeyPasswordFile}.Load()
		const together = "--cert-file and --key-file must be used together, unless --cert-file contains the key"
		if o.CertFile == "" {
			return nil, false, exit.Usage(errors.New(together))
		} else if _, explained := errors.AsType[*certfile.PEMError](err); err != nil && o.KeyFile == "" && !explained {
			return nil, false, exit.Usagef("%w; %s", err, together)
		} else if err != nil {
			return nil, false, exit.Usagef("--cert-file, --key-file: %w", err)
		}
		conf.Certificates = []tls.Certificate{cert}
		secure = true
	}
	return conf, secure, nil
}

// Do implements endpoint.Client.
func (c *Client) Do(ctx context.Context, request endpoint.Request) ([]byte, error) {
	status, body, err := c.RoundTrip(ctx, request)
	if err != nil {
		return nil, err
	}
	if status != http.StatusOK {
		return nil, c.StatusError(request, status, body)
	}
	if request.MediaType == "" && !json.Valid(body) {
		return nil, c.NotAdminAPIError()
	}
	return body, nil
}

// HasToken reports whether the client sends a token.
func (c *Client) HasToken() bool { return c.token != "" }

// Workers returns the current list of workers.
func (c *Client) Workers(ctx context.Context) (api.Workers, error) {
	list, _, err := api.ListWorkers.Call(ctx, c, api.AtRequest{})
	return list, err
}

// NotAdminAPIError returns the error for a response that cannot have come from the admin API.
func (c *Client) NotAdminAPIError() error {
	return textfmt.WithHint(fmt.Errorf("%s responded, but not with quorate's admin API", c.Addr), hintAdminPort)
}

// RoundTrip is like Do, but also returns a response with another status code than 200.
func (c *Client) RoundTrip(ctx context.Context, request endpoint.Request) (int, []byte, error) {
	resp, err := c.sendRequest(ctx, request)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, nil, fmt.Errorf("%s: %w", c.Addr, err)
	}
	return resp.StatusCode, body, nil
}

// sendRequest sends a request and returns as soon as the response headers arrive. The caller must
// close the response body.
func (c *Client) sendRequest(ctx context.Context, request endpoint.Request) (*http.Response, error) {
	if err := c.selectAddress(ctx); err != nil {
		return nil, err
	}
	var hasResponded atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotFirstResponseByte: func() { hasResponded.Store(true) }})
	r, err := request.HTTP(ctx, c.base)
	if err != nil {
		return nil, exit.Usage(err)
	}
	r.Header.Set("X-Quorate-Request", "1")
	r.Header.Set("Sec-Quorate-User", operatorName())
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := c.HTTP.Do(r)
	if err != nil && request.Changes() && !request.DryRun {
		if what := c.lostResponseReason(err); what != "" {
			return nil, textfmt.WithHint(fmt.Errorf("%s: %s, so the change may or may not have been applied", c.Addr, what),
				"Run `quorate events` to check whether it was applied. "+hintOtherReplica)
		}
	}
	if err != nil && hasResponded.Load() && ctx.Err() == nil && !os.IsTimeout(err) {
		return nil, textfmt.WithHint(fmt.Errorf("%s did not send an HTTP response", c.Addr), hintAdminPort)
	}
	if err != nil {
		return nil, c.connectionError(err)
	}
	return resp, nil
}

// lostResponseReason describes err if the request may have reached the replica but no response
// arrived. Otherwise it returns "".
func (c *Client) lostResponseReason(err error) string {
	var op *net.OpError
	var timeout net.Error
	switch {
	case errors.As(err, &op) && op.Op == "dial":
	case errors.Is(err, io.EOF), oserr.Is(err, syscall.ECONNRESET):
		return "the connection closed without a response"
	case errors.As(err, &timeout) && timeout.Timeout():
		return "no response within " + textfmt.Duration(c.HTTP.Timeout)
	}
	return ""
}

// connectionError shortens a transport error and adds a hint for the common causes.
func (c *Client) connectionError(err error) error {
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	var op *net.OpError
	var timeout net.Error
	switch {
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case oserr.Is(err, syscall.ECONNREFUSED) && c.portless:
		return textfmt.WithHint(fmt.Errorf("%s: %w", c.Addr, syscall.ECONNREFUSED), hintAdminPort)
	case oserr.Is(err, syscall.ECONNREFUSED):
		return c.withHints(fmt.Errorf("%s: %w", c.Addr, syscall.ECONNREFUSED), "Is quorate running here? "+hintOtherReplica)
	case errors.Is(err, http.ErrSchemeMismatch) && c.hostError != nil: // TLS can come from the host's configuration
		return c.withHints(fmt.Errorf("%s does not use TLS", c.Addr), "To connect without TLS, use --addr http://"+c.Addr)
	case errors.Is(err, http.ErrSchemeMismatch):
		return textfmt.WithHint(fmt.Errorf("%s does not use TLS", c.Addr), "Omit https://, --ca-file and --cert-file, or set admin.tls on the replica")
	case errors.As(err, &authority):
		return c.withMissingFlags(fmt.Errorf("%s: %w", c.Addr, authority))
	case errors.As(err, &name):
		return c.withMissingFlags(fmt.Errorf("%s: %w", c.Addr, name))
	case errors.As(err, &op) && op.Op == "remote error": // a TLS alert from the replica
		return c.withMissingFlags(fmt.Errorf("%s rejected the TLS handshake: %w", c.Addr, op.Err))
	case errors.As(err, &timeout) && timeout.Timeout():
		return c.timeoutError(c.HTTP.Timeout)
	case errors.Is(err, io.EOF):
		return textfmt.WithHint(fmt.Errorf("%s did not send an HTTP response", c.Addr), hintAdminPort+". If the address is right, the replica may have stopped")
	}
	for {
		inner := errors.Unwrap(err)
		if inner == nil {
			return fmt.Errorf("%s: %w", c.Addr, err)
		}
		err = inner
	}
}

// timeoutError returns the error for a replica that did not respond within limit, for example
// because it hangs or is suspended.
func (c *Client) timeoutError(limit time.Duration) error {
	return textfmt.WithHint(fmt.Errorf("%s: no response within %s", c.Addr, textfmt.Duration(limit)),
		"Restart the replica if it is unresponsive. "+hintOtherReplica)
}

// operatorName returns the name of the user who invoked this command, even through sudo. The
// history records it with each change.
func operatorName() string {
	for _, key := range []string{"SUDO_USER", "USER"} {
		if name := os.Getenv(key); name != "" {
			return name
		}
	}
	return UserName()
}

// UserName returns the name of the user that this process runs as.
func UserName() string {
	if runtime.GOOS == "windows" { // Windows has no user IDs
		if u, err := account.Current(); err == nil {
			return u.Username
		}
	}
	if u, err := account.LookupId(strconv.Itoa(os.Getuid())); err == nil {
		return u.Username
	}
	return "uid " + strconv.Itoa(os.Getuid())
}

// IsTransient reports whether an API request may succeed later, such as after an election.
func IsTransient(err error) bool {
	code := StatusCodeOf(err)
	return code == 0 || code >= 500
}
