//go:build check

package interop

import (
	"cmp"
	"compress/gzip"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/quorate/quorate/test/e2ekit"
)

// A proxyRequest is a request on a new connection, unless it has a transport.
type proxyRequest struct {
	line        string   // the method, and a URL or a path on http://shop.example
	headers     []string // as "Name: value"
	size        int      // of the body
	from        string   // the client's address; by default 127.0.0.1
	maxTLS      uint16
	certificate bool // whether the client has a certificate
	transport   *http.Transport
}

func requesting(line string, headers ...string) proxyAction {
	return proxyRequest{line: line, headers: headers}.send
}

func requestingFrom(from, line string, headers ...string) proxyAction {
	return proxyRequest{line: line, headers: headers, from: from}.send
}

func uploading(url string, size int) proxyAction {
	// With Expect, a refusal cannot race with the upload.
	return proxyRequest{line: "POST " + url, headers: []string{"Expect: 100-continue"}, size: size}.send
}

// roundTrip sends the request to the proxy, whatever the URL's host is. The caller must cancel ctx.
func (r proxyRequest) roundTrip(ctx context.Context, p *comparedProxy, body io.Reader) (*http.Response, error) {
	method, url, _ := strings.Cut(r.line, " ")
	if strings.HasPrefix(url, "/") {
		url = "http://shop.example" + url
	}
	request, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return nil, err
	}
	for _, header := range r.headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Add(name, value)
	}
	transport := r.transport
	if transport == nil {
		transport = r.newTransport(ctx, p, request.URL.Scheme)
	}
	return transport.RoundTrip(request)
}

// newTransport returns a transport whose connections lead to the proxy, and close when ctx is done.
func (r proxyRequest) newTransport(ctx context.Context, p *comparedProxy, scheme string) *http.Transport {
	address := p.plain
	if scheme == "https" {
		address = p.secure
	}
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(cmp.Or(r.from, "127.0.0.1"))}}
	transport := &http.Transport{
		DialContext: func(_ context.Context, network, _ string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, address)
			if err == nil {
				context.AfterFunc(ctx, func() { conn.Close() })
			}
			return conn, err
		},
		TLSClientConfig:       &tls.Config{RootCAs: p.cert.Pool(), MaxVersion: r.maxTLS},
		ForceAttemptHTTP2:     r.size == 0, // nginx ignores Expect in HTTP/2
		DisableCompression:    true,
		ExpectContinueTimeout: e2ekit.Timeout,
	}
	if r.certificate {
		transport.TLSClientConfig.Certificates = []tls.Certificate{p.client.TLS}
	}
	return transport
}

func (r proxyRequest) send(p *comparedProxy) proxyFacts {
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	p.takeReceived()
	response, err := r.roundTrip(ctx, p, strings.NewReader(strings.Repeat("a", r.size)))
	if err != nil && strings.Contains(err.Error(), "remote error: tls:") {
		return proxyFacts{"status": "TLS alert"}
	}
	p.must(err)
	defer response.Body.Close()

	body := p.readBody(response)

	facts := p.takeReceived()
	for name, values := range response.Header {
		facts[name] = strings.Join(values, ", ")
	}
	facts["status"] = strconv.Itoa(response.StatusCode)
	facts["protocol"] = response.Proto
	facts["body"] = body
	if location, err := response.Location(); err == nil {
		// Only nginx makes redirects absolute, and the proxies have different ports.
		if p.isOwnPort(location.Port()) {
			location.Host = location.Hostname()
		}
		facts["Location"] = strings.TrimPrefix(location.String(), "http://shop.example")
	}
	return facts
}

// readBody returns the decompressed body or, after an upgrade, the reply to a line.
func (p *comparedProxy) readBody(response *http.Response) string {
	if tunnel, isUpgraded := response.Body.(io.Writer); isUpgraded {
		_, err := io.WriteString(tunnel, "hello\n")
		p.must(err)
	}
	var content io.Reader = response.Body
	switch response.Header.Get("Content-Encoding") {
	case "gzip":
		decoder, err := gzip.NewReader(content)
		p.must(err)
		content = decoder
	case "zstd":
		decoder, err := zstd.NewReader(content)
		p.must(err)
		defer decoder.Close()
		content = decoder
	}
	body, err := io.ReadAll(content)
	p.must(err)
	return string(body)
}

func (p *comparedProxy) isOwnPort(port string) bool {
	return strings.HasSuffix(p.plain, ":"+port) || strings.HasSuffix(p.secure, ":"+port)
}

// repeating repeats an action. It returns the sorted values of one fact as "values", and the number
// of different ones as "distinct".
func repeating(times int, fact string, action proxyAction) proxyAction {
	return func(p *comparedProxy) proxyFacts {
		var values []string
		for range times {
			values = append(values, action(p)[fact])
		}
		slices.Sort(values)
		facts := proxyFacts{"values": strings.Join(values, " ")}
		facts["distinct"] = strconv.Itoa(len(slices.Compact(values)))
		return facts
	}
}

// onAnyWorker replaces the names of the workers with their number, "attempts", because the proxies
// need not start with the same one.
func onAnyWorker(action proxyAction) proxyAction {
	return func(p *comparedProxy) proxyFacts {
		facts := action(p)
		facts["attempts"] = strconv.Itoa(len(strings.Fields(facts["worker"])))
		delete(facts, "worker")
		return facts
	}
}

