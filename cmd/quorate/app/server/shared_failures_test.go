package server_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/dnstest"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

func TestStatusReportsAFailureOfDNS(t *testing.T) {
	dns, s := dnstest.Install(t), servertest.Start(t, "upstream.health.interval=100ms")
	s.AddWorker(t, servertest.Worker{Name: "w1", Host: "w1.test", Contexts: []string{"/shop"}})
	dns.Fail()
	testenv.Eventually(t, "a problem", func() bool { return len(s.Status(t).Problems) > 0 })
	problems := s.Status(t).Problems
	if p := problems[0]; len(problems) != 1 || p.Code != problem.DNSFailing || !strings.Contains(p.Detail, "w1.test in DNS (server misbehaving)") {
		t.Errorf("the problems are %+v", problems)
	}
	dns.Answer("127.0.0.1")
	testenv.Eventually(t, "its end", func() bool { return len(s.Status(t).Problems) == 0 })
}

// The alert that names a failing worker replaces that of its application only if both have the same host.
func TestMetricsOfAFailingWorkerNameItsSite(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	s.Call(t, "POST /api/v1/settings", "shared: {applications: [{context: /, health_check: {path: /, interval: 1s, fall: 1}}]}").Want(t, http.StatusOK)
	fail := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }
	s.AddWorker(t, servertest.Worker{Name: "w1", Alias: "shop.example", Contexts: []string{"/"}, Handler: fail})
	s.AddWorker(t, servertest.Worker{Name: "w2", Alias: "shop.example", Contexts: []string{"/"}})
	for _, series := range []string{
		`quorate_worker_context_unhealthy{context="/",host="shop.example",state="failing",worker="w1"} 1`,
		`quorate_application_problems{code="health_check_failing",context="/",host="shop.example"} 1`,
	} {
		testenv.Eventually(t, series, func() bool { return strings.Contains(s.Call(t, "GET /metrics", "").Body, series) })
	}
}

func TestWhyKnowsTheGracePeriodNowAndInThePast(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	t.Run("worker", func(t *testing.T) {
		t.Parallel()
		testGracePeriod(t, servertest.Start(t, "upstream.health.interval=100ms", "upstream.health.probe=get"))
	})
	t.Run("application", func(t *testing.T) {
		t.Parallel()
		s := servertest.Start(t)
		s.Call(t, "POST /api/v1/settings", "shared: {applications: [{context: /shop, health_check: {path: /shop/, interval: 1s, fall: 1}}]}").Want(t, http.StatusOK)
		testGracePeriod(t, s)
	})
}

func testGracePeriod(t *testing.T, s *servertest.Server) {
	var checks atomic.Int64
	var areRegistered atomic.Bool
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/shop"}, Handler: func(w http.ResponseWriter, _ *http.Request) {
		if checks.Add(1) > 2 && areRegistered.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}})
	s.AddWorker(t, servertest.Worker{Name: "w2", Contexts: []string{"/shop"}})
	areRegistered.Store(true)
	says := func(at, text string) bool {
		return strings.Contains(s.Call(t, "GET /api/v1/why?path=/shop/&cookie=JSESSIONID%3Da.w1&at="+at, "").Body, text)
	}
	now := func() string { return time.Now().UTC().Format(time.RFC3339Nano) }
	const stays, leaves = "it keeps its sessions until it has failed for 10s", "rendezvous hash of session a: w2"

	var during string
	testenv.Eventually(t, "the grace period", func() bool {
		during = now()
		return says("", stays) && says(during, stays)
	})
	testenv.Eventually(t, "its end", func() bool { return says("", leaves) && says(now(), leaves) })
	if !says(during, stays) {
		t.Error("the history has lost the grace period")
	}
}
