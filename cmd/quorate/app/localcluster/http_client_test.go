package localcluster

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// startAbortingServer starts a server that reads a request and closes the connection without
// responding.
func startAbortingServer(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	t.Cleanup(func() { l.Close(); <-ended })
	go func() {
		defer close(ended)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Read(make([]byte, 4096))
			c.Close()
		}
	}()
	return l.Addr().String()
}

func newWorker(t *testing.T, name string) *Worker {
	t.Helper()
	w, err := NewWorker(WorkerConfig{Name: name, Contexts: []string{"/shop", "/api"}, Balancers: []string{"127.0.0.1:1"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Kill)
	return w
}

// A request whose connection breaks fails, unless the client is allowed to retry it at another
// address.
func TestBrokenConnectionFailsUnlessRetried(t *testing.T) {
	w := newWorker(t, "w1")
	targets := []string{startAbortingServer(t), w.Address.String()}
	for _, retry := range []bool{false, true} {
		u := StartUsers(UsersConfig{Targets: targets, Users: 1, Rate: 1000, Paths: []string{"/shop/"}, Retry: retry, Session: true})
		waitFor(t, "requests", func() error {
			if u.Requests.Load() < 5 {
				return io.ErrNoProgress
			}
			return nil
		})
		u.End()
		requests := u.Requests.Load()
		failures := u.Failures.Load()
		if retry && (failures > 0 || w.Served.Load() != requests) {
			t.Errorf("with retries: %d requests, %d failed, %d served", requests, failures, w.Served.Load())
		}
		if !retry && failures != requests {
			t.Errorf("without retries: %d requests, %d failed", requests, failures)
		}
	}
	if err := NewUser(targets[0]).Ask("/shop/"); err == nil || !strings.Contains(err.Error(), "no response: EOF") {
		t.Errorf("without retries: %v", err)
	}
}

// A client keeps its session for the duration UsersConfig.Stay, and then starts a new one.
func TestSessionIsRenewedAfterStay(t *testing.T) {
	w := newWorker(t, "w1")
	me := &User{cfg: &UsersConfig{Targets: []string{w.Address.String()}, Session: true, Stay: time.Hour}}
	defer me.HangUp()
	var sessions []string
	for range 3 {
		if err := me.Ask("/shop/"); err != nil {
			t.Fatal(err)
		}
		sessions = append(sessions, me.cookie)
		if len(sessions) == 2 {
			me.since = me.since.Add(-time.Hour)
		}
	}
	if sessions[0] == "" || sessions[1] != sessions[0] || sessions[2] == sessions[1] || sessions[2] == "" {
		t.Errorf("sessions of three requests, an hour before the last: %q", sessions)
	}
}

func TestWorkerServesDocumentedPaths(t *testing.T) {
	w := newWorker(t, "w1")
	me := NewUser(w.Address.String())
	defer me.HangUp()
	cookie := ""
	for _, x := range []struct {
		request string
		status  int
		want    string
	}{
		{"GET /shop/", 200, "worker w1, context /shop, visit 1 of this session\n"},
		{"GET /shop/any/page", 200, "worker w1, context /shop, visit 2 of this session\n"},
		{"GET /shop/slow?for=1ms", 200, "w1 took 1ms\n"},
		{"POST /api/echo", 200, "w1 read 3 bytes\n"},
		{"GET /api/plain", 200, "w1\n"},
		{"GET /shopping", 404, "404 page not found\n"},
		{"GET /shop/?do=status&code=503", 503, "w1 /shop/\n"},
		{"GET /shop/?do=stream&for=1ms", 200, "w1 /shop/\nw1 /shop/\n"},
		{"GET /shop/?do=nothing", 400, "unknown value of the query parameter do\n"},
	} {
		method, path, _ := strings.Cut(x.request, " ")
		resp, body, err := me.Send(method, method+" "+path+" HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n"+cookie+"\r\nabc")
		if err != nil {
			t.Fatalf("%s: %v", x.request, err)
		}
		if resp.StatusCode != x.status || string(body) != x.want || resp.Header.Get("X-Worker") != "w1" {
			t.Errorf("%s: %d %q from %q, want %d %q", x.request, resp.StatusCode, body, resp.Header.Get("X-Worker"), x.status, x.want)
		}
		for _, c := range resp.Cookies() {
			cookie = "Cookie: " + c.Name + "=" + c.Value + "\r\n"
		}
	}
	if _, _, err := me.Send(http.MethodGet, "GET /shop/?do=cut HTTP/1.1\r\nHost: localhost\r\n\r\n"); err == nil {
		t.Error("an answer that was cut is whole")
	}
	if _, _, err := me.Send(http.MethodGet, "GET /shop/?do=garbage HTTP/1.1\r\nHost: localhost\r\n\r\n"); err == nil {
		t.Error("garbage is an answer")
	}
	w.Kill()
	if conn, err := net.DialTimeout("tcp", w.Address.String(), time.Second); err == nil {
		conn.Close()
		t.Error("a killed worker accepts")
	}
}
