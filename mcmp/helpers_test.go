package mcmp

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/panictest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(panictest.Guard(m)) }

// testServer is a Server without a cluster. Propose applies commands immediately, and the test
// supplies the results that would come from the cluster and the proxy.
type testServer struct {
	server *Server
	addr   string
	logs   *logs

	mu        sync.Mutex
	state     *fsm.State
	clock     int64 // leader time, Unix ms
	proposed  []fsm.Command
	overrides []fsm.Command
	agreed    int

	propose func(context.Context, fsm.Command) (fsm.Result, error) // if nil, commands are applied
	check   func(context.Context, fsm.JVMRoute) error              // if nil, all workers are healthy
	inUse   func(fsm.JVMRoute, fsm.Path) int                       // if nil, no requests are in flight
	gone    func(fsm.JVMRoute) bool                                // if nil, no worker is gone
	stale   time.Duration                                          // if positive, there is no quorum and this is the state's age
}

var started = time.Unix(1_800_000_000, 0)

// newTestServer starts a server on loopback. If change is not nil, it can modify the configuration.
func newTestServer(t testing.TB, change func(*testServer, *Config)) *testServer {
	t.Helper()
	r := &testServer{state: newState(t), clock: started.UnixMilli(), logs: &logs{}}
	c := Config{
		Listeners: []Listener{{Listener: listen(t)}},
		Name:      "lb1", Version: "1.2.3", StartTime: started,
		Log:     slog.New(slog.NewTextHandler(r.logs, nil)),
		Propose: r.doPropose,
		State:   r.State,
		Read: func(context.Context) (*fsm.State, time.Duration, error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			return r.state, r.stale, nil
		},
		Check: func(ctx context.Context, route fsm.JVMRoute) error {
			if f := r.check; f != nil {
				return f(ctx, route)
			}
			return nil
		},
		CheckAddress: func(_ context.Context, _, _ string, port int) error {
			if port == 1 {
				return errors.New("refused")
			}
			return nil
		},
		InFlight: func(_ context.Context, route fsm.JVMRoute, p fsm.Path) int {
			if f := r.inUse; f != nil {
				return f(route, p)
			}
			return 0
		},
		Counters: func(fsm.JVMRoute) Counters { return Counters{} },
		Gone:     func(route fsm.JVMRoute) bool { return r.gone != nil && r.gone(route) },
		Override: func(c fsm.Command) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.overrides = append(r.overrides, c)
		},
		Agreed: func(fsm.JVMRoute) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.agreed++
		},
	}
	if change != nil {
		change(r, &c)
	}
	s, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	r.server, r.addr = s, c.Listeners[0].Addr().String()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return r
}

// newState returns an empty state at the current schema version.
func newState(t testing.TB) *fsm.State { return newStateAtSchema(t, fsm.SchemaVersion) }

func newStateAtSchema(t testing.TB, schema uint16) *fsm.State {
	t.Helper()
	settings := fsm.DefaultSettings()
	raise := fsm.Command{Origin: fsm.FromSystem, Op: fsm.OpSchema, Version: schema, Settings: &settings}
	form := fsm.Command{Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: "test"}
	st, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Commands: []fsm.Command{raise, form}})
	if err != nil {
		t.Fatal(err)
	}
	return st
}

func listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func (r *testServer) State() *fsm.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}

func (r *testServer) doPropose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	if f := r.propose; f != nil {
		return f(ctx, c)
	}
	return r.apply(c)
}

// apply applies a command as a single-replica cluster would.
func (r *testServer) apply(c fsm.Command) (fsm.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.proposed = append(r.proposed, c)
	st, results, err := fsm.Apply(r.state, fsm.Entry{Schema: fsm.SchemaVersion, Time: r.clock, Commands: []fsm.Command{c}})
	if err != nil {
		return fsm.Result{}, err
	}
	r.state = st
	return results[0], nil
}

// tick advances the leader's clock to t, as the leader's tick entries would.
func (r *testServer) tick(t time.Duration) {
	r.mu.Lock()
	r.clock = started.UnixMilli() + t.Milliseconds()
	due := r.state.Due()
	now := r.clock
	r.mu.Unlock()
	if due != 0 && due <= now {
		r.apply(fsm.Command{Origin: fsm.FromSystem, Source: "system", Op: fsm.OpTick})
	}
}

// roundTrip sends one message on a new connection and returns the reply.
func (r *testServer) roundTrip(t testing.TB, method, target, body string) testReply {
	t.Helper()
	c := r.dial(t)
	defer c.Close()
	return c.roundTrip(method, target, body)
}

// workerConn is a worker's connection.
type workerConn struct {
	net.Conn
	t testing.TB
	r *bufio.Reader
}

func (r *testServer) dial(t testing.TB) *workerConn {
	t.Helper()
	c, err := net.Dial("tcp", r.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() }) // also keeps the garbage collector from closing it during the test
	c.SetDeadline(time.Now().Add(20 * time.Second))
	return &workerConn{Conn: c, t: t, r: bufio.NewReader(c)}
}

func (c *workerConn) roundTrip(method, target, body string) testReply {
	c.t.Helper()
	c.writeRaw(fmt.Sprintf("%s %s HTTP/1.1\r\nHost: 127.0.0.1:6666\r\nContent-Length: %d\r\nUser-Agent: ClusterListener/1.0\r\nConnection: Keep-Alive\r\n\r\n%s",
		method, target, len(body), body))
	return c.readReply(method)
}

func (c *workerConn) writeRaw(raw string) {
	c.t.Helper()
	if _, err := io.WriteString(c, raw); err != nil {
		c.t.Fatalf("send %.60q: %v", raw, err)
	}
}

// readReply reads the reply to a request with the given method.
func (c *workerConn) readReply(method string) testReply {
	c.t.Helper()
	a, err := readTestReply(c.r, method)
	if err != nil {
		c.t.Fatalf("answer to %s: %v", method, err)
	}
	return a
}

// closed reports whether the server has closed the connection without sending more data.
func (c *workerConn) closed() bool {
	_, err := c.r.ReadByte()
	return errors.Is(err, io.EOF)
}

// testReply is a reply as received by a worker.
type testReply struct {
	status int
	header http.Header
	body   string
	close  bool
}

// kind returns the Type header, or "" if there is none.
func (a testReply) kind() string { return a.header.Get("Type") }

// String returns the status code, followed by the error message if there is one.
func (a testReply) String() string {
	if m := a.header.Get("Mess"); m != "" {
		return fmt.Sprintf("%d %s", a.status, m)
	}
	return fmt.Sprint(a.status)
}

func readTestReply(r *bufio.Reader, method string) (testReply, error) {
	resp, err := http.ReadResponse(r, &http.Request{Method: method})
	if err != nil {
		return testReply{}, err
	}
	body, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	return testReply{resp.StatusCode, resp.Header, string(body), resp.Close}, err
}

// logs is a log buffer that is safe for concurrent use.
type logs struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logs) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logs) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Count(l.b.Bytes(), []byte(text))
}
