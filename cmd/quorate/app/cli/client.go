package cli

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
	"os"
	account "os/user"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/textfmt"
)

const (
	defaultPort = "7302"
	defaultAddr = "127.0.0.1:" + defaultPort

	defaultMCMPPort = "6666"
)

// Hints that several errors share.
const (
	hintOtherReplica = "To query another replica, use --addr HOST:PORT or QUORATE_ADDR"
	hintAdminPort    = "Check that --addr HOST:PORT is the admin address of a replica (admin.address). The default port is " + defaultPort
)

// apiClient is a client for the admin API of one replica at a time.
type apiClient struct {
	adminAddress                // the replica in use
	addresses    []adminAddress // all addresses of --addr
	warn         func(string)
	token        string
	http         *http.Client
	tls          *tls.Config // from the flags

	search    *hostSearch // nil unless the client has yet to find this host's replica
	hostError error       // why this host's configuration could not be used
}

func (g *globals) newClient() (*apiClient, error) {
	c := &apiClient{warn: g.printWarning}
	conf, secure, err := g.clientTLS()
	if err != nil {
		return nil, err
	}
	c.tls = conf
	if c.addresses, err = parseAdminAddresses(g.addr, secure); err != nil {
		return nil, err
	}
	c.adminAddress = c.addresses[0]
	if !g.isTrustGiven() {
		if err := c.trustCAFileVariable(); err != nil {
			return nil, err
		}
	}
	if g.tokenFile != "" && !g.noVerify { // an unverified server must not receive the token
		if c.token, err = readToken(g.tokenFile); err != nil {
			return nil, usageError{fmt.Errorf("--token-file: %w", err)}
		}
	}
	if c.token == "" {
		_ = admin.RevealLocalUser() // after a failure, the command can still view, and a refusal includes advice
	}
	c.http = &http.Client{Timeout: 10 * time.Second, Transport: newTransport(conf)}
	if g.transport != nil {
		c.http.Transport = g.transport
	} else if !g.isAddrGiven && os.Getenv("QUORATE_ADDR") == "" {
		g.prepareHostSearch(c, secure)
	}
	return c, nil
}

// isTrustGiven reports whether a flag says which certificates to accept.
func (g *globals) isTrustGiven() bool { return g.caFile != "" || g.noVerify }

func newTransport(conf *tls.Config) *http.Transport {
	return &http.Transport{TLSClientConfig: conf, DisableKeepAlives: true}
}

// trustCAFileVariable makes c trust the CAs of QUORATE_CA_FILE. Unlike --ca-file, the variable does not select
// TLS, so a shell that exports it can still reach a demo.
func (c *apiClient) trustCAFileVariable() error {
	file := os.Getenv("QUORATE_CA_FILE")
	if file == "" {
		return nil
	}
	pool, err := certfile.Pool(file)
	if err != nil && slices.ContainsFunc(c.addresses, adminAddress.usesTLS) {
		return usageError{fmt.Errorf("QUORATE_CA_FILE: %w", err)}
	}
	c.tls.RootCAs = pool
	return nil
}

// clientTLS returns the TLS configuration from the flags, and whether any of them is set.
func (g *globals) clientTLS() (conf *tls.Config, secure bool, _ error) {
	conf = &tls.Config{InsecureSkipVerify: g.noVerify}
	secure = g.noVerify
	if g.noVerify && g.caFile != "" {
		return nil, false, usageError{errors.New("--no-verify and --ca-file cannot be combined")}
	}
	if g.caFile != "" {
		pool, err := certfile.Pool(g.caFile)
		if err != nil {
			return nil, false, usageError{fmt.Errorf("--ca-file: %w", err)}
		}
		conf.RootCAs, secure = pool, true
	}
	if g.certFile != "" || g.keyFile != "" || g.keyPasswordFile != "" {
		cert, err := certfile.KeyPairFiles{Cert: g.certFile, Key: g.keyFile, Password: g.keyPasswordFile}.Load()
		const together = "--cert-file and --key-file must be used together, unless --cert-file contains the key"
		if g.certFile == "" {
			return nil, false, usageError{errors.New(together)}
		} else if _, explained := errors.AsType[*certfile.PEMError](err); err != nil && g.keyFile == "" && !explained {
			return nil, false, usageError{fmt.Errorf("%w; %s", err, together)}
		} else if err != nil {
			return nil, false, usageError{fmt.Errorf("--cert-file, --key-file: %w", err)}
		}
		conf.Certificates = []tls.Certificate{cert}
		secure = true
	}
	return conf, secure, nil
}

// Do implements endpoint.Client.
func (c *apiClient) Do(ctx context.Context, request endpoint.Request) ([]byte, error) {
	status, body, err := c.roundTrip(ctx, request)
	if err != nil {
		return nil, err
	}
	if status != http.StatusOK {
		return nil, c.statusError(request, status, body)
	}
	if request.MediaType == "" && !json.Valid(body) {
		return nil, c.notAdminAPIError()
	}
	return body, nil
}

