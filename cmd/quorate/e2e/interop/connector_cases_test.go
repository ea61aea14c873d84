//go:build check || soak

package interop

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// cell is one entry of the test matrix: one connector of one servlet container.
type cell struct {
	m                    *matrix
	container, connector string
	route, path          string // the worker's route and context path
	plain, h2            *http.Client
	passed               int
	took                 time.Duration
}

// clientAddress is the source address of the test clients. It differs from quorate's, so a test can
// tell which of the two a worker sees.
var clientAddress = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}

func (x *cell) initClients() {
	dial := (&net.Dialer{LocalAddr: clientAddress}).DialContext
	plain := &http.Transport{DialContext: dial, DisableCompression: true}
	h2 := &http.Transport{DialContext: dial, DisableCompression: true, TLSClientConfig: &tls.Config{RootCAs: x.m.tlsConfig.RootCAs, ServerName: "localhost"},
		Protocols: new(http.Protocols)}
	h2.Protocols.SetHTTP2(true)
	x.plain, x.h2 = &http.Client{Transport: plain, Timeout: e2ekit.Timeout}, &http.Client{Transport: h2, Timeout: e2ekit.Timeout}
	x.m.t.Cleanup(plain.CloseIdleConnections)
	x.m.t.Cleanup(h2.CloseIdleConnections)
}

// run runs the cell's cases. A worker with the wrong AJP secret must refuse every request.
func (x *cell) run() {
	began := time.Now()
	for _, k := range x.testCases() {
		if err := k.run(); err != nil {
			x.m.t.Errorf("%s, %s: %s: %v", x.container, x.connector, k.name, err)
			continue
		}
		x.passed++
	}
	x.took = time.Since(began)
}

type connectorCase struct {
	name string
	run  func() error
}

func (x *cell) testCases() []connectorCase {
	if x.connector == "ajp-wrong" {
		return []connectorCase{{"wrong secret", x.checkWrongSecret}}
	}
	all := []connectorCase{
		{"what the servlet sees", x.checkRequestFields}, {"scheme and address by TLS and HTTP/2", x.checkRequestFieldsTLS}, {"session", x.checkSession},
		{"uploads", func() error { return x.checkUploads(x.plain, x.baseURL()) }}, {"uploads by HTTP/2", func() error { return x.checkUploads(x.h2, x.baseTLSURL()) }},
		{"downloads", func() error { return x.checkDownloads(x.plain, x.baseURL()) }}, {"downloads by HTTP/2", func() error { return x.checkDownloads(x.h2, x.baseTLSURL()) }},
		{"HEAD", x.checkHEAD}, {"304", x.checkNotModified}, {"methods", x.checkMethods}, {"slow", x.checkSlowResponse}, {"events at once", x.checkEvents}, {"error in mid-body", x.checkAbortedBody},
		{"large headers", x.checkLargeHeaders}, {"UTF-8 paths", x.checkUTF8Paths}, {"cookies", x.checkCookies}, {"statuses", x.checkStatusCodes}, {"100 requests at once", x.checkConcurrency},
	}
	if strings.HasPrefix(x.connector, "ajp") {
		all = append(all, connectorCase{"a head that fits no packet", x.checkOversizedHeaders})
	}
	return all
}

func (x *cell) baseURL() string    { return "http://" + x.m.c.Replicas[0].Traffic + x.path }
func (x *cell) baseTLSURL() string { return "https://" + x.m.secure + x.path }

// roundTrip sends a request and reads the whole response. The fields arguments are alternating
// header names and values.
func roundTrip(c *http.Client, method, url string, body io.Reader, fields ...string) (*http.Response, string, error) {
	r, err := http.NewRequest(method, url, body)
	if err != nil {
		return nil, "", err
	}
	for i := 0; i < len(fields); i += 2 {
		r.Header.Add(fields[i], fields[i+1])
	}
	resp, err := c.Do(r)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp, string(text), err
}

// expectBody sends a request and returns an error unless the response has status 200 and its body
// equals the text argument.
func expectBody(c *http.Client, method, url string, body io.Reader, text string, fields ...string) error {
	resp, got, err := roundTrip(c, method, url, body, fields...)
	if err != nil {
		return err
	}
	if resp.StatusCode != 200 || got != text {
		return fmt.Errorf("%s %s: %s: %.200q, want %.200q", method, url, resp.Status, got, text)
	}
	return nil
}

func (x *cell) checkRequestFields() error {
	host := x.m.c.Replicas[0].Traffic
	name, port, err := net.SplitHostPort(host)
	if err != nil {
		return err
	}
	return expectBody(x.plain, "GET", x.baseURL()+"/a%20b;p=1?x=1&y=%20", nil, strings.Join([]string{"GET", x.path + "/a%20b;p=1", "/a b", "x=1&y=%20",
		"http false", "127.0.0.2", name + " " + port, "-1"}, "\n"))
}