// afterStopping stops the workers with the given addresses on the page before the action.
func afterStopping(action proxyAction, addresses ...string) proxyAction {
	return func(p *comparedProxy) proxyFacts {
		for _, address := range addresses {
			p.servers[address].Close()
		}
		return action(p)
	}
}

// duringRestart stops the worker with the given address on the page, and starts it again once the request of
// the action waits for it.
func duringRestart(action proxyAction, address string) proxyAction {
	return func(p *comparedProxy) proxyFacts {
		stopped := p.servers[address]
		stopped.Close()
		result := make(chan proxyFacts, 1)
		go func() {
			defer close(result) // even if the action fails the test
			result <- action(p)
		}()
		e2ekit.WaitFor(p.t, e2ekit.Timeout, "the request to wait", func() error {
			if _, out, _ := p.cluster.RunCLI(0, "requests", "--in-flight"); !strings.Contains(out, "POST") {
				return errors.New(out)
			}
			return nil
		})
		listener, err := net.Listen("tcp", stopped.Listener.Addr().String())
		p.must(err)
		restarted := &httptest.Server{Listener: listener, Config: &http.Server{Handler: stopped.Config.Handler}}
		restarted.Start()
		p.t.Cleanup(restarted.Close)
		p.servers[address] = restarted
		return <-result
	}
}

// returningCookie makes a request, and four more with the cookie that it has received, if any.
func returningCookie(p *comparedProxy) proxyFacts {
	first := requesting("GET /")(p)
	cookie, _, _ := strings.Cut(first["Set-Cookie"], ";")
	next := repeating(4, "worker", requesting("GET /", "Cookie: "+cookie))(p)
	name, _, _ := strings.Cut(cookie, "=")
	return proxyFacts{"cookie": name, "stays": strconv.FormatBool(strings.Count(next["values"], first["worker"]) == 4)}
}

// besideBusyWorker makes four requests while one worker has a request in flight.
func besideBusyWorker(p *comparedProxy) proxyFacts {
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	go proxyRequest{line: "GET /stream"}.roundTrip(ctx, p, nil)
	var busy string
	e2ekit.WaitFor(p.t, e2ekit.Timeout, "the first request", func() error {
		if busy = p.takeReceived()["worker"]; busy == "" {
			return errors.New("no worker has it")
		}
		return nil
	})
	// A proxy counts a request until just after the client has the response. On one connection, the next
	// request cannot arrive in that moment, and find both workers busy.
	short := proxyRequest{line: "GET /"}
	short.transport = short.newTransport(ctx, p, "http")
	next := repeating(4, "worker", short.send)(p)
	return proxyFacts{"to the busy worker": strconv.Itoa(strings.Count(next["values"], busy)), "distinct": next["distinct"]}
}

// streaming reports whether the start of an unfinished body passes the proxy: that of a response for
// GET, and that of the request for POST. nginx gets nginxWait, which is short if it should buffer.
func streaming(method, url string, nginxWait time.Duration) proxyAction {
	return func(p *comparedProxy) proxyFacts {
		wait := e2ekit.Timeout
		if p.isNginx {
			wait = nginxWait
		}
		ctx, cancel := context.WithTimeout(context.Background(), wait)
		defer cancel()
		request := proxyRequest{line: method + " " + url}
		if method == http.MethodGet {
			response, err := request.roundTrip(ctx, p, nil)
			if err == nil {
				_, err = response.Body.Read(make([]byte, 1))
			}
			isStreamed := err == nil && response.StatusCode == http.StatusOK
			return proxyFacts{"streamed": strconv.FormatBool(isStreamed)}
		}

		rest, unfinished := io.Pipe()
		defer unfinished.Close()
		go request.roundTrip(ctx, p, io.MultiReader(strings.NewReader("start"), rest))
		select {
		case <-p.uploads:
			return proxyFacts{"streamed": "true"}
		case <-ctx.Done():
			return proxyFacts{"streamed": "false"}
		}
	}
}

// logging returns the access log after an action.
func logging(action proxyAction) proxyAction {
	return func(p *comparedProxy) proxyFacts {
		facts := action(p)
		e2ekit.WaitFor(p.t, e2ekit.Timeout, "the access log", func() error {
			text, err := os.ReadFile(filepath.Join(p.logDir, "access.log"))
			if err == nil && !strings.HasSuffix(string(text), "\n") {
				err = errors.New("it has no complete line")
			}
			facts["log"] = string(text)
			return err
		})
		return facts
	}
}

func basicLogin(credentials string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
}

func reusingConnections(p *comparedProxy) proxyFacts {
	connections := repeating(5, "worker connection", requesting("GET /"))(p)
	return proxyFacts{"reused": strconv.FormatBool(connections["distinct"] != "5")}
}

func withoutServerVersion(p *comparedProxy) proxyFacts {
	facts := requesting("GET /")(p)
	facts["Server"], _, _ = strings.Cut(facts["Server"], "/")
	return facts
}

func hasExpires(p *comparedProxy) proxyFacts {
	facts := requesting("GET /images/a")(p)
	facts["has Expires"] = strconv.FormatBool(facts["Expires"] != "")
	return facts
}

// beforeDefaultTimeout reports as "early" whether an action ends well before the default timeout of a minute.
func beforeDefaultTimeout(action proxyAction) proxyAction {
	return func(p *comparedProxy) proxyFacts {
		start := time.Now()
		facts := action(p)
		facts["early"] = strconv.FormatBool(time.Since(start) < 50*time.Second)
		return facts
	}
}
