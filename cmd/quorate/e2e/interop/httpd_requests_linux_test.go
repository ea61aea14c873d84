//go:build check || soak

package interop

import (
	"compress/gzip"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/test/e2ekit"
)

// testRequest is a request that is sent to both httpd and quorate.
type testRequest struct {
	URL         string            // its port names a placeholder such as @80@; default 80 or 443
	Method      string            // default GET
	From        string            // source address, default 127.0.0.1
	Headers     map[string]string // sent verbatim
	Body        int               // request body size in bytes
	Certificate bool              // present a client certificate
	Session     bool              // repeat the request with the cookies of the first response
	Status      int               // status expected from httpd; verifies that httpd.conf works as intended

	forbiddenPage string // a body with which quorate must not respond, even if httpd does
	repeated      bool   // compare the workers that repetitions reach, instead of one response
}

func (r *testRequest) String() string {
	s := r.Method + " " + r.URL
	if r.From != httpdAddress {
		s += " from " + r.From
	}
	for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
		s += ", " + name + ": " + r.Headers[name]
	}
	if r.Body > 0 {
		s += fmt.Sprintf(", %d bytes", r.Body)
	}
	if r.Certificate {
		s += ", with a certificate"
	}
	return s
}

func (r *testRequest) path() string {
	_, rest, _ := strings.Cut(r.URL, "://")
	if i := strings.IndexByte(rest, '/'); i >= 0 {
		return rest[i:]
	}
	return "/"
}

// These patterns extract host names, ports, paths and networks from httpd.conf.
var (
	serverNamePattern = regexp.MustCompile(`(?i)^Server(?:Name|Alias)\s+(.+)`)
	listenPortPattern = regexp.MustCompile(`(?i)^Listen\s.*@(\d+)@`)
	pathPattern       = regexp.MustCompile(`(?i)^<?(?:Location|ProxyPass|Redirect|RewriteRule|Alias|JkMount|JkUnMount)\w*\b[^#]*?["\s^](/[\w./-]*)`)
	networkPattern    = regexp.MustCompile(`\b127(?:\.\d+){1,3}`)
)

// maxGeneratedRequests limits the number of requests generated per scenario. The requests listed in
// beside.yaml do not count.
const maxGeneratedRequests = 150

// requests returns the scenario's own requests and a sample of generated combinations of hosts,
// ports, paths, clients, methods and headers.
func (s *site) requests() []*testRequest {
	var hosts, ports, paths []string
	clients := []string{httpdAddress, "127.9.9.9"}
	add := func(list *[]string, all ...string) {
		for _, v := range all {
			if !slices.Contains(*list, v) {
				*list = append(*list, v)
			}
		}
	}
	add(&paths, "/", "/page.html?a=1&b=%20c")
	for _, l := range s.lines {
		if m := serverNamePattern.FindStringSubmatch(l.text); m != nil {
			for name := range strings.FieldsSeq(m[1]) {
				name, _, _ = strings.Cut(strings.Trim(name, `"`), ":")
				add(&hosts, strings.ReplaceAll(name, "*", "any"))
			}
		}
		if m := listenPortPattern.FindStringSubmatch(l.text); m != nil {
			add(&ports, m[1])
		}
		if m := pathPattern.FindStringSubmatch(l.text); m != nil && m[1] != "/" {
			// Try the path itself, paths below it, similar paths, and spellings that might bypass a
			// rule.
			p := strings.TrimSuffix(m[1], "/")
			add(&paths, p, p+"/", p+"/page?a=1", p+"x", "/"+p, fmt.Sprintf("/%%%x%s", p[1], p[2:]), "/x/.."+p)
		}
		for _, n := range networkPattern.FindAllString(l.text, -1) {
			for strings.Count(n, ".") < 3 {
				n += ".0"
			}
			if rest, ok := strings.CutSuffix(n, ".0"); ok {
				n = rest + ".9"
			}
			add(&clients, n)
		}
	}
	add(&hosts, "unknown.example", "192.0.2.10")

	headers := []map[string]string{nil, {"User-Agent": "Mozilla/5.0 (X11; Linux x86_64)", "Accept-Language": "de"}, {"Cookie": "theme=dark; lang=de"},
		{"Authorization": "Basic YWxpY2U6c2VjcmV0"}, {"Accept-Encoding": "gzip"}, {"Referer": "http://www.example/"}}
	var all []*testRequest
	combine := func(method string, body int, hosts, clients []string) {
		for _, port := range ports {
			for _, host := range hosts {
				for _, path := range paths {
					for _, client := range clients {
						all = append(all, &testRequest{URL: urlOf(port, host, path), Method: method, From: client, Body: body, Headers: headers[len(all)%len(headers)]})
					}
				}
			}
		}
	}
	combine("GET", 0, hosts, clients)
	for i, method := range []string{"HEAD", "OPTIONS", "DELETE", "POST", "PUT", "PATCH"} {
		combine(method, i/3*20, hosts[:1], clients[:1])
	}
	fixed := rand.New(rand.NewPCG(1, 2)) // the same sample in every run
	fixed.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	all = all[:min(len(all), maxGeneratedRequests)]
	for _, r := range s.Requests {
		if r.Method == "" {
			r.Method = http.MethodGet
		}
		if r.From == "" {
			r.From = httpdAddress
		}
	}
	return append(slices.Clone(s.Requests), all...)
}