// workers returns the current list of workers.
func (c *apiClient) workers(ctx context.Context) (api.Workers, error) {
	list, _, err := api.ListWorkers.Call(ctx, c, api.AtRequest{})
	return list, err
}

// notAdminAPIError returns the error for a response that cannot have come from the admin API.
func (c *apiClient) notAdminAPIError() error {
	return textfmt.WithHint(fmt.Errorf("%s responded, but not with quorate's admin API", c.addr), hintAdminPort)
}

func (c *apiClient) roundTrip(ctx context.Context, request endpoint.Request) (int, []byte, error) {
	resp, err := c.sendRequest(ctx, request)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, nil, fmt.Errorf("%s: %w", c.addr, err)
	}
	return resp.StatusCode, body, nil
}

// sendRequest sends a request and returns as soon as the response headers arrive. The caller must
// close the response body.
func (c *apiClient) sendRequest(ctx context.Context, request endpoint.Request) (*http.Response, error) {
	if err := c.selectAddress(ctx); err != nil {
		return nil, err
	}
	r, err := request.HTTP(ctx, c.base)
	if err != nil {
		return nil, usageError{err}
	}
	r.Header.Set("X-Quorate-Request", "1")
	r.Header.Set("Sec-Quorate-User", operatorName())
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := c.http.Do(r)
	if err != nil && request.Changes() && !request.DryRun {
		if what := c.lostResponseReason(err); what != "" {
			return nil, textfmt.WithHint(fmt.Errorf("%s: %s, so the change may or may not have been applied", c.addr, what),
				"Run `quorate events` to check whether it was applied. "+hintOtherReplica)
		}
	}
	if err != nil {
		return nil, c.connectionError(err)
	}
	return resp, nil
}

// lostResponseReason describes err if the request may have reached the replica but no response
// arrived. Otherwise it returns "".
func (c *apiClient) lostResponseReason(err error) string {
	var op *net.OpError
	var timeout net.Error
	switch {
	case errors.As(err, &op) && op.Op == "dial":
	case errors.Is(err, io.EOF), oserr.Is(err, syscall.ECONNRESET):
		return "the connection closed without a response"
	case errors.As(err, &timeout) && timeout.Timeout():
		return "no response within " + textfmt.Duration(c.http.Timeout)
	}
	return ""
}

// connectionError shortens a transport error and adds a hint for the common causes.
func (c *apiClient) connectionError(err error) error {
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	var op *net.OpError
	var timeout net.Error
	switch {
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case oserr.Is(err, syscall.ECONNREFUSED) && c.portless:
		return textfmt.WithHint(fmt.Errorf("%s: %w", c.addr, syscall.ECONNREFUSED), hintAdminPort)
	case oserr.Is(err, syscall.ECONNREFUSED):
		return c.withHints(fmt.Errorf("%s: %w", c.addr, syscall.ECONNREFUSED), "Is quorate running here? "+hintOtherReplica)
	case errors.Is(err, http.ErrSchemeMismatch) && c.hostError != nil: // TLS can come from the host's configuration
		return c.withHints(fmt.Errorf("%s does not use TLS", c.addr), "To connect without TLS, use --addr http://"+c.addr)
	case errors.Is(err, http.ErrSchemeMismatch):
		return textfmt.WithHint(fmt.Errorf("%s does not use TLS", c.addr), "Omit https://, --ca-file and --cert-file, or set admin.tls on the replica")
	case errors.As(err, &authority):
		return c.withMissingFlags(fmt.Errorf("%s: %w", c.addr, authority))
	case errors.As(err, &name):
		return c.withMissingFlags(fmt.Errorf("%s: %w", c.addr, name))
	case errors.As(err, &op) && op.Op == "remote error": // a TLS alert from the replica
		return c.withMissingFlags(fmt.Errorf("%s rejected the TLS handshake: %w", c.addr, op.Err))
	case errors.As(err, &timeout) && timeout.Timeout():
		return c.timeoutError(c.http.Timeout)
	case errors.Is(err, io.EOF):
		return textfmt.WithHint(fmt.Errorf("%s did not send an HTTP response", c.addr), hintAdminPort+". If the address is right, the replica may have stopped")
	case strings.Contains(err.Error(), "malformed HTTP"):
		return textfmt.WithHint(fmt.Errorf("%s did not send an HTTP response", c.addr), hintAdminPort)
	}
	for {
		inner := errors.Unwrap(err)
		if inner == nil {
			return fmt.Errorf("%s: %w", c.addr, err)
		}
		err = inner
	}
}

// timeoutError returns the error for a replica that did not respond within limit, for example
// because it hangs or is suspended.
func (c *apiClient) timeoutError(limit time.Duration) error {
	return textfmt.WithHint(fmt.Errorf("%s: no response within %s", c.addr, textfmt.Duration(limit)),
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
	return userName()
}

// userName returns the name of the user that this process runs as.
func userName() string {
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
