package loadgen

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
	"net/http/httptrace"
	"os"
	"sync/atomic"
	"time"
)

// maxBodyBytes limits the part of a response that a record keeps. The rest is read and discarded.
const maxBodyBytes = 4 << 10

// A conn carries one request at a time, and never repeats one.
type conn struct {
	target    string
	socket    *droppableConn
	stream    net.Conn         // the socket, or TLS over it
	reader    *bufio.Reader    // only for HTTP/1.1
	http2     *http.ClientConn // only for HTTP/2
	resumed   bool
	idleSince time.Time // zero for a new connection
}

func dial(ctx context.Context, cfg *Config, target string) (*conn, error) {
	socket, err := cmp.Or(cfg.Dialer, new(net.Dialer)).DialContext(ctx, "tcp", target)
	if err != nil {
		return nil, err
	}
	c := &conn{target: target, socket: &droppableConn{Conn: socket}}
	c.stream = c.socket
	if err := c.handshake(ctx, cfg, target); err != nil {
		socket.Close()
		return nil, err
	}
	return c, nil
}

func (c *conn) handshake(ctx context.Context, cfg *Config, target string) (err error) {
	if cfg.TLS != nil {
		settings := cfg.TLS.Clone()
		if cfg.HTTP2 {
			settings.NextProtos = []string{"h2"}
		}
		secure := tls.Client(c.socket, settings)
		if err := secure.HandshakeContext(ctx); err != nil {
			return err
		}
		c.stream, c.resumed = secure, secure.ConnectionState().DidResume
	}
	if !cfg.HTTP2 {
		c.reader = bufio.NewReader(c.stream)
		return nil
	}
	// The stream already has any encryption, so net/http adds none.
	transport := &http.Transport{
		Protocols:          new(http.Protocols),
		DisableCompression: true,
		DialContext:        func(context.Context, string, string) (net.Conn, error) { return c.stream, nil },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	c.http2, err = transport.NewClientConn(ctx, "http", target)
	return err
}

func (c *conn) close() {
	if c.http2 != nil {
		c.http2.Close()
	}
	c.stream.Close()
}

// isClosedByServer reports whether the server has closed an idle HTTP/1.1 connection.
func (c *conn) isClosedByServer() bool {
	c.stream.SetReadDeadline(time.Now().Add(time.Millisecond))
	defer c.stream.SetReadDeadline(time.Time{})
	_, err := c.reader.Peek(1)
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// exchange sends a request and reads the whole response. It enters the stage and the response in r.
func (c *conn) exchange(request *http.Request, r *Record) (*http.Response, error) {
	r.Stage = Unanswered
	response, err := c.roundTrip(request, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	r.Stage = Truncated
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBodyBytes))
	if err == nil {
		_, err = io.Copy(io.Discard, response.Body)
	}
	if err != nil {
		return nil, err
	}
	r.Stage, r.Status, r.Header, r.Body = Complete, response.StatusCode, response.Header, string(body)
	r.Worker = response.Header.Get("X-Worker")
	return response, nil
}

func (c *conn) roundTrip(request *http.Request, r *Record) (*http.Response, error) {
	if c.http2 != nil {
		return c.roundTripHTTP2(request)
	}
	if err := request.Write(c.stream); err != nil {
		return nil, err
	}
	if _, err := c.reader.Peek(1); err != nil {
		return nil, err
	}
	r.Stage = Truncated
	return http.ReadResponse(c.reader, request)
}

// errNoNewStreams means that a request was not written, because its HTTP/2 connection had received
// GOAWAY or was closed. A check before the request would miss a GOAWAY that arrives in between.
var errNoNewStreams = errors.New("the connection takes no more requests")

func (c *conn) roundTripHTTP2(request *http.Request) (*http.Response, error) {
	var isWritten atomic.Bool
	trace := &httptrace.ClientTrace{WroteHeaders: func() { isWritten.Store(true) }}
	ctx := httptrace.WithClientTrace(request.Context(), trace)
	response, err := c.http2.RoundTrip(request.WithContext(ctx))
	if err != nil && !isWritten.Load() {
		return nil, fmt.Errorf("%w: %w", errNoNewStreams, err)
	}
	return response, err
}