func urlOf(port, host, path string) string {
	scheme := "http"
	if strings.HasSuffix(port, "443") {
		scheme = "https"
	}
	if port != "80" && port != "443" {
		host += ":" + port
	}
	return scheme + "://" + host + path
}

// server is httpd or quorate as seen by clients.
type server struct {
	*site
	address string
	clients map[string]*http.Transport // each client has its own connections
	names   *strings.Replacer          // maps the actual ports in responses back to placeholder names
}

func (s *site) newServer(address string) *server {
	x := s.newClients(address)
	s.t.Cleanup(x.closeIdle)
	return x
}

func (s *server) closeIdle() {
	for _, c := range s.clients {
		c.CloseIdleConnections()
	}
}

// newClients is like newServer, but the caller must call closeIdle.
func (s *site) newClients(address string) *server {
	x := &server{site: s, address: address, clients: map[string]*http.Transport{}}
	var pairs []string
	for name, port := range s.ports {
		usual := ":" + name
		if name == "80" || name == "443" {
			usual = ""
		} else if _, err := strconv.Atoi(name); err != nil { // drop the worker's number, because either worker of a pair may respond
			usual = strings.TrimRight(usual, "0123456789")
		}
		pairs = append(pairs, fmt.Sprintf(":%d", port), usual)
	}
	x.names = strings.NewReplacer(pairs...)
	return x
}

// transport returns the connection pool of the client that sends r.
func (s *server) transport(r *testRequest) *http.Transport {
	key := fmt.Sprint(r.From, r.Certificate)
	if s.clients[key] == nil {
		how := &tls.Config{InsecureSkipVerify: true}
		if r.Certificate {
			// Go does not support TLS 1.3 post-handshake authentication, which httpd uses when only
			// one location requires a certificate.
			how.Certificates = []tls.Certificate{s.ca.Issue("Partner").TLS}
			how.MaxVersion, how.Renegotiation = tls.VersionTLS12, tls.RenegotiateFreelyAsClient
		}
		from := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(r.From)}}
		s.clients[key] = &http.Transport{
			DisableCompression: true, TLSClientConfig: how, ResponseHeaderTimeout: e2ekit.Timeout,
			DialContext: func(ctx context.Context, network, to string) (net.Conn, error) {
				_, port, _ := net.SplitHostPort(to)
				return from.DialContext(ctx, network, net.JoinHostPort(s.address, port))
			},
		}
	}
	return s.clients[key]
}