func (x *cell) checkRequestFieldsTLS() error {
	name, port, err := net.SplitHostPort(x.m.secure)
	if err != nil {
		return err
	}
	return expectBody(x.h2, "GET", x.baseTLSURL()+"/", nil, strings.Join([]string{"GET", x.path + "/", "/", "null",
		"https true", "127.0.0.2", name + " " + port, "-1"}, "\n"))
}

func (x *cell) checkSession() error {
	jar, err := cookiejar.New(nil)
	if err != nil {
		return err
	}
	c := &http.Client{Transport: x.plain.Transport, Jar: jar, Timeout: e2ekit.Timeout}
	first := ""
	for i := 1; i <= 5; i++ {
		resp, text, err := roundTrip(c, "GET", x.baseURL()+"/session", nil)
		if err != nil {
			return err
		}
		id, n, _ := strings.Cut(text, " ")
		if i == 1 {
			first = id
			// WildFly puts the route only in the cookie; Tomcat also puts it in the session ID.
			if !strings.Contains(resp.Header.Get("Set-Cookie"), "."+x.route+";") {
				return fmt.Errorf("cookie %q has not the route %s", resp.Header.Get("Set-Cookie"), x.route)
			}
		}
		if id == "" || id != first || n != strconv.Itoa(i) {
			return fmt.Errorf("visit %d of session %s: %q", i, first, text)
		}
	}
	return nil
}

func (x *cell) checkUploads(c *http.Client, base string) error {
	for _, n := range []int{1, 10_000, 8_186, 100_000, 10 << 20} {
		body := bytes.Repeat([]byte("0123456789abcdef-"), n/17+1)[:n]
		answer := fmt.Sprintf("%d %x", n, sha256.Sum256(body))
		if err := expectBody(c, "POST", base+"/upload", bytes.NewReader(body), answer); err != nil {
			return fmt.Errorf("%d bytes: %w", n, err)
		}
		if err := expectBody(c, "PUT", base+"/upload", io.MultiReader(bytes.NewReader(body)), answer); err != nil {
			return fmt.Errorf("%d bytes of unknown length: %w", n, err)
		}
	}
	return expectBody(c, "POST", base+"/upload", http.NoBody, fmt.Sprintf("0 %x", sha256.Sum256(nil)))
}

func (x *cell) checkDownloads(c *http.Client, base string) error {
	for _, n := range []int{1, 8184, 8192, 100_000, 5_000_000} {
		for _, length := range []string{"", "&length=1"} {
			resp, text, err := roundTrip(c, "GET", fmt.Sprintf("%s/download?n=%d%s", base, n, length), nil)
			if err != nil {
				return err
			}
			wrong := len(text) != n || resp.StatusCode != 200 || (length != "" && resp.ContentLength != int64(n))
			for i := 0; i < len(text) && !wrong; i++ {
				wrong = text[i] != byte(i%251)
			}
			if wrong {
				return fmt.Errorf("%d bytes%s: %s, %d bytes came, length %d", n, length, resp.Status, len(text), resp.ContentLength)
			}
		}
	}
	return nil
}

func (x *cell) checkHEAD() error {
	for range 2 {
		resp, text, err := roundTrip(x.plain, "HEAD", x.baseURL()+"/download?n=20000&length=1", nil)
		if err != nil {
			return err
		}
		if resp.StatusCode != 200 || text != "" || resp.ContentLength != 20000 {
			return fmt.Errorf("%s, %d bytes, length %d", resp.Status, len(text), resp.ContentLength)
		}
	}
	return expectBody(x.plain, "GET", x.baseURL()+"/slow?ms=0", nil, "slow")
}

func (x *cell) checkNotModified() error {
	resp, text, err := roundTrip(x.plain, "GET", x.baseURL()+"/cached", nil, "If-None-Match", `"1"`)
	if err != nil {
		return err
	}
	if resp.StatusCode != 304 || text != "" || resp.Header.Get("ETag") != `"1"` {
		return fmt.Errorf("%s: %q, %v", resp.Status, text, resp.Header)
	}
	return expectBody(x.plain, "GET", x.baseURL()+"/cached", nil, "new")
}

func (x *cell) checkMethods() error {
	for _, method := range []string{"OPTIONS", "DELETE", "PATCH", "PROPFIND", "REPORT", "QUERY"} {
		_, text, err := roundTrip(x.plain, method, x.baseURL()+"/m", nil)
		if err != nil {
			return err
		}
		if !strings.HasPrefix(text, method+"\n") {
			return fmt.Errorf("%s: %q", method, text)
		}
	}
	return nil
}

func (x *cell) checkSlowResponse() error {
	began := time.Now()
	if err := expectBody(x.plain, "GET", x.baseURL()+"/slow?ms=700", nil, "slow"); err != nil {
		return err
	}
	if took := time.Since(began); took < 700*time.Millisecond {
		return fmt.Errorf("answered after %s", took)
	}
	return nil
}

