package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

var testSecret = Secret{1, 2, 3}

// testPort runs a Port on loopback until the test ends.
type testPort struct {
	*Port
	stop func() error // stops the port and returns the result of Run
	done chan struct{}
	log  *errorLog
}

func startPort(t *testing.T, id string, change func(*Config)) *testPort {
	t.Helper()
	creds, err := NewCredentials(id, []Secret{testSecret})
	if err != nil {
		t.Fatal(err)
	}
	log := new(errorLog)
	c := Config{
		Self:    func() Hello { return Hello{ID: id, Name: "name-" + id, Version: "0.1.0", Schema: 1} },
		Listen:  "127.0.0.1:0",
		Creds:   creds,
		Handler: http.HandlerFunc(whoami),
		Log:     slog.New(log),
	}
	if change != nil {
		change(&c)
	}
	l, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	tl := &testPort{Port: l, done: make(chan struct{}), log: log}
	var ended error
	go func() {
		defer close(tl.done)
		ended = l.Run(ctx)
	}()
	tl.stop = func() error {
		cancel()
		<-tl.done
		return ended
	}
	t.Cleanup(func() { tl.stop() })
	return tl
}

// meet connects to addr, returns the peer's Hello and disconnects.
func (l *testPort) meet(ctx context.Context, addr string) (Hello, error) {
	conn, theirs, err := l.dial(ctx, addr, "", protoAPI)
	if err != nil {
		return Hello{}, err
	}
	conn.NetConn().Close()
	return theirs, nil
}

// knownPeer returns what l has recorded about a replica.
func (l *testPort) knownPeer(id string) peer {
	l.peers.mu.Lock()
	defer l.peers.mu.Unlock()
	return l.peers.met[id]
}

// connected counts the connections with a replica.
func (l *testPort) connected(id string) (n int) {
	l.peers.mu.Lock()
	defer l.peers.mu.Unlock()
	for w := range l.peers.open {
		if w.proto != "" && w.hello.ID == id {
			n++
		}
	}
	return n
}

// whoami responds with the protocol version, the caller's ID and the request body.
func whoami(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	fmt.Fprintf(w, "HTTP/%d %s %s", r.ProtoMajor, CallerOf(r.Context()).ID, body)
}

func lookupOf(l *testPort) func(string) (string, bool) {
	return func(string) (string, bool) { return l.Addr().String(), true }
}

// An errorLog records the errors that a Port logs.
type errorLog struct {
	mu   sync.Mutex
	errs []error
}

func (r *errorLog) Enabled(context.Context, slog.Level) bool { return true }
func (r *errorLog) WithAttrs([]slog.Attr) slog.Handler       { return r }
func (r *errorLog) WithGroup(string) slog.Handler            { return r }
func (r *errorLog) Handle(_ context.Context, rec slog.Record) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	rec.Attrs(func(a slog.Attr) bool {
		if err, ok := a.Value.Any().(error); ok {
			r.errs = append(r.errs, err)
		}
		return true
	})
	return nil
}

func (r *errorLog) has(want error) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, err := range r.errs {
		if errors.Is(err, want) {
			return true
		}
	}
	return false
}

func helloOf(id, cluster string) func() Hello {
	return func() Hello { return Hello{ID: id, Name: "name-" + id, ClusterID: cluster} }
}

func TestForeignSecretIsRefusedOnBothSides(t *testing.T) {
	other := Secret{9}
	for _, c := range []struct {
		name           string
		server, client []Secret
		ok             bool
	}{
		{"nothing in common: the client sees it", []Secret{testSecret}, []Secret{other}, false},
		{"the server accepts one, the client none", []Secret{testSecret, other}, []Secret{other}, false},
		{"the client accepts one, the server none", []Secret{testSecret}, []Secret{other, testSecret}, false},
		{"both accept both", []Secret{testSecret, other}, []Secret{other, testSecret}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			with := func(id string, secrets []Secret) func(*Config) {
				creds, err := NewCredentials(id, secrets)
				if err != nil {
					t.Fatal(err)
				}
				return func(c *Config) { c.Creds = creds }
			}
			server := startPort(t, "server", with("server", c.server))
			client := startPort(t, "client", with("client", c.client))
			_, err := client.meet(t.Context(), server.Addr().String())
			if c.ok {
				if err != nil {
					t.Error(err)
				}
				return
			}
			if !errors.Is(err, ErrWrongSecret) || !errors.Is(err, ErrUnreachable) {
				t.Errorf("the client sees %v", err)
			}
			if want := server.Addr().String() + ": refused: cluster secret mismatch"; err.Error() != want {
				t.Errorf("got  %s\nwant %s", err, want)
			}
			eventually(t, "the server sees it too", func() bool { return server.log.has(ErrWrongSecret) })
		})
	}
}

