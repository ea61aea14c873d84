package proxy

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/textproto"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/panictest"
	"github.com/quorate/quorate/test/testenv"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(panictest.Guard(m)) }

// patience is the timeout for expected events. It is generous, because the host may be busy.
const patience = 20 * time.Second

// A rig is a running Proxy and the cluster state from which it routes.
type rig struct {
	*Proxy
	t     testing.TB
	addr  string // the address of the plain-text listener
	stop  func() // stops Run and waits for it
	state *fsm.State
	clock int64
	logs  *logBuffer
}

// startProxy starts a Proxy with test defaults. The change function, if not nil, modifies the
// configuration first.
func startProxy(t testing.TB, change func(*Config)) *rig {
	t.Helper()
	return startProxyWithLinger(t, 200*time.Millisecond, change)
}

// startProxyWithLinger is like startProxy, with the given time limit for lingering closes.
func startProxyWithLinger(t testing.TB, linger time.Duration, change func(*Config)) *rig {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{t: t, addr: l.Addr().String(), state: newestState(), clock: 1, logs: &logBuffer{}}
	c := Config{
		Name:      "lb1",
		Listeners: []Listener{{Listener: l}},
		Timeouts:  Timeouts{Header: patience, Body: patience, Write: patience, Idle: patience},
		Upstream: Upstream{
			Retry:        Retry{Budget: 0.2, WithQuery: true},
			PreserveHost: true,
			XForwarded:   true,
			Health:       Health{Probe: "none"},
		},
		PerWorkerMetrics: true,
		Log:              slog.New(slog.NewTextHandler(r.logs, nil)),
	}
	if change != nil {
		change(&c)
	}
	if r.Proxy, err = New(c); err != nil {
		t.Fatal(err)
	}
	r.shutdown.idleGrace, r.clients.linger, r.clients.parkAfter = 100*time.Millisecond, linger, 50*time.Millisecond
	r.clients.slowResponseTime = 0
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	var once sync.Once
	r.stop = func() {
		once.Do(func() {
			cancel()
			select {
			case err := <-ended:
				if err != nil {
					t.Errorf("Run: %v", err)
				}
			case <-time.After(patience):
				t.Error("Run does not end")
			}
		})
	}
	t.Cleanup(r.stop)
	return r
}

// apply applies commands as if Raft had committed them.
func (r *rig) apply(commands ...fsm.Command) {
	r.t.Helper()
	r.clock += 1000
	for i := range commands {
		if commands[i].Origin == 0 {
			commands[i].Origin = fsm.FromWorker
		}
	}
	s, results, err := fsm.Apply(r.state, fsm.Entry{Schema: fsm.SchemaVersion, Time: r.clock, Commands: commands})
	if err != nil {
		r.t.Fatal(err)
	}
	for _, x := range results {
		if x.Code != fsm.OK {
			r.t.Fatalf("apply: %s %s", x.Code, x.Mess)
		}
	}
	r.state = s
	r.Apply(uint64(r.clock), s, results)
}

