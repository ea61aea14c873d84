//go:build e2e || soak

package load

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

const mixedClientCount = 16

// mixedClient sends requests sequentially over plaintext HTTP/1, TLS and HTTP/2.
type mixedClient struct {
	m     *mixedLoad
	id    string // ID of the current request
	plain *localcluster.User
	tls   *localcluster.User
	h2    *http.Client
	site  string // base URL for HTTP/2 requests
}

// mixedKinds lists the kinds of requests. Each function returns nil if the response is correct.
var mixedKinds = []struct {
	name string
	make func(*mixedClient) error
}{
	{"get", func(u *mixedClient) error { return u.sendHTTP1(u.plain, http.MethodGet, "1.1", 0, rand.IntN(2000)) }},
	{"get long", func(u *mixedClient) error {
		return u.sendHTTP1(u.plain, http.MethodGet, "1.1", 0, 30_000+rand.IntN(400_000))
	}},
	{"get chunked", func(u *mixedClient) error {
		return u.sendHTTP1(u.plain, http.MethodGet, "1.1", 0, rand.IntN(60_000), "X-Chunked: 1")
	}},
	{"get 1.0", func(u *mixedClient) error {
		return u.sendHTTP1(u.plain, http.MethodGet, "1.0", 0, rand.IntN(60_000), []string{"Connection: keep-alive", "X-Chunked: 1"}[rand.IntN(2)])
	}},
	{"head", func(u *mixedClient) error { return u.sendHTTP1(u.plain, http.MethodHead, "1.1", 0, 0) }},
	{"post", func(u *mixedClient) error {
		return u.sendHTTP1(u.plain, http.MethodPost, "1.1", rand.IntN(12_000), rand.IntN(2000))
	}},
	{"post long", func(u *mixedClient) error {
		return u.sendHTTP1(u.plain, http.MethodPost, "1.1", 20_000+rand.IntN(300_000), rand.IntN(50_000))
	}},
	{"post expect", func(u *mixedClient) error {
		return u.sendHTTP1(u.plain, http.MethodPost, "1.1", 1+rand.IntN(50_000), rand.IntN(2000), "Expect: 100-continue")
	}},
	{"post chunked", (*mixedClient).sendChunked},
	{"pipelined", (*mixedClient).sendPipelined},
	{"tls get", func(u *mixedClient) error {
		return u.sendHTTP1(u.tls, http.MethodGet, "1.1", 0, rand.IntN(200_000))
	}},
	{"tls post", func(u *mixedClient) error {
		return u.sendHTTP1(u.tls, http.MethodPost, "1.1", rand.IntN(100_000), rand.IntN(2000))
	}},
	{"h2 get", func(u *mixedClient) error { return u.sendHTTP2(http.MethodGet, 0, rand.IntN(100_000)) }},
	{"h2 post", func(u *mixedClient) error { return u.sendHTTP2(http.MethodPost, rand.IntN(100_000), rand.IntN(2000)) }},
	{"tunnel", (*mixedClient).sendWebSocket},
	{"leave", (*mixedClient).disconnectEarly},
}

func (m *mixedLoad) runClient(k int, stop <-chan struct{}) {
	insecure := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}}
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true, DisableCompression: true}
	u := &mixedClient{
		m:     m,
		plain: localcluster.NewUser(m.plain),
		tls:   localcluster.NewUser(m.secure),
		h2:    &http.Client{Transport: transport, Timeout: e2ekit.Timeout},
		site:  "https://" + m.secure,
	}
	defer transport.CloseIdleConnections()
	defer u.plain.HangUp()
	defer u.tls.HangUp()
	for n := 0; ; n++ {
		select {
		case <-stop:
			return
		default:
		}
		if u.tls.Conn == nil {
			conn, err := tls.Dial("tcp", m.secure, insecure)
			if err != nil {
				m.t.Errorf("TLS: %v", err)
				return
			}
			u.tls.Adopt(conn)
		}
		if u.plain.Conn == nil {
			if err := u.plain.Connect(); err != nil {
				m.t.Error(err)
				return
			}
		}
		u.plain.Conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
		u.tls.Conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
		kind := mixedKinds[rand.IntN(len(mixedKinds))]
		m.mu.Lock()
		m.made++
		u.id = fmt.Sprintf("%s-%d-%d-%d", strings.ReplaceAll(kind.name, " ", ""), k, n, m.made)
		m.mu.Unlock()
		phase := m.phase.Load()
		m.recordResult(kind.name, phase, kind.make(u))
		if !e2ekit.SleepUnlessStopped(stop, rand.N(8*time.Millisecond)) {
			return
		}
	}
}

