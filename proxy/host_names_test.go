package proxy

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/test/dnstest"
	"github.com/quorate/quorate/test/testenv"
)

func byName(n *fsm.NodeConfig) { n.Host = "worker.test" }

// checkOnDemand enables health checks, but schedules none.
func checkOnDemand(c *Config) { c.Upstream.Health = Health{Interval: 1000 * time.Hour} }

// wantChecksToPass runs the worker's health check and that of its application.
func (r *rig) wantChecksToPass(name fsm.JVMRoute) {
	r.t.Helper()
	if err := r.Check(r.t.Context(), name); err != nil {
		r.t.Fatal(err)
	}
	for d := range r.Table().Deployments() {
		if d.Node.Route != string(name) {
			continue
		}
		if err := r.workers.health.ProbeApplication(r.t.Context(), &d, &fsm.HealthCheck{Path: "/", Timeout: patience.Milliseconds()}, ""); err != nil {
			r.t.Fatal(err)
		}
	}
}

func TestWorkerStaysInServiceWhileDNSFails(t *testing.T) {
	for name, fail := range map[string]func(*dnstest.Server){"SERVFAIL": (*dnstest.Server).Fail, "NXDOMAIN": (*dnstest.Server).DeleteNames} {
		t.Run(name, func(t *testing.T) {
			dns, r, w1 := dnstest.Install(t), startProxy(t, checkOnDemand), startWorker(t, respondWithName("w1"))
			r.register("w1", w1, byName)
			r.register("w2", startWorker(t, respondWithName("w2")))
			r.wantChecksToPass("w1")

			fail(dns)
			r.wantChecksToPass("w1")
			r.get("/", "Cookie: JSESSIONID=x.w1").want(t, 200, "w1")

			r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
			r.register("w1", w1, byName)
			r.get("/", "Cookie: JSESSIONID=x.w1").want(t, 200, "w1")
		})
	}
}

func TestRequestsAndChecksFollowANewAddressTogether(t *testing.T) {
	dns, r, old := dnstest.Install(t), startProxy(t, checkOnDemand), startWorker(t, respondWithName("old"))
	l, err := net.Listen("tcp", strings.Replace(old.addr, "127.0.0.1", "127.0.0.2", 1))
	if err != nil {
		t.Skip("this host has only one loopback address:", err)
	}
	moved := startWorkerOn(t, l, respondWithName("new"))
	r.register("w1", old, byName)
	r.get("/").want(t, 200, "old")
	dns.Answer("127.0.0.2")
	testenv.Eventually(t, "a check at the new address", func() bool {
		r.wantChecksToPass("w1")
		return len(moved.requests()) > 0
	})
	r.get("/").want(t, 200, "new")
}

// A container's name is deleted with it, and another container receives its address.
func TestAddressOfADeletedWorkerIsNotUsed(t *testing.T) {
	dns, r, w1 := dnstest.Install(t), startProxy(t, checkOnDemand), startWorker(t, respondWithName("w1"))
	r.register("w1", w1, byName)
	r.get("/").want(t, 200, "w1")
	dns.DeleteNames()
	w1.kill()
	testenv.Eventually(t, "DNS to be the cause", func() bool {
		return health.Cause(r.Check(t.Context(), "w1")) == "DNS lookup worker.test: no such host"
	})
	testenv.Eventually(t, "the worker's port to be free", func() bool {
		l, err := net.Listen("tcp", w1.addr)
		return err == nil && startWorkerOn(t, l, respondWithName("stranger")) != nil
	})
	if got := r.get("/"); got.StatusCode != 503 {
		t.Errorf("got %d %q, want 503", got.StatusCode, got.text)
	}
}

// Without health checks, only a request can show that the worker is gone.
func TestFailedRequestForgetsTheAddressOfADeletedWorker(t *testing.T) {
	dns, w1 := dnstest.Install(t), startWorker(t, respondWithName("w1"))
	r := startProxy(t, func(c *Config) { c.Upstream.Health.Probe = "none" })
	r.register("w1", w1, byName)
	r.markScripted("w1")
	r.get("/").want(t, 200, "w1")
	dns.DeleteNames()
	w1.kill()
	testenv.Eventually(t, "DNS to be the cause", func() bool {
		r.get("/")
		_, err := r.workers.targetOf("w1").health.Reachable()
		return err != nil && health.Cause(err) == "DNS lookup worker.test: no such host"
	})
}

// The replica has started while DNS was failing, so it knows no address.
func TestSessionStaysWhenDNSReturns(t *testing.T) {
	dns, r := dnstest.Install(t), startProxy(t, checkOnDemand)
	dns.DeleteNames()
	for _, name := range []string{"w1", "w2"} {
		r.register(name, startWorker(t, respondWithName(name)), byName)
		r.awaitSuspect(fsm.JVMRoute(name), r.Check)
	}
	dns.Answer("127.0.0.1")
	r.wantChecksToPass("w2")
	r.get("/", sessionOfW1).want(t, 200, "w1")
}