func TestProtocolsOnOnePort(t *testing.T) {
	a := startPort(t, "a", nil)
	b := startPort(t, "b", func(c *Config) { c.Lookup = lookupOf(a) })

	got, err := b.Call(t.Context(), "a", "POST", "/who", []byte("hello"))
	if err != nil || string(got) != "HTTP/2 b hello" {
		t.Errorf("API: %q, %v", got, err)
	}
	raw, err := b.Raft().Dial("a", 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	accepted, err := a.Raft().Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	go raw.Write([]byte("raft"))
	buf := make([]byte, 4)
	if _, err := io.ReadFull(accepted, buf); err != nil || string(buf) != "raft" {
		t.Errorf("Raft: %q, %v", buf, err)
	}
	if got := a.Raft().Addr().String(); got != "a" {
		t.Errorf("Raft's address is %s, want the id", got)
	}
}

func TestOtherProtocolsAreRefused(t *testing.T) {
	a := startPort(t, "a", nil)
	creds, err := NewCredentials("x", []Secret{testSecret})
	if err != nil {
		t.Fatal(err)
	}
	for _, protos := range [][]string{nil, {"http/1.1"}} {
		conn, err := tls.Dial("tcp", a.Addr().String(), creds.tlsConfig(protos...))
		if err == nil {
			conn.SetReadDeadline(time.Now().Add(10 * time.Second))
			_, err = conn.Read(make([]byte, 1))
			conn.Close()
		}
		if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("ALPN %q was kept: %v", protos, err)
		}
	}
	old := creds.tlsConfig(protoAPI)
	old.MinVersion, old.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	if conn, err := tls.Dial("tcp", a.Addr().String(), old); err == nil {
		conn.Close()
		t.Error("TLS 1.2 was accepted")
	}
	// The port must still accept valid connections.
	if _, err := startPort(t, "b", nil).meet(t.Context(), a.Addr().String()); err != nil {
		t.Error(err)
	}
}

func TestHelloRefusals(t *testing.T) {
	for _, c := range []struct {
		name   string
		server func(*Config)
		client func(*Config)
		ask    string // expected replica ID; empty for any
		want   error
		text   string
	}{
		{
			name:   "another cluster",
			server: func(c *Config) { c.Self = helloOf("server", "one") },
			client: func(c *Config) { c.Self = helloOf("client", "two") },
			want:   ErrWrongCluster, text: "cluster one",
		},
		{
			name:   "a cluster and none yet",
			server: func(c *Config) { c.Self = helloOf("server", "one") },
		},
		{name: "another replica at the address", ask: "somebody", want: ErrWrongReplica, text: "server responded instead of somebody"},
		{
			name:   "a hello that is not the certificate's",
			client: func(c *Config) { c.Self = helloOf("liar", "") },
			want:   ErrWrongReplica, text: "the certificate belongs to client, but the peer claims to be liar",
		},
		{
			name: "removed",
			server: func(c *Config) {
				c.Admit = func(h Hello) error { return fmt.Errorf("%s: %w", h.Name, ErrRemoved) }
			},
			want: ErrRemoved, text: "name-client: removed from the cluster",
		},
		{
			name: "name taken",
			server: func(c *Config) {
				c.Admit = func(h Hello) error { return fmt.Errorf("replica.name: %s is %w", h.Name, ErrNameTaken) }
			},
			want: ErrNameTaken, text: "replica.name: name-client is already used",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := startPort(t, "server", c.server)
			client := startPort(t, "client", c.client)
			conn, _, err := client.dial(t.Context(), server.Addr().String(), c.ask, protoAPI)
			if conn != nil {
				conn.Close()
			}
			if c.want == nil {
				if err != nil {
					t.Error(err)
				}
				return
			}
			if !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
				t.Errorf("the client sees %v, want %v and %q", err, c.want, c.text)
			}
			eventually(t, "the server sees the same", func() bool { return server.log.has(c.want) })
			if got := server.knownPeer("client"); got.ID != "" {
				t.Errorf("the server thinks it met %v", got)
			}
		})
	}
}