// requestHeader returns the request line and headers, without the terminating empty line.
func (u *mixedClient) requestHeader(id, method, version string, body []byte, answer int, more ...string) string {
	return fmt.Sprintf("%s /mix/%s HTTP/%s\r\nHost: localhost\r\nX-Id: %s\r\nX-Digest: %s\r\nX-Size: %d\r\n%s",
		method, id, version, id, digest(body), answer, strings.Join(append(more, ""), "\r\n"))
}

// sendHTTP1 sends a request with a Content-Length and verifies the response.
func (u *mixedClient) sendHTTP1(me *localcluster.User, method, version string, length, answer int, more ...string) (err error) {
	defer func() {
		if err != nil {
			me.HangUp()
		}
	}()
	body := bodyFor("body of "+u.id, length)
	head := u.requestHeader(u.id, method, version, body, answer, more...)
	if method == http.MethodPost {
		head += fmt.Sprintf("Content-Length: %d\r\n", length)
	}
	head += "\r\n"
	if strings.Contains(head, "Expect:") {
		if _, err := io.WriteString(me.Conn, head); err != nil {
			return err
		}
		resp, early, err := readResponse(me.Reader, method)
		switch {
		case err != nil:
			return err
		case resp.StatusCode != http.StatusContinue:
			me.HangUp() // the server rejected the body
			return verifyResponse(u.id, resp, early, answer)
		}
		head = ""
	}
	// The response may arrive before the body has been sent, so write and read concurrently.
	sent := make(chan error, 1)
	conn := me.Conn
	go func() {
		_, err := conn.Write(append([]byte(head), body...))
		sent <- err
	}()
	resp, got, err := readResponse(me.Reader, method)
	if err != nil {
		me.HangUp()
		<-sent
		return err
	}
	if resp.Close || (version == "1.0" && !strings.EqualFold(resp.Header.Get("Connection"), "keep-alive")) {
		me.HangUp()
	}
	if err := <-sent; err != nil && me.Conn != nil {
		return err
	}
	return verifyResponse(u.id, resp, got, answer)
}

// sendChunked sends a chunked body with a trailer.
func (u *mixedClient) sendChunked() error {
	me := u.plain
	body := bodyFor("body of "+u.id, rand.IntN(80_000))
	var b bytes.Buffer
	b.WriteString(u.requestHeader(u.id, http.MethodPost, "1.1", body, 100, "Transfer-Encoding: chunked", "Trailer: X-Sum", "X-Trailer-Wanted: "+digest(body)) + "\r\n")
	for rest := body; len(rest) > 0; {
		n := min(len(rest), 1+rand.IntN(9000))
		fmt.Fprintf(&b, "%x;ignored=1\r\n%s\r\n", n, rest[:n])
		rest = rest[n:]
	}
	fmt.Fprintf(&b, "0\r\nX-Sum: %s\r\n\r\n", digest(body))
	if _, err := me.Conn.Write(b.Bytes()); err != nil {
		me.HangUp()
		return err
	}
	resp, got, err := readResponse(me.Reader, http.MethodPost)
	if err != nil || resp.Close {
		me.HangUp()
	}
	if err != nil {
		return err
	}
	return verifyResponse(u.id, resp, got, 100)
}

// sendPipelined sends several requests before reading the first response. The responses must arrive
// in order.
func (u *mixedClient) sendPipelined() error {
	me := u.plain
	const n = 6
	var b strings.Builder
	for i := range n {
		b.WriteString(u.requestHeader(fmt.Sprintf("%s-%d", u.id, i), http.MethodGet, "1.1", nil, 100*i*i) + "\r\n")
	}
	if _, err := io.WriteString(me.Conn, b.String()); err != nil {
		me.HangUp()
		return err
	}
	var failed error
	for i := range n {
		resp, got, err := readResponse(me.Reader, http.MethodGet)
		if err != nil || resp.Close {
			me.HangUp()
		}
		if err != nil {
			return err
		}
		if err := verifyResponse(fmt.Sprintf("%s-%d", u.id, i), resp, got, 100*i*i); err != nil {
			failed = err
		}
		if resp.Close {
			break
		}
	}
	return failed
}

