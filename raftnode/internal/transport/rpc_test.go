package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

func TestCallErrors(t *testing.T) {
	b := startPort(t, "b", func(c *Config) {
		c.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.Error(w, "not now", http.StatusConflict)
		})
	})
	a := startPort(t, "a", func(c *Config) {
		c.Lookup = func(id string) (string, bool) { return b.Addr().String(), id == "b" }
	})
	_, err := a.Call(t.Context(), "b", "POST", "/propose", nil)
	answer, ok := errors.AsType[*AnswerError](err)
	if !ok || answer.Status != 409 || string(answer.Body) != "not now\n" || errors.Is(err, ErrUnreachable) {
		t.Errorf("a refusal by the handler: %v", err)
	}
	if _, err := a.Call(t.Context(), "nobody", "GET", "/", nil); !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "no address known") {
		t.Errorf("an unknown id: %v", err)
	}
	addr := b.Addr().String()
	b.stop()
	eventually(t, "the connection ends", func() bool { return a.connected("b") == 0 })
	if _, err := a.Call(t.Context(), "b", "GET", "/", nil); !errors.Is(err, ErrUnreachable) || !strings.HasSuffix(err.Error(), addr+": connection refused") {
		t.Errorf("a stopped replica: %v", err)
	}
	a.stop()
	if _, err := a.Call(t.Context(), "b", "GET", "/", nil); !errors.Is(err, ErrUnreachable) {
		t.Errorf("a stopped port: %v", err)
	}
}

// Concurrent calls share one connection.
func TestCallsShareAConnection(t *testing.T) {
	b := startPort(t, "b", nil)
	a := startPort(t, "a", func(c *Config) { c.Lookup = lookupOf(b) })
	if _, err := a.Call(t.Context(), "b", "GET", "/", nil); err != nil {
		t.Fatal(err)
	}
	var calls sync.WaitGroup
	for i := range 50 {
		calls.Go(func() {
			body := bytes.Repeat([]byte{byte('a' + i%26)}, 10_000)
			got, err := a.Call(t.Context(), "b", "POST", "/", body)
			if want := "HTTP/2 a " + string(body); err != nil || string(got) != want {
				t.Errorf("call %d: %d bytes, %v", i, len(got), err)
			}
		})
	}
	calls.Wait()
	if n := a.connected("b"); n != 1 {
		t.Errorf("%d connections", n)
	}
}

func TestCallEndsWithItsContext(t *testing.T) {
	began, gone := make(chan struct{}), make(chan struct{})
	b := startPort(t, "b", func(c *Config) {
		c.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			close(began)
			<-r.Context().Done()
			close(gone)
		})
	})
	a := startPort(t, "a", func(c *Config) { c.Lookup = lookupOf(b) })
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-began
		cancel()
	}()
	if _, err := a.Call(ctx, "b", "GET", "/", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	<-gone // the handler's context is also canceled
}

func TestRunWaitsForHandlers(t *testing.T) {
	began, finish := make(chan struct{}), make(chan struct{})
	b := startPort(t, "b", func(c *Config) {
		c.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			close(began)
			<-finish
		})
	})
	a := startPort(t, "a", func(c *Config) { c.Lookup = lookupOf(b) })
	called := make(chan error, 1)
	go func() {
		_, err := a.Call(t.Context(), "b", "GET", "/", nil)
		called <- err
	}()
	<-began
	b.Close()
	if err := <-called; err == nil {
		t.Error("an answer from a closed port")
	}
	select {
	case <-b.done:
		t.Error("Run ended before the handler")
	default:
	}
	close(finish)
	if err := b.stop(); err != nil {
		t.Error(err)
	}
}

func TestFrozenPeerIsDropped(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel() // run in parallel, because this test waits for the ping timeout
	f := newFrozenProxy(t)
	b := startPort(t, "b", func(c *Config) {
		c.Self = func() Hello { return Hello{ID: "b", Address: f.Addr().String()} }
	})
	f.to(b.Addr().String())
	a := startPort(t, "a", func(c *Config) {
		c.Lookup = func(string) (string, bool) { return f.Addr().String(), true }
	})
	if _, err := a.Call(t.Context(), "b", "GET", "/", nil); err != nil {
		t.Fatal(err)
	}
	f.freeze()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	began := time.Now()
	_, err := a.Call(ctx, "b", "GET", "/", nil)
	if err == nil || ctx.Err() != nil {
		t.Fatalf("a frozen replica: %v", err)
	}
	t.Logf("dropped after %s: %v", time.Since(began).Round(10*time.Millisecond), err)
	eventually(t, "the connection is closed", func() bool { return a.connected("b") == 0 })
	// Like a stopped process, the proxy accepts new connections but never responds.
	ctx, cancel = context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := a.meet(ctx, f.Addr().String()); !errors.Is(err, ErrUnreachable) || err.Error() != fmt.Sprintf("%s: timeout", f.Addr()) {
		t.Errorf("a new connection: %v", err)
	}
	if conn, err := a.Raft().Dial("b", 200*time.Millisecond); err == nil {
		conn.Close()
		t.Error("Raft reached a frozen replica")
	}
}

// frozenProxy forwards TCP connections until it is frozen. After that it still accepts connections,
// as the kernel does for a stopped process, but forwards nothing.
type frozenProxy struct {
	net.Listener
	target chan string
	frozen chan struct{}
}

func newFrozenProxy(t *testing.T) *frozenProxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := &frozenProxy{l, make(chan string, 1), make(chan struct{})}
	var running sync.WaitGroup
	done := make(chan struct{})
	running.Go(func() {
		target := ""
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			if target == "" {
				target = <-f.target
			}
			out, err := net.Dial("tcp", target)
			if err != nil {
				in.Close()
				continue
			}
			running.Go(func() { f.copy(out, in) })
			running.Go(func() { f.copy(in, out) })
			running.Go(func() {
				<-done
				in.Close()
				out.Close()
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		close(done)
		running.Wait()
	})
	return f
}

func (f *frozenProxy) to(target string) { f.target <- target }
func (f *frozenProxy) freeze()          { close(f.frozen) }

func (f *frozenProxy) copy(to, from net.Conn) {
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		select {
		case <-f.frozen:
			return // once frozen, stop forwarding but leave the connection open
		default:
		}
		if err != nil {
			to.Close()
			return
		}
		to.Write(buf[:n])
	}
}
