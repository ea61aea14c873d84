package server

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/testenv"
)

func TestReadyDelayCoversTheNextPoll(t *testing.T) {
	for _, c := range []struct {
		name       string
		polls      []int // times of the polls; all values in this table are in seconds
		stop, want int
	}{
		{"never polled", nil, 100, 0},
		{"polled long ago", []int{0, 2, 4}, 100, 0},
		{"polled once", []int{0}, 1, 5},
		{"every 2 s", []int{0, 2, 4}, 5, 5},
		{"every 10 s", []int{0, 10, 20}, 21, 10},
		{"every 30 s", []int{0, 30, 60}, 61, 30},
		{"every 30 s, next poll due", []int{0, 30, 60}, 89, 5},
		{"two pollers close together", []int{0, 1, 30, 31}, 32, 29},
		{"interval was shortened", []int{0, 30, 40, 50, 60, 70}, 70, 11},
		{"a pause is not an interval", []int{0, 30, 500}, 500, 5},
	} {
		at := func(second int) time.Time { return time.Unix(1e9+int64(second), 0) }
		var p readinessPolls
		for _, second := range c.polls {
			p.record(netip.IPv6Loopback(), at(second))
		}
		if got := p.delay(at(c.stop)); got != time.Duration(c.want)*time.Second {
			t.Errorf("%s: delay %v, want %d s", c.name, got, c.want)
		}
	}
}

func TestReadyDelayCoversEverySource(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(1e9+int64(second), 0) }
	source := func(n int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)}) }
	var p readinessPolls
	want := func(name string, second int, delay time.Duration) {
		t.Helper()
		if got := p.delay(at(second)); got != delay {
			t.Errorf("%s: delay %v, want %v", name, got, delay)
		}
	}
	for second := range 61 {
		if p.record(source(0), at(second)); second%30 == 0 {
			p.record(source(1), at(second))
		}
	}
	want("a slow poller next to a fast one", 61, 30*time.Second)

	for n := range 2 * maxPollers {
		p.record(source(2+n), at(61))
	}
	want("after requests from many sources", 61, 30*time.Second)
	if len(p.bySource) > maxPollers {
		t.Errorf("%d sources are tracked, want at most %d", len(p.bySource), maxPollers)
	}

	for n := range 3 {
		p.record(source(1000+n), at(200+20*n))
	}
	want("a poller whose address changes", 240, 21*time.Second)
	if len(p.bySource) != 2 {
		t.Errorf("%d sources are tracked, want the 2 recent ones", len(p.bySource))
	}
}

// blockingServer is a running standalone replica with one static worker, which holds requests for /block
// until unblock is called.
type blockingServer struct {
	*Server
	t                 *testing.T
	shutDown, unblock func()
	blocked           sync.WaitGroup
}

func startBlockingServer(t *testing.T, settings ...string) *blockingServer {
	release := make(chan struct{})
	worker := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/block" {
			<-release
		}
	}))
	t.Cleanup(worker.Close)
	conf, err := config.Load(config.Source{Set: append(settings, "replica.name=lb1", "replica.data_dir="+t.TempDir(),
		"traffic.listeners=127.0.0.1:0", "mcmp.listeners=127.0.0.1:0", "admin.address=127.0.0.1:0", "access_log.enabled=false",
		"shared.workers[0].name=w1", "shared.workers[0].url="+worker.URL)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &blockingServer{t: t, shutDown: cancel, unblock: sync.OnceFunc(func() { close(release) }),
		Server: New(Options{Config: conf, Logs: testLogs(t, conf, io.Discard)})}
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	t.Cleanup(func() {
		s.unblock()
		s.blocked.Wait()
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	testenv.Eventually(s.t, "the worker is available", func() bool { return s.accepting.Load() && s.get(s.addresses.Traffic[0], "/").StatusCode == 200 })
	return s
}

// get sends a request on a new connection. The status is 0 if the request fails.
func (s *blockingServer) get(address, path string) *http.Response {
	transport := new(http.Transport)
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport}).Get("http://" + address + path)
	if err != nil {
		return new(http.Response)
	}
	resp.Body.Close()
	return resp
}

func (s *blockingServer) block() {
	testenv.Eventually(s.t, "earlier requests have completed", func() bool { return s.proxy.Stats().InFlight == 0 })
	s.blocked.Go(func() { s.get(s.addresses.Traffic[0], "/block") })
	testenv.Eventually(s.t, "a request is in flight", func() bool { return s.proxy.InFlight("w1", "/") == 1 })
}

func TestPollingReadinessDelaysShutdown(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s := startBlockingServer(t)
	if s.queries.Status(); s.readyDelay() != 0 {
		t.Errorf("delay %v without a poller, want 0", s.readyDelay())
	}
	testenv.Eventually(s.t, "the replica is ready", func() bool { return s.get(s.addresses.Admin, "/health/ready").StatusCode == 200 })
	s.shutDown()
	testenv.Eventually(s.t, "readiness fails", func() bool { return s.get(s.addresses.Admin, "/health/ready").StatusCode == 503 })
	if resp := s.get(s.addresses.Traffic[0], "/"); resp.StatusCode != 200 || resp.Close {
		t.Errorf("after the warning: status %d, draining %t; want normal service", resp.StatusCode, resp.Close)
	}
}

func TestOnlyReplicaServesWhileDraining(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s := startBlockingServer(t)
	s.block()
	s.shutDown()
	for draining := 0; draining < 20; {
		resp := s.get(s.addresses.Traffic[0], "/")
		if resp.StatusCode != 200 {
			t.Fatalf("status %d while an earlier request is still in flight", resp.StatusCode)
		}
		if resp.Close {
			draining++
			time.Sleep(10 * time.Millisecond) // pause only briefly: a closing listener stays open only while clients keep arriving
		}
	}
}

func TestSaturatedPoolIsAProblem(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s := startBlockingServer(t, "upstream.pool.max_connections=1")
	s.block()
	status := s.queries.Status()
	if !slices.ContainsFunc(status.Problems, func(p api.Problem) bool {
		return p.Code == problem.PoolSaturated && p.Replica == "lb1" && strings.Contains(p.Detail, "worker w1") &&
			strings.Contains(p.Detail, "upstream.pool.max_connections is 1")
	}) {
		t.Errorf("problems: %+v", status.Problems)
	}
}