// register registers a worker with the context / and load factor 100.
func (r *rig) register(name string, w *worker, change ...func(*fsm.NodeConfig)) {
	r.t.Helper()
	host, port, _ := net.SplitHostPort(w.addr)
	n, _ := strconv.Atoi(port)
	c := fsm.NodeConfig{Type: "http", Host: host, Port: n, Ping: 10_000, TTL: 60_000, Smax: -1,
		Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid", MaxAttempts: 1}
	for _, f := range change {
		f(&c)
	}
	route, by := fsm.JVMRoute(name), fsm.FromWorker
	if c.Fixed {
		by = fsm.FromOperator
	}
	r.apply(
		fsm.Command{Origin: by, Op: fsm.OpConfig, Route: route, Config: &c},
		fsm.Command{Origin: by, Op: fsm.OpEnable, Route: route, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/"}},
		fsm.Command{Origin: by, Op: fsm.OpStatus, Route: route, Load: 100},
	)
}

// warmKeepAlive sends two requests, from which the pool learns that the worker keeps connections
// alive.
func (r *rig) warmKeepAlive(name fsm.JVMRoute) {
	r.t.Helper()
	for range 2 {
		if a := r.get("/"); a.StatusCode/100 != 2 {
			r.t.Fatal(a.Status)
		}
		testenv.Eventually(r.t, "the connection is idle", func() bool { return r.workers.upstream(r.workers.targetOf(name)).pool.Stats().Idle == 1 })
	}
}

func (r *rig) setLoad(name string, load int) {
	r.t.Helper()
	r.apply(fsm.Command{Op: fsm.OpStatus, Route: fsm.JVMRoute(name), Load: load})
}

// logBuffer collects log output. It is safe for concurrent use.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// receivedRequest is a request exactly as a worker received it.
type receivedRequest struct {
	line    string // the request line
	head    string // the header lines, each terminated by LF
	body    string
	trailer string
	nth     int // the number of this request on its connection, from 1
	r       *bufio.Reader
}

// header returns the values of a header, joined by "|".
func (q *receivedRequest) header(name string) string {
	var list []string
	for line := range strings.Lines(q.head) {
		k, v, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		if strings.EqualFold(k, name) {
			list = append(list, v)
		}
	}
	return strings.Join(list, "|")
}

func (q *receivedRequest) target() string { return strings.Split(q.line, " ")[1] }

// A worker is a scriptable HTTP worker that reads raw requests.
type worker struct {
	t    testing.TB
	l    net.Listener
	addr string
	// handler responds to one request. It returns false to close the connection.
	handler func(c net.Conn, q *receivedRequest) bool
	early   bool             // call handler before reading the body
	quiet   bool             // do not record requests
	serving func(c net.Conn) // if set, handles each connection instead of the serve method

	mu    sync.Mutex
	got   []*receivedRequest
	conns map[net.Conn]bool
	made  int // the number of connections accepted
	wg    sync.WaitGroup
}

const okHead = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n"

func respondWith(text string) func(net.Conn, *receivedRequest) bool {
	return func(c net.Conn, _ *receivedRequest) bool {
		_, err := io.WriteString(c, text)
		return err == nil
	}
}

// respondWithName returns a handler that responds with name as the body.
func respondWithName(name string) func(net.Conn, *receivedRequest) bool {
	head := "HTTP/1.1 200 OK\r\nContent-Length: " + strconv.Itoa(len(name)) + "\r\n\r\n"
	return func(c net.Conn, q *receivedRequest) bool {
		text := head + name
		if strings.HasPrefix(q.line, "HEAD ") {
			text = head
		}
		_, err := io.WriteString(c, text)
		return err == nil
	}
}

func startWorker(t testing.TB, answer func(net.Conn, *receivedRequest) bool) *worker {
	t.Helper()
	return startWorkerOn(t, testenv.Listen(t), answer)
}

func startWorkerOn(t testing.TB, l net.Listener, answer func(net.Conn, *receivedRequest) bool) *worker {
	w := &worker{handler: answer}
	w.start(t, l)
	return w
}

// start serves l until the test ends.
func (w *worker) start(t testing.TB, l net.Listener) {
	w.t, w.l, w.addr, w.conns = t, l, l.Addr().String(), map[net.Conn]bool{}
	w.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			w.mu.Lock()
			w.conns[c] = true
			w.made++
			w.mu.Unlock()
			w.wg.Go(func() {
				defer c.Close()
				if w.serving != nil {
					w.serving(c)
					return
				}
				w.serve(c)
			})
		}
	})
	t.Cleanup(w.kill)
}

// kill closes the listener and all connections, as if the process had exited.
func (w *worker) kill() {
	w.l.Close()
	w.mu.Lock()
	for c := range w.conns {
		c.Close()
	}
	w.mu.Unlock()
	w.wg.Wait()
}

func (w *worker) requests() []*receivedRequest {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]*receivedRequest(nil), w.got...)
}

func (w *worker) connections() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.made
}

func (w *worker) serve(c net.Conn) {
	r := bufio.NewReader(c)
	for nth := 1; ; nth++ {
		q := &receivedRequest{nth: nth, r: r}
		line, err := r.ReadString('\n')
		if err != nil {
			return
		}
		q.line = strings.TrimRight(line, "\r\n")
		for {
			line, err := r.ReadString('\n')
			if err != nil {
				return
			}
			if line = strings.TrimRight(line, "\r\n"); line == "" {
				break
			}
			q.head += line + "\n"
		}
		if !w.early {
			if !q.readBody() {
				return
			}
		}
		w.mu.Lock()
		if !w.quiet {
			w.got = append(w.got, q)
		}
		w.mu.Unlock()
		if !w.handler(c, q) {
			return
		}
	}
}