func TestMeetingOneself(t *testing.T) {
	a := startPort(t, "a", nil)
	if _, err := a.meet(t.Context(), a.Addr().String()); !errors.Is(err, ErrSelf) {
		t.Errorf("got %v", err)
	}
}

func TestLaterOfTwoWithOneIDStops(t *testing.T) {
	a := startPort(t, "a", nil)
	first := startPort(t, "x", func(c *Config) { c.Lookup = lookupOf(a) })
	second := startPort(t, "x", func(c *Config) { c.Lookup = lookupOf(a) })
	if _, err := first.Call(t.Context(), "a", "GET", "/", nil); err != nil {
		t.Fatal(err)
	}
	if _, err := second.Call(t.Context(), "a", "GET", "/", nil); !errors.Is(err, ErrDuplicateID) {
		t.Errorf("the second is told %v", err)
	}
	<-second.done // the duplicate's Run returns although nothing stopped it
	if err := second.stop(); !errors.Is(err, ErrDuplicateID) || !strings.Contains(err.Error(), first.Addr().String()) {
		t.Errorf("the second stops with %v", err)
	}
	if _, err := first.Call(t.Context(), "a", "GET", "/", nil); err != nil {
		t.Errorf("the first goes on with %v", err)
	}
}

func TestLaterOfTwoStopsWhenItIsCalled(t *testing.T) {
	// The second process never dials. Instead, replica "a" dials it, as if gossip had supplied its
	// address.
	a := startPort(t, "a", nil)
	first := startPort(t, "x", nil)
	second := startPort(t, "x", nil)
	if conn, _, err := a.dial(t.Context(), first.Addr().String(), "x", protoAPI); err != nil {
		t.Fatal(err)
	} else {
		defer conn.Close()
	}
	if _, err := a.meet(t.Context(), second.Addr().String()); !errors.Is(err, ErrDuplicateID) {
		t.Errorf("a sees %v", err)
	}
	<-second.done
	if err := second.stop(); !errors.Is(err, ErrDuplicateID) {
		t.Errorf("the second stops with %v", err)
	}
	select {
	case <-first.done:
		t.Error("the first stopped too")
	case <-a.done:
		t.Error("a stopped")
	default:
	}
}

func TestCopiesThatMeetEachOther(t *testing.T) {
	older := startPort(t, "x", nil)
	newer := startPort(t, "x", nil)
	if _, err := newer.meet(t.Context(), older.Addr().String()); !errors.Is(err, ErrDuplicateID) {
		t.Errorf("got %v", err)
	}
	<-newer.done
	select {
	case <-older.done:
		t.Errorf("the older one stopped: %v", older.stop())
	default:
	}
}

// A replica that restarts after a crash must be accepted immediately, although its peers still have
// connections to the previous process.
func TestReturnAfterKill(t *testing.T) {
	a := startPort(t, "a", nil)
	before := startPort(t, "x", nil)
	idle, _, err := a.dial(t.Context(), before.Addr().String(), "x", protoRaft)
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	before.stop()
	after := startPort(t, "x", func(c *Config) { c.Lookup = lookupOf(a) })
	began := time.Now()
	if _, err := after.Call(t.Context(), "a", "GET", "/", nil); err != nil {
		t.Fatal(err)
	}
	t.Logf("welcome again after %s", time.Since(began).Round(time.Millisecond))
	if _, err := idle.Write([]byte("x")); err == nil {
		t.Error("a keeps the dead connection")
	}
	if x := a.knownPeer("x"); x.Start != after.start || x.Address != after.Addr().String() || a.connected("x") == 0 {
		t.Errorf("a knows %+v", x)
	}
}

func TestPortTaken(t *testing.T) {
	a := startPort(t, "a", nil)
	creds, err := NewCredentials("b", []Secret{testSecret})
	if err != nil {
		t.Fatal(err)
	}
	_, err = Open(Config{Self: helloOf("b", ""), Listen: a.Addr().String(), Creds: creds})
	if err == nil || !strings.Contains(err.Error(), "(cluster.address)") {
		t.Errorf("got %v", err)
	}
}

func TestCloseWithoutRun(t *testing.T) {
	creds, err := NewCredentials("a", []Secret{testSecret})
	if err != nil {
		t.Fatal(err)
	}
	l, err := Open(Config{Self: helloOf("a", ""), Listen: "127.0.0.1:0", Creds: creds})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := l.Run(t.Context()); err != nil {
		t.Errorf("Run after Close: %v", err)
	}
}