func (u *mixedClient) sendHTTP2(method string, length, answer int) error {
	body := bodyFor("body of "+u.id, length)
	r, err := http.NewRequest(method, u.site+"/mix/"+u.id, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("X-Id", u.id)
	r.Header.Set("X-Digest", digest(body))
	r.Header.Set("X-Size", fmt.Sprint(answer))
	r.GetBody = nil           // prevent the transport from retrying
	var attempts atomic.Int64 // it would still retry a request without a body
	trace := &httptrace.ClientTrace{WroteHeaders: func() { attempts.Add(1) }}
	resp, err := u.h2.Do(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if attempts.Load() > 1 {
		return fmt.Errorf("%s: net/http has repeated the request", u.id)
	}
	got, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.ProtoMajor != 2 {
		return wrongResponse(u.id + ": by " + resp.Proto)
	}
	return verifyResponse(u.id, resp, got, answer)
}

// sendWebSocket sends bytes through a WebSocket tunnel and expects them back.
func (u *mixedClient) sendWebSocket() error {
	conn, err := net.DialTimeout("tcp", u.m.plain, e2ekit.Timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	me := &localcluster.User{}
	me.Adopt(conn)
	conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
	if _, err := io.WriteString(conn, u.requestHeader(u.id, http.MethodGet, "1.1", nil, 0, "Connection: Upgrade", "Upgrade: websocket")+"\r\n"); err != nil {
		return err
	}
	resp, err := http.ReadResponse(me.Reader, nil)
	switch {
	case err != nil:
		return err
	case resp.StatusCode == http.StatusBadGateway || resp.StatusCode == http.StatusServiceUnavailable:
		return fmt.Errorf("%s: %s", u.id, resp.Status)
	case resp.StatusCode != http.StatusSwitchingProtocols || resp.Header.Get("X-Id") != u.id:
		return wrongResponse(fmt.Sprintf("%s: %s for %q", u.id, resp.Status, resp.Header.Get("X-Id")))
	}
	for i := range 3 {
		text := bodyFor(fmt.Sprintf("%s-%d", u.id, i), 1+rand.IntN(3000))
		if _, err := conn.Write(text); err != nil {
			return err
		}
		got := make([]byte, len(text))
		if _, err := io.ReadFull(me.Reader, got); err != nil {
			return err
		}
		if !bytes.Equal(got, text) {
			return wrongResponse(u.id + ": the tunnel says something else")
		}
	}
	return nil
}

// disconnectEarly disconnects at a random stage: during the request headers, during the request
// body, while waiting, or during the response.
func (u *mixedClient) disconnectEarly() error {
	conn, err := net.DialTimeout("tcp", u.m.plain, e2ekit.Timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	tcp := conn.(*net.TCPConn)
	conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
	body := bodyFor("body of "+u.id, 200_000)
	switch rand.IntN(5) {
	case 0:
		io.WriteString(conn, "GET /mix/ HTTP/1.1\r\nHost: loc")
	case 1: // disconnect during a POST body; the POST must not reach a worker twice
		io.WriteString(conn, u.requestHeader(u.id, http.MethodPost, "1.1", body, 10)+fmt.Sprintf("Content-Length: %d\r\n\r\n", len(body)))
		conn.Write(body[:rand.IntN(len(body))])
	case 2:
		io.WriteString(conn, u.requestHeader(u.id, http.MethodPost, "1.1", body, 10)+"Transfer-Encoding: chunked\r\n\r\n1000\r\n")
		conn.Write(body[:rand.IntN(0x1000)])
	case 3:
		io.WriteString(conn, u.requestHeader(u.id, http.MethodGet, "1.1", nil, 10, "X-Wait: 2000")+"\r\n")
		time.Sleep(rand.N(30 * time.Millisecond))
	case 4:
		io.WriteString(conn, u.requestHeader(u.id, http.MethodGet, "1.1", nil, 1<<20, []string{"X-Chunked: 1", "X: y"}[rand.IntN(2)])+"\r\n")
		io.ReadFull(conn, make([]byte, rand.IntN(300_000)))
	}
	if rand.IntN(2) == 0 {
		tcp.SetLinger(0)
	}
	return errDisconnected
}
