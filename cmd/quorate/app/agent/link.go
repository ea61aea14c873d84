package agent

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/mcmp/client"
)

// messageTimeout exceeds the 3 s for which a replica waits for a leader.
const messageTimeout = 4 * time.Second

// maxResponse limits the body of a response. INFO is the longest, and lists only this worker.
const maxResponse = 2 << 20

// A link sends the messages of one worker to one replica.
type link struct {
	base      string // URL of the MCMP listener
	route     string
	token     string
	transport *http.Transport

	configured bool // the replica has accepted CONFIG, and every message since
	lastStatus time.Time
	notOK      int // number of consecutive STATUS responses with State=NOTOK
}

// A rejection is an MCMP error. Any other error means that the link is down.
type rejection string

func (r rejection) Error() string { return string(r) }

// A denial is the response 403.
type denial string

func (d denial) Error() string { return string(d) }

var errNotMCMP = errors.New("it is not an MCMP listener")

// dialLink returns a link to a replica that responds to PING.
func dialLink(ctx context.Context, c *Config, base string) (*link, error) {
	token, secure, err := c.Credentials()
	if err != nil {
		return nil, err
	}
	l := &link{base: base, token: token, transport: &http.Transport{DialContext: c.Dial, TLSClientConfig: secure, DisableCompression: true}}
	body, err := l.send(ctx, "PING", "/", url.Values{})
	if err == nil && responseField(body, "Type") != "PING-RSP" {
		err = errNotMCMP
	}
	if err != nil {
		l.transport.CloseIdleConnections()
		return nil, err
	}
	l.route = c.Name
	return l, nil
}

// dialReplica connects to a replica, and logs it if DNS has failed to confirm the address.
func (c *Config) dialReplica(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := dnscache.System.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(address)
	for _, f := range dnscache.System.Failures() {
		if f.Host == host {
			c.Log.Warn("DNS lookup failed; using the last known address", "replica", address, "error", f.Cause)
		}
	}
	return conn, nil
}

// send sends a message, to which it adds the route, and returns the body of the response. Errors do not
// contain the token.
func (l *link) send(ctx context.Context, method, target string, fields url.Values) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, messageTimeout)
	defer cancel()
	if fields = maps.Clone(fields); l.route != "" {
		fields.Set("JVMRoute", l.route)
	}
	req, err := http.NewRequestWithContext(ctx, method, l.base, strings.NewReader(fields.Encode()))
	if err != nil {
		return "", err
	}
	if req.URL.Opaque = target; l.token != "" { // replicas compare the token without decoding it
		req.URL.Opaque = "/" + l.token + target
	}
	req.Header.Set("User-Agent", userAgent)
	resp, err := l.transport.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	switch {
	case resp.StatusCode == http.StatusOK:
		return string(body), err
	case resp.Header.Get("Mess") != "":
		return "", rejection(resp.Header.Get("Mess"))
	case resp.StatusCode == http.StatusForbidden && len(body) < 200 && bytes.Contains(body, []byte("mcmp.")): // the name of a setting
		return "", denial(bytes.TrimSpace(body))
	}
	return "", fmt.Errorf("%w: it responds with status %d", errNotMCMP, resp.StatusCode)
}

// info returns the worker's registration, which is empty if there is none.
func (l *link) info(ctx context.Context) (client.InfoNode, error) {
	body, err := l.send(ctx, "INFO", "/", url.Values{})
	info, _ := client.ParseInfo(body) // an invalid response lists no worker
	node, _ := info.Node(l.route)
	return node, err
}

// responseField returns a field of a response such as "Type=STATUS-RSP&State=OK".
func responseField(body, name string) string {
	fields, _ := url.ParseQuery(strings.TrimSpace(body)) // the valid fields are still returned
	return fields.Get(name)
}

// adviceFor returns what the user should check after a link has failed.
func adviceFor(err error) string {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, unresolved := errors.AsType[*net.DNSError](err)
	switch text := err.Error(); {
	case unresolved:
		return "check the host name in --mcmp, and this host's name servers"
	case strings.Contains(text, "tokens_file"):
		return "set --token-file to a file with one of the replica's MCMP tokens"
	case strings.Contains(text, "allowed_cidrs"):
		return "add this host to mcmp.allowed_cidrs on the replicas"
	case untrusted:
		return "check --ca-file, and the host name in --mcmp"
	case strings.Contains(text, "certificate"):
		return "check --cert-file and --key-file"
	}
	return "check that --mcmp matches mcmp.listeners of a running replica, with https:// for TLS"
}