// send sends r once, adding the given cookies.
func (s *server) send(r *testRequest, cookies []*http.Cookie) (*http.Response, string, error) {
	u, err := url.Parse(s.expand(r.URL, s.address, ""))
	s.must(err)
	name := u.Port()
	if name == "" {
		name = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	host := u.Hostname()
	u.Host = fmt.Sprintf("%s:%d", host, s.port(name))
	ctx, cancel := context.WithTimeout(context.Background(), e2ekit.Timeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, r.Method, u.String(), strings.NewReader(strings.Repeat("x", r.Body)))
	s.must(err)
	if name == "80" || name == "443" {
		q.Host = host
	}
	for name, value := range r.Headers {
		q.Header[name] = []string{value}
	}
	for _, c := range cookies {
		q.AddCookie(&http.Cookie{Name: c.Name, Value: c.Value})
	}
	resp, err := s.transport(r).RoundTrip(q)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	var body io.Reader = resp.Body
	if resp.Header.Get("Content-Encoding") == "gzip" && r.Method != http.MethodHead {
		if body, err = gzip.NewReader(body); err != nil {
			return nil, "", err
		}
	}
	page, err := io.ReadAll(body)
	return resp, string(page), err
}

// outcome is the observable result of a request.
type outcome struct {
	facts       map[string]string
	worker      string // the worker that responded, or "" if httpd or quorate did
	defaultPage bool   // the body is httpd's default page
	isFile      bool
	text        string // human-readable form
}

func (a *outcome) String() string { return a.text }

// refused reports whether the server rejected the request without forwarding it to a worker.
func (a *outcome) refused() bool {
	return a.worker == "" && slices.Contains([]string{"401", "403", "404"}, a.facts["status"])
}

// observe sends r and returns its outcome.
func (s *server) observe(r *testRequest) *outcome {
	resp, page, err := s.send(r, nil)
	if err != nil {
		return &outcome{facts: map[string]string{"status": "none"}, text: err.Error()}
	}
	a := s.parseOutcome(r, resp, page)
	if r.Session {
		delete(a.facts, "header Set-Cookie")
		a.facts["session"] = "stays"
		for range 7 {
			again, page, err := s.send(r, resp.Cookies())
			if err != nil {
				return &outcome{facts: map[string]string{"status": "none"}, text: err.Error()}
			}
			if b := s.parseOutcome(r, again, page); b.worker != a.worker {
				a.facts["session"] = "moves"
				a.text += " then " + b.text
				break
			}
		}
	}
	return a
}

// These headers do not depend on the configuration, so the comparison ignores them. A "local page"
// is a response that httpd or quorate generates itself.
var (
	ignoredResponseHeaders  = []string{"Connection", "Content-Length", "Date", "Keep-Alive", "Server", echoHeader}
	ignoredLocalPageHeaders = []string{"Accept-Ranges", "Allow", "Cache-Control", "Content-Type", "Etag", "Last-Modified", "Pragma", "Retry-After", "Vary"}
	ignoredRequestHeaders   = []string{"Connection", "Content-Length", "X-Forwarded-Server"}
)

func (s *server) parseOutcome(r *testRequest, resp *http.Response, page string) *outcome {
	a := &outcome{facts: map[string]string{"status": strconv.Itoa(resp.StatusCode), "page": page}}
	var got receivedRequest
	if text := resp.Header.Get(echoHeader); text != "" {
		s.must(json.Unmarshal([]byte(text), &got))
		a.worker = got.Worker
		a.facts["worker"] = strings.TrimRight(got.Worker, "0123456789")
		if strings.Contains(r.Headers["Cookie"], "."+got.Worker) || r.Session {
			a.facts["worker"] = "that of the session"
		}
		a.facts["worker got"] = fmt.Sprintf("%s %s, %d bytes", got.Method, decodeUnreserved(got.Path), got.Body)
		a.facts["worker got Host"] = got.Host
		a.facts["worker got client"] = got.Client
		for name, values := range got.Headers {
			if !slices.Contains(ignoredRequestHeaders, name) {
				a.facts["worker got "+name] = strings.Join(values, " | ")
			}
		}
	}
	if resp.StatusCode < 400 {
		a.facts["connection"] = "kept"
		if resp.Close {
			a.facts["connection"] = "closed"
		}
	}
	for name, values := range resp.Header {
		if !slices.Contains(ignoredResponseHeaders, name) && (a.worker != "" || !slices.Contains(ignoredLocalPageHeaders, name)) {
			a.facts["header "+name] = strings.Join(values, ", ")
		}
	}
	if to, err := resp.Location(); err == nil { // a relative and an absolute URL are equivalent
		a.facts["header Location"] = decodeUnreserved(to.String())
	}
	if cookies := resp.Cookies(); len(cookies) > 0 {
		text := ""
		for _, c := range cookies {
			text += fmt.Sprintf("%s=%s of %s%s; ", c.Name, strings.ReplaceAll(c.Value, "."+a.worker, ".WORKER"), c.Domain, c.Path)
		}
		a.facts["header Set-Cookie"] = text
	}
	for name, value := range a.facts {
		a.facts[name] = s.names.Replace(value)
	}
	a.isFile = a.worker == "" && resp.StatusCode < 300 && resp.Header.Get("Last-Modified") != ""
	a.defaultPage = a.worker == "" && (strings.Contains(page, "//DTD HTML ") || page == "")
	a.text = s.names.Replace(fmt.Sprintf("%s %v %.200q %s", resp.Status, resp.Header, page, got.text()))
	return a
}

// unreservedEscape matches percent-encoded unreserved characters, which httpd decodes when it
// normalizes a path.
var unreservedEscape = regexp.MustCompile(`%(?:3[0-9]|[46][1-9A-Fa-f]|[57][0-9Aa]|2[DdEe]|5[Ff]|7[Ee])`)

// decodeUnreserved decodes the percent-encoded unreserved characters in text.
func decodeUnreserved(text string) string {
	return unreservedEscape.ReplaceAllStringFunc(text, func(escape string) string {
		s, _ := url.PathUnescape(escape)
		return s
	})
}

// addedByQuorate lists the request headers that only quorate adds.
var addedByQuorate = []string{"worker got X-Request-Id", "worker got Quorate-Passed", "worker got X-Forwarded-Proto", "worker got X-Forwarded-Port", "worker got X-Forwarded-User"}

// differences lists how quorate's outcome for r differs from httpd's outcome, which is the
// receiver. If the status differs, or only one server forwarded the request, the resulting further
// differences are omitted. docs/migration.md documents the differences that are ignored here.
func (a *outcome) differences(r *testRequest, quorate *outcome) (list []string) {
	h, q := a.facts["status"], quorate.facts["status"]
	own := a.worker == "" && quorate.worker == ""
	switch {
	case own && q == "404" && (h == "405" || r.Method == http.MethodOptions):
		return nil // httpd checks the method even if the file does not exist
	case own && q == "403" && h == "none":
		return nil // httpd aborts the handshake if there is no client certificate
	case own && q == "400" && a.refused():
		return nil // quorate rejects the path before it evaluates the rules
	}
	names := slices.Collect(maps.Keys(a.facts))
	for name := range quorate.facts {
		if _, ok := a.facts[name]; !ok {
			names = append(names, name)
		}
	}
	if h != q || (a.worker == "") != (quorate.worker == "") {
		names = []string{"status", "worker"}
	}
	slices.Sort(names)
	for _, name := range names {
		h, q := a.facts[name], quorate.facts[name]
		switch {
		case h == q:
		case name == "page" && a.defaultPage:
		case name == "header Www-Authenticate" && q == h+`, charset="UTF-8"`:
		case h == "" && slices.Contains(addedByQuorate, name):
		case h == "" && own && !a.isFile && strings.HasPrefix(name, "header "): // httpd's Header directive skips httpd's own responses unless it has "always"
		case name == "header Location" && strings.HasPrefix(h, "http://127.0.0.1:"): // httpd redirects to a worker's address, which no client can reach
		default:
			list = append(list, fmt.Sprintf("%s: httpd %.200q, quorate %.200q", name, h, q))
		}
	}
	return list
}
