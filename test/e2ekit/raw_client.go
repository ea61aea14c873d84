package e2ekit

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// RawClient is a client connection that sends preformatted requests.
type RawClient struct {
	Conn   net.Conn
	Reader *bufio.Reader
}

// Dial connects to addr, using TLS if a TLS configuration is given. The connection is closed when
// the test ends.
func Dial(t testing.TB, addr string, secure *tls.Config) *RawClient {
	t.Helper()
	p, err := TryDial(addr, secure)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Conn.Close() })
	return p
}

// TryDial is like Dial but returns an error, and the caller must close the connection.
func TryDial(addr string, secure *tls.Config) (*RawClient, error) {
	conn, err := net.DialTimeout("tcp", addr, Timeout)
	if err != nil {
		return nil, err
	}
	if secure != nil {
		conn.SetDeadline(time.Now().Add(Timeout))
		over := tls.Client(conn, secure)
		if err := over.Handshake(); err != nil {
			conn.Close()
			return nil, err
		}
		conn.SetDeadline(time.Time{})
		conn = over
	}
	return &RawClient{Conn: conn, Reader: bufio.NewReaderSize(conn, 4<<10)}, nil
}

// Do sends a request, reads the whole response and returns the length of its body.
func (p *RawClient) Do(request []byte) (int64, error) {
	if _, err := p.Conn.Write(request); err != nil {
		return 0, err
	}
	return p.ReadResponse()
}

// ReadResponse reads a response and returns the length of its body. A status other than 200 is an error.
func (p *RawClient) ReadResponse() (int64, error) {
	resp, err := http.ReadResponse(p.Reader, nil)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	n, err := io.Copy(io.Discard, resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status)
	}
	return n, err
}

// RawClients is a set of keep-alive connections.
type RawClients []*RawClient

// DialMany opens k connections with Dial.
func DialMany(t testing.TB, k int, addr string, secure *tls.Config) RawClients {
	t.Helper()
	var all RawClients
	for range k {
		all = append(all, Dial(t, addr, secure))
	}
	return all
}

// Do sends the request n times, using all connections concurrently, and checks that each response
// body has the wanted length. It returns the elapsed time.
func (all RawClients) Do(t testing.TB, n int, request []byte, want int64) (took time.Duration) {
	t.Helper()
	began := time.Now()
	var left atomic.Int64
	left.Store(int64(n))
	var group sync.WaitGroup
	for _, p := range all {
		group.Go(func() {
			for left.Add(-1) >= 0 {
				if got, err := p.Do(request); err != nil || got != want {
					t.Errorf("%.40q: %d bytes of %d, %v", request, got, want, err)
					return
				}
			}
		})
	}
	group.Wait()
	return time.Since(began)
}

// Close closes the connections.
func (all RawClients) Close() {
	for _, p := range all {
		if p != nil {
			p.Conn.Close()
		}
	}
}

// Request formats a request with typical browser headers.
func Request(method, path string, body []byte, fields ...string) []byte {
	b := fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: localhost\r\nUser-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0\r\nAccept: */*\r\nCookie: JSESSIONID=6F1A0C5E2B.w1\r\n", method, path)
	for _, f := range fields {
		b = append(append(b, f...), "\r\n"...)
	}
	return append(append(b, "\r\n"...), body...)
}
