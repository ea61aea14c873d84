package server

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/panics"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/tracing"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/panictest"
)

// The bubble's clock is decades behind, so the servers of other tests do not report this panic.
func TestPanicIsCountedAndReportedForAnHour(t *testing.T) {
	p, err := proxy.New(proxy.Config{})
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{tracer: new(tracing.Tracer), proxy: p, certificates: new(listenertls.Certificates)}
	s.restarts = newRestarter(s)
	registry := prometheus.NewRegistry()
	registry.MustRegister(panicCounters{})
	counted := func() (sum float64) {
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range families[0].GetMetric() {
			sum += m.GetCounter().GetValue()
		}
		return sum
	}
	before := counted()
	synctest.Test(t, func(t *testing.T) {
		problemsAtPeer := func() []api.Problem {
			members := []raftnode.Member{{Name: "lb2", Reachable: true, Report: raftnode.Report{LocalFailures: s.localFailures()}}}
			view := clusterstatus.View{Now: time.Now(), Table: p.Table(), Members: members}
			return clusterstatus.Build(&clusterstatus.Input{View: view, State: fsm.New(), Deployed: new(clusterstatus.DeployCounts)}).Problems
		}
		at := time.Now()
		panics.Report(slog.New(slog.DiscardHandler), panics.Proxy, panictest.Provoked)
		time.Sleep(59 * time.Minute)
		if got := problemsAtPeer(); len(got) != 1 || got[0].Code != problem.RequestPanicked || got[0].Replica != "lb2" || !got[0].Since.Equal(at) {
			t.Errorf("after 59 minutes: %+v", got)
		}
		time.Sleep(time.Minute)
		if got := problemsAtPeer(); len(got) != 0 {
			t.Errorf("after an hour: %+v", got)
		}
	})
	if got := counted() - before; got != 1 {
		t.Errorf("the metric rose by %v", got)
	}
}
