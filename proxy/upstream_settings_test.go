package proxy

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

func (r *rig) changeUpstream(change func(*Upstream)) {
	r.t.Helper()
	u := r.Settings().Upstream
	change(&u)
	if err := r.SetUpstream(u); err != nil {
		r.t.Fatal(err)
	}
}

// Config.Upstream holds only the initial values, so code that reads it would ignore a reload.
func TestInitialUpstreamSettingsAreNotRead(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(file, "_test.go") && strings.Contains(string(text), "cfg.Upstream") {
			t.Errorf("%s reads cfg.Upstream: use x.tuning.upstream or p.currentUpstream()", file)
		}
	}
}

func TestSetUpstreamKeepsUnaffectedConnections(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.Health.Probe = "none" })
	r.register("w1", startWorker(t, respondWithName("w1")))
	current := func() *upstream { return r.workers.upstream(r.workers.targetOf("w1")) }
	before := current()
	r.changeUpstream(func(u *Upstream) { u.Retry.Budget, u.TLS.Verify = 1, "ca" })
	if current() != before {
		t.Error("the pool was replaced although none of its settings changed")
	}
	if err := r.SetUpstream(Upstream{Health: Health{Probe: "ping"}}); err == nil || current() != before || r.Settings().Upstream.Retry.Budget != 1 {
		t.Errorf("invalid settings: got %v, want an error and no change", err)
	}
}

func TestSetUpstreamAppliesToOpenClientConnections(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.Health.Probe = "none" })
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		return respondWithName(strconv.FormatBool(q.header("Forwarded") != ""))(c, q)
	}))
	client := dial(t, r.addr)
	client.get().want(t, 200, "false")
	r.changeUpstream(func(u *Upstream) { u.Forwarded = true })
	client.get().want(t, 200, "true")
}

func TestSetUpstreamFailsNoRequest(t *testing.T) {
	r := startProxy(t, func(c *Config) {
		c.Upstream.Health.Probe, c.Upstream.MaxConnections, c.Upstream.ConnectTimeout = "none", 1, patience
	})
	release := make(chan struct{})
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if q.target() == "/slow" {
			<-release
		}
		return respondWithName("w1")(c, q)
	})
	r.register("w1", w)
	old := r.workers.upstream(r.workers.targetOf("w1")).pool
	inFlight, queued := dial(t, r.addr), dial(t, r.addr)
	inFlight.send("GET /slow HTTP/1.1\r\nHost: localhost\r\n\r\n")
	testenv.Eventually(t, "the request arrives", func() bool { return len(w.requests()) == 1 })
	queued.send("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nx")
	r.awaitQueued("w1", 1)

	r.changeUpstream(func(u *Upstream) { u.MaxConnections = 2 })
	queued.read("POST").want(t, 200, "w1")
	close(release)
	inFlight.read("GET").want(t, 200, "w1")
	testenv.Eventually(t, "the old connection closes", func() bool { return old.Stats().Open == 0 })
}

func TestSetUpstreamRetiresTLSConnections(t *testing.T) {
	cert, other := testcert.New("127.0.0.1"), testcert.New("other.example")
	r := startProxy(t, func(c *Config) { c.Upstream.Health.Probe, c.Upstream.TLS.RootCAs = "none", cert.Pool() })
	w := startSNIWorker(t, r, nil, cert)
	r.getHost("127.0.0.1").want(t, 200, "<>")

	r.changeUpstream(func(u *Upstream) { u.TLS.RootCAs = cert.Pool() })
	r.getHost("127.0.0.1").want(t, 200, "<>")
	if n := w.connections(); n > 1 {
		t.Errorf("%d connections after reloading the same CA, want 1", n)
	}
	r.changeUpstream(func(u *Upstream) { u.TLS.RootCAs = other.Pool() })
	if got := r.getHost("127.0.0.1"); got.StatusCode < 500 {
		t.Errorf("status %d from a worker that is no longer trusted", got.StatusCode)
	}
	r.changeUpstream(func(u *Upstream) { u.TLS.RootCAs = cert.Pool() })
	r.getHost("127.0.0.1").want(t, 200, "<>")
}

func TestSetUpstreamChangesHealthChecks(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.Health.Probe = "none" })
	r.register("w1", startWorker(t, respondWith("HTTP/1.1 503 Unavailable\r\nContent-Length: 0\r\n\r\n")))
	reachable := func() bool { ok, _ := r.Reachable("w1"); return ok }
	r.changeUpstream(func(u *Upstream) { u.Health = Health{Probe: "get", Path: "/ready", Interval: 50 * time.Millisecond} })
	testenv.Eventually(t, "the new check fails", func() bool { return !reachable() })
	r.changeUpstream(func(u *Upstream) { u.Health.Probe = "none" })
	testenv.Eventually(t, "the worker returns without checks", reachable)
}