// checkEvents checks that flushed data is forwarded without waiting for more. The worker sends each
// server-sent event only after the client has acknowledged the previous one in a separate request,
// so the stream stalls if a buffer holds an event back.
func (x *cell) checkEvents() error {
	query := "?stream=" + rand.Text()
	resp, err := x.plain.Get(x.baseURL() + "/events" + query)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var events []string
	scan := bufio.NewScanner(resp.Body)
	for scan.Scan() {
		if event, ok := strings.CutPrefix(scan.Text(), "data: "); ok {
			events = append(events, event)
			if err := expectBody(x.plain, "POST", x.baseURL()+"/acknowledge"+query, nil, "acknowledged"); err != nil {
				return fmt.Errorf("event %s: %w", event, err)
			}
		}
	}
	if want := []string{"1", "2", "3", "4", "5"}; scan.Err() != nil || !slices.Equal(events, want) {
		return fmt.Errorf("got the events %q, want %q: %v", events, want, scan.Err())
	}
	return nil
}

func (x *cell) checkAbortedBody() error {
	for range 2 {
		_, text, err := roundTrip(x.plain, "GET", x.baseURL()+"/broken", nil)
		if err == nil {
			return fmt.Errorf("%d of 20000 bytes came, and no error", len(text))
		}
	}
	return expectBody(x.plain, "GET", x.baseURL()+"/slow?ms=0", nil, "slow")
}

func (x *cell) checkLargeHeaders() error {
	const n = 6000
	resp, text, err := roundTrip(x.plain, "GET", fmt.Sprintf("%s/header?n=%d", x.baseURL(), n), nil, "X-Long", strings.Repeat("x", n))
	if err != nil {
		return err
	}
	if text != strconv.Itoa(n) || len(resp.Header.Get("X-Long")) != n {
		return fmt.Errorf("%s: %q, a field of %d", resp.Status, text, len(resp.Header.Get("X-Long")))
	}
	return nil
}

func (x *cell) checkUTF8Paths() error {
	_, text, err := roundTrip(x.plain, "GET", x.baseURL()+"/caf%C3%A9/%E2%82%AC?q=%C3%BC", nil)
	if err != nil {
		return err
	}
	if !strings.Contains(text, "\n/café/€\nq=%C3%BC\n") {
		return fmt.Errorf("the servlet saw %q", text)
	}
	return nil
}

func (x *cell) checkCookies() error {
	resp, text, err := roundTrip(x.plain, "GET", x.baseURL()+"/cookies", nil, "Cookie", "a=1; b=2", "Cookie", "c=3")
	if err != nil {
		return err
	}
	var names []string
	for _, c := range resp.Cookies() {
		names = append(names, c.Name)
	}
	if text != "a=1 b=2 c=3" || !slices.Contains(names, "first") || !slices.Contains(names, "second") {
		return fmt.Errorf("the servlet saw %q, the client %q", text, names)
	}
	return nil
}

func (x *cell) checkStatusCodes() error {
	for _, status := range []int{200, 201, 204, 400, 401, 403, 404, 409, 410, 418, 429, 500, 501} {
		resp, _, err := roundTrip(x.plain, "GET", fmt.Sprintf("%s/status/%d", x.baseURL(), status), nil)
		if err != nil {
			return err
		}
		if resp.StatusCode != status {
			return fmt.Errorf("%s, want %d", resp.Status, status)
		}
	}
	return nil
}

// checkConcurrency sends requests with distinct bodies from ten goroutines.
func (x *cell) checkConcurrency() error {
	errs := make(chan error, 10)
	for i := range cap(errs) {
		go func() {
			for k := range 10 {
				body := fmt.Appendf(nil, "%d-%d-%s", i, k, strings.Repeat("y", 1000*k))
				if err := expectBody(x.plain, "POST", x.baseURL()+"/upload", bytes.NewReader(body), fmt.Sprintf("%d %x", len(body), sha256.Sum256(body))); err != nil {
					errs <- err
					return
				}
			}
			errs <- nil
		}()
	}
	var all error
	for range cap(errs) {
		all = errors.Join(all, <-errs)
	}
	return all
}

func (x *cell) checkOversizedHeaders() error {
	for range 2 {
		resp, _, err := roundTrip(x.plain, "GET", x.baseURL()+"/", nil, "X-Long", strings.Repeat("x", 9000))
		if err != nil {
			return err
		}
		if resp.StatusCode != 431 {
			return fmt.Errorf("%s, want 431", resp.Status)
		}
	}
	return expectBody(x.plain, "GET", x.baseURL()+"/slow?ms=0", nil, "slow")
}

// checkWrongSecret checks that the worker refuses every request and that `quorate workers` reports
// the reason.
func (x *cell) checkWrongSecret() error {
	for range 20 {
		resp, _, err := roundTrip(x.plain, "GET", x.baseURL()+"/", nil)
		if err != nil {
			return err
		}
		if resp.StatusCode != 403 {
			return fmt.Errorf("%s, want 403", resp.Status)
		}
	}
	w := x.m.c.WorkerAt(0, x.route)
	if w == nil || !strings.Contains(w.Why, "secret") {
		return fmt.Errorf("why says nothing of the secret: %+v", w)
	}
	return nil
}
