package proxy

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/zones"
	"github.com/quorate/quorate/test/testenv"
)

// startInZones starts a proxy in dc1 with the workers w1 in dc1 and w2 in dc2, and returns w2.
func startInZones(t *testing.T) (*rig, *worker) {
	r := startProxy(t, func(c *Config) { c.Upstream.Health = Health{Probe: "tcp", Interval: time.Hour, Timeout: time.Hour} })
	settings := *r.state.Settings()
	settings.Zones = []fsm.Zone{{Name: "dc1", Networks: []string{"127.0.0.0/8"}}, {Name: "dc2"}}
	r.apply(fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion},
		fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
	r.Table().Locality().SetHome("dc1")
	remote := startWorker(t, respondWithName("w2"))
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.register("w2", remote, func(c *fsm.NodeConfig) { c.Zone = "dc2" })
	return r, remote
}

// crossesAfterPlanning plans with the reports of the peers, and reports whether any new session then goes to dc2.
func (r *rig) crossesAfterPlanning(t *testing.T, peers ...zones.Report) (crosses bool) {
	r.PlanLocality(t.Context(), r.Table().Locality().Report(time.Now()), peers)
	for range 40 {
		crosses = r.get("/").text == "w2" || crosses
	}
	return crosses
}

func TestSilentZoneReceivesSessionsOnlyIfItsWorkersAreReachable(t *testing.T) {
	t.Parallel()
	t.Run("only its replicas are down", func(t *testing.T) {
		r, _ := startInZones(t)
		testenv.Eventually(t, "dc2 shares the load", func() bool { return r.crossesAfterPlanning(t) })
	})
	t.Run("the link has failed", func(t *testing.T) {
		r, remote := startInZones(t)
		for range 40 {
			r.get("/").want(t, 200, "w1")
		}
		dropConnectionAttempts(t, remote)
		if r.crossesAfterPlanning(t) || r.Table().ZoneRequests()["dc2"] > 0 {
			t.Error("a session was sent to dc2")
		}
	})
}

func TestRequestsAreCountedByZone(t *testing.T) {
	t.Parallel()
	r, _ := startInZones(t)
	r.get("/").want(t, 200, "w1")
	r.get("/", "Cookie: JSESSIONID=x.w1").want(t, 200, "w1")
	r.get("/", "Cookie: JSESSIONID=x.w2").want(t, 200, "w2")
	got := gatherSeries(t, r.Proxy)
	maps.DeleteFunc(got, func(name string, _ float64) bool { return !strings.Contains(name, "zone_requests") })
	want := map[string]float64{
		`quorate_zone_requests_total{from=dc1,to=dc1}`: 2,
		`quorate_zone_requests_total{from=dc1,to=dc2}`: 1,
		`quorate_zone_requests_total{from=dc1}`:        0,
	}
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
