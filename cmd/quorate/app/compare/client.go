package compare

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// A Proxy is one of the two addresses that receive requests.
type Proxy struct{ Scheme, Host, Port string }

var defaultPorts = map[string]string{"http": "80", "https": "443"}

// ParseProxy parses a URL without a path.
func ParseProxy(text string) (Proxy, error) {
	u, err := url.Parse(text)
	hasOrigin := err == nil && defaultPorts[u.Scheme] != "" && HostName(u.Host) != ""
	if !hasOrigin || u.User != nil || u.RequestURI() != "/" {
		return Proxy{}, errors.New("must be http://HOST[:PORT] or https://HOST[:PORT]")
	}
	return Proxy{u.Scheme, HostName(u.Host), cmp.Or(u.Port(), defaultPorts[u.Scheme])}, nil
}

func (p Proxy) String() string { return p.Scheme + "://" + p.Host + ":" + p.Port }

// CheckReachable returns an error if a proxy does not accept connections.
func (o *Options) CheckReachable(ctx context.Context) error {
	for _, p := range []Proxy{o.Old, o.New} {
		conn, err := p.dial(ctx, o.Timeout)
		if err != nil {
			return cmp.Or(ctx.Err(), unreachable(p, err))
		}
		conn.Close()
	}
	return nil
}

func (p Proxy) dial(ctx context.Context, timeout time.Duration) (net.Conn, error) {
	return (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", p.Host+":"+p.Port)
}

// A response is the header section that a proxy returned, or an error.
type response struct {
	status int // 0 after an error
	header http.Header
	err    error
	client netip.Addr // this end of the connection, which is invalid if there was no connection
}

// send sends a request on a new connection, and closes it without reading the response body. It
// does not use http.Client, which would normalize the target, and which derives the address to
// connect to from URLs, redirects and the environment.
func (o *Options) send(ctx context.Context, p Proxy, r Request) (res response) {
	const maxHeaderBytes = 256 << 10
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	socket, err := p.dial(ctx, o.Timeout)
	if err != nil {
		return response{err: err}
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	res.client = socket.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	conn := socket
	if p.Scheme == "https" {
		cfg := cmp.Or(o.TLS, new(tls.Config)).Clone()
		cfg.ServerName = strings.Trim(r.Host, "[]")
		conn = tls.Client(socket, cfg)
	}
	_, res.err = fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: %s\r\n%s\r\nConnection: close\r\n\r\n", r.Method, r.Target, r.Host, strings.Join(o.Headers, "\r\n"))
	in := bufio.NewReader(io.LimitReader(conn, maxHeaderBytes))
	for res.err == nil {
		var got *http.Response
		if got, res.err = http.ReadResponse(in, &http.Request{Method: r.Method}); res.err == nil && (got.StatusCode >= 200 || got.StatusCode == 101) {
			res.status, res.header = got.StatusCode, got.Header
			return res
		}
	}
	if ctx.Err() != nil {
		res.err = fmt.Errorf("timeout after %s", o.Timeout)
	}
	return res
}
