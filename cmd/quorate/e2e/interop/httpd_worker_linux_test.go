//go:build check || soak

package interop

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testcert"
)

// echoHeader is the response header in which a worker echoes the request that it received. Unlike a
// body, a header also works for HEAD requests and redirects.
const echoHeader = "X-Received"

// receivedRequest is a request as a worker received it.
type receivedRequest struct {
	Worker, Method, Path, Host string
	Client                     string      // the client address, for AJP only
	Headers                    http.Header // for AJP, also the request attributes as Attribute-NAME
	Body                       int
}

func (r *receivedRequest) text() string {
	if r.Worker == "" {
		return ""
	}
	return fmt.Sprintf("%+v", *r)
}

// echoWorker serves HTTP, HTTPS and AJP on a single port. Query parameters select the response:
// status=503, location=/next, cookie=NAME=VALUE, repeat=200 (lines in the page) or session.
type echoWorker struct {
	t     *testing.T
	name  string
	port  int
	cert  testcert.Certificate
	group sync.WaitGroup
	workerCondition
}

// workerCondition describes how well a worker runs.
type workerCondition struct {
	delay      time.Duration // of the response to a request with the query parameter slow
	healthPath string        // the only path below healthPrefix that succeeds
}

const healthPrefix = "/member-check/"

// startEchoWorker starts a worker. Its cleanup waits until its peers have closed their connections.
func startEchoWorker(t *testing.T, name string) *echoWorker {
	return listenEchoWorker(t, name, "127.0.0.1:0", workerCondition{})
}

func listenEchoWorker(t *testing.T, name, address string, c workerCondition) *echoWorker {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	e := &echoWorker{t: t, name: name, port: l.Addr().(*net.TCPAddr).Port, cert: testcert.New("127.0.0.1"), workerCondition: c}
	t.Cleanup(func() {
		l.Close()
		e.group.Wait()
	})
	e.group.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			e.group.Go(func() { e.serve(c) })
		}
	})
	return e
}

// peekedConn is a connection whose first bytes are already buffered in a reader.
type peekedConn struct {
	net.Conn
	in *bufio.Reader
}

func (p peekedConn) Read(b []byte) (int, error) { return p.in.Read(b) }

func (e *echoWorker) serve(c net.Conn) {
	defer c.Close()
	in := bufio.NewReader(c)
	first, err := in.Peek(1)
	if err != nil {
		return
	}
	switch first[0] {
	case 0x12:
		e.serveAJP(c, in)
	case 0x16:
		secure := tls.Server(peekedConn{c, in}, &tls.Config{Certificates: []tls.Certificate{e.cert.TLS}})
		e.serveHTTP(secure, bufio.NewReader(secure))
	default:
		e.serveHTTP(c, in)
	}
}

func (e *echoWorker) serveHTTP(c net.Conn, in *bufio.Reader) {
	for {
		r, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		n, err := io.Copy(io.Discard, r.Body)
		if err != nil {
			return
		}
		status, lines, page := e.buildResponse(&receivedRequest{Method: r.Method, Path: r.RequestURI, Host: r.Host, Headers: r.Header, Body: int(n)})
		var b strings.Builder
		fmt.Fprintf(&b, "HTTP/1.1 %d %s\r\n", status, http.StatusText(status))
		for i := 0; i < len(lines); i += 2 {
			fmt.Fprintf(&b, "%s: %s\r\n", lines[i], lines[i+1])
		}
		if _, err := io.WriteString(c, b.String()+"\r\n"+page); err != nil || r.Close {
			return
		}
	}
}

func (e *echoWorker) serveAJP(c net.Conn, in *bufio.Reader) {
	for {
		q, err := ajptest.ReadRequest(in)
		if errors.Is(err, ajptest.ErrPing) {
			io.WriteString(c, ajptest.Pong)
			continue
		}
		if err != nil {
			if _, ended := errors.AsType[*net.OpError](err); !ended && !errors.Is(err, io.EOF) {
				e.t.Errorf("%s got no proper AJP: %v", e.name, err)
			}
			return
		}
		length, _ := strconv.Atoi(q.Header("Content-Length"))
		body := 0
		for body < length { // in AJP, only the first body packet is sent without being requested
			if body > 0 {
				io.WriteString(c, ajptest.Ask(8186))
			}
			data, err := ajptest.ReadBody(in)
			if err != nil {
				return
			}
			body += len(data)
		}
		r := &receivedRequest{Method: q.Method, Path: q.URI, Client: q.RemoteAddr, Headers: http.Header{}, Body: body}
		if query := q.Attributes[5]; query != "" {
			r.Path += "?" + query
		}
		if r.Host = q.ServerName; q.ServerPort != 80 && q.ServerPort != 443 {
			r.Host += ":" + strconv.Itoa(q.ServerPort)
		}
		for _, h := range q.Headers {
			r.Headers.Add(h.Name, h.Value)
		}
		for _, a := range q.Extra {
			if !strings.HasPrefix(a.Name, "AJP_") && !strings.HasPrefix(a.Name, "JK_") { // these describe the connection
				r.Headers.Add("Attribute-"+a.Name, a.Value)
			}
		}
		status, lines, page := e.buildResponse(r)
		text := ajptest.Head(status, lines...)
		if page != "" {
			text += ajptest.Body(page)
		}
		if _, err := io.WriteString(c, text+ajptest.End); err != nil {
			return
		}
	}
}

// buildResponse returns the response to r. The lines result holds alternating header names and
// values.
func (e *echoWorker) buildResponse(r *receivedRequest) (status int, lines []string, page string) {
	r.Worker = e.name
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // cannot happen: r holds only strings and an integer
	}
	_, query, _ := strings.Cut(r.Path, "?")
	asked, _ := url.ParseQuery(query)
	repeat, _ := strconv.Atoi(asked.Get("repeat"))
	page = strings.Repeat("A page of "+strings.TrimRight(e.name, "0123456789")+".\n", max(repeat, 20))
	status = http.StatusOK
	lines = []string{"Content-Type", "text/plain", "Content-Length", strconv.Itoa(len(page)), "Server", "Echo", "X-Powered-By", "Servlet", echoHeader, string(text)}
	if n, err := strconv.Atoi(asked.Get("status")); err == nil {
		status = n
	}
	if strings.Contains(r.Path, healthPrefix) && (e.healthPath == "" || !strings.HasSuffix(r.Path, e.healthPath)) {
		status = http.StatusServiceUnavailable
	}
	if asked.Has("slow") {
		<-time.After(e.delay)
	}
	if to := asked.Get("location"); to != "" {
		if strings.HasPrefix(to, "/") { // make the redirect URL absolute, as Tomcat does
			to = "http://" + r.Host + to
		}
		status = http.StatusFound
		lines = append(lines, "Location", to)
	}
	if cookie := asked.Get("cookie"); cookie != "" {
		lines = append(lines, "Set-Cookie", cookie)
	}
	if asked.Has("session") && !strings.Contains(strings.Join(r.Headers["Cookie"], ";"), "."+e.name) {
		lines = append(lines, "Set-Cookie", "JSESSIONID=8F3A."+e.name+"; Path=/")
	}
	if r.Method == http.MethodHead {
		page = ""
	}
	return status, lines, page
}