func (q *receivedRequest) readBody() bool {
	if n, err := strconv.Atoi(q.header("Content-Length")); err == nil {
		b := make([]byte, n)
		if _, err := io.ReadFull(q.r, b); err != nil {
			return false
		}
		q.body = string(b)
	}
	if q.header("Transfer-Encoding") == "chunked" {
		b, err := io.ReadAll(httputil.NewChunkedReader(q.r))
		if err != nil {
			return false
		}
		q.body = string(b)
		trailer, err := textproto.NewReader(q.r).ReadMIMEHeader()
		if err != nil {
			return false
		}
		for k, v := range trailer {
			q.trailer += k + ": " + strings.Join(v, "|") + "\n"
		}
	}
	return true
}

// A rawClient is a client connection on which the test writes raw bytes.
type rawClient struct {
	net.Conn
	t testing.TB
	r *bufio.Reader
}

func dial(t testing.TB, addr string) *rawClient {
	t.Helper()
	c, err := net.DialTimeout("tcp", addr, patience)
	if err != nil {
		t.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(patience))
	t.Cleanup(func() { c.Close() })
	return &rawClient{c, t, bufio.NewReader(c)}
}

func (c *rawClient) send(text string) {
	c.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		c.t.Fatalf("send %.40q: %v", text, err)
	}
}

// A clientResponse is a response as a client received it.
type clientResponse struct {
	*http.Response
	text string
	err  error // the error from reading the body
}

func (c *rawClient) read(method string) *clientResponse {
	c.t.Helper()
	resp, err := http.ReadResponse(c.r, &http.Request{Method: method})
	if err != nil {
		c.t.Fatalf("read the answer: %v", err)
	}
	b, err := io.ReadAll(resp.Body)
	return &clientResponse{resp, string(b), err}
}

// get requests / on this connection.
func (c *rawClient) get() *clientResponse {
	c.t.Helper()
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	return c.read("GET")
}

// do sends a raw request on a new connection and reads the response.
func (r *rig) do(raw string) *clientResponse {
	r.t.Helper()
	c := dial(r.t, r.addr)
	defer c.Close()
	c.send(raw)
	method, _, _ := strings.Cut(raw, " ")
	return c.read(method)
}

func (r *rig) get(target string, headers ...string) *clientResponse {
	r.t.Helper()
	return r.do("GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + strings.Join(append(headers, ""), "\r\n") + "\r\n")
}

func (a *clientResponse) want(t testing.TB, status int, text string) {
	t.Helper()
	if a.StatusCode != status || a.err != nil || (text != "" && !strings.Contains(a.text, text)) {
		t.Errorf("answer %s %q (%v), want %d with %q", a.Status, a.text, a.err, status, text)
	}
}

// getRepeatedly sends n GET requests, reconnecting when a response closes the connection. It
// returns a description of the first failure, or "".
func (c *rawClient) getRepeatedly(n int) string {
	addr := c.RemoteAddr().String()
	r := bufio.NewReader(c.Conn)
	for i := range n {
		if _, err := io.WriteString(c.Conn, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
			return "write " + strconv.Itoa(i) + ": " + err.Error()
		}
		resp, err := http.ReadResponse(r, nil)
		if err != nil {
			return "answer " + strconv.Itoa(i) + ": " + err.Error()
		}
		b, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != 200 {
			return "answer " + strconv.Itoa(i) + ": " + resp.Status + " " + string(b)
		}
		if resp.Close {
			c.Conn.Close()
			if c.Conn, err = net.Dial("tcp", addr); err != nil {
				return err.Error()
			}
			c.Conn.SetDeadline(time.Now().Add(patience))
			r.Reset(c.Conn)
		}
	}
	return ""
}

// wantLoggedOnce waits until the process log contains text, because a line can be written after its
// cause has become visible. It then checks that the text occurs only once.
func (r *rig) wantLoggedOnce(t testing.TB, text string) {
	t.Helper()
	testenv.Eventually(t, "a log line with "+text, func() bool { return strings.Contains(r.logs.String(), text) })
	if logs := r.logs.String(); strings.Count(logs, text) != 1 {
		t.Errorf("want one line with %s in\n%s", text, logs)
	}
}

// newestState returns the state of a new cluster.
func newestState() *fsm.State {
	s, _ := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	return s
}
