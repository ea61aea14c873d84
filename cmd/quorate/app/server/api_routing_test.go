package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/requestlog"
)

func TestRoutingExplanationSaysWhenItCanDiffer(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		explain := func(r requestlog.Request) api.RequestReport {
			r.Index, r.Time, r.Method, r.Host, r.Path = f.replica.State().Index, time.Now(), "GET", "a", "/shop/"
			report := api.RequestReport{Request: &r}
			f.queries.ExplainRouting(&report)
			return report
		}
		for name, c := range map[string]struct {
			request requestlog.Request
			notes   int
		}{
			"as explained":               {requestlog.Request{Context: "/shop", Worker: "w1"}, 0},
			"no recorded context":        {requestlog.Request{Worker: "w1"}, 0},
			"unknown balancer":           {requestlog.Request{Worker: "w1", Balancer: "gone", SessionRoute: "w1"}, 0},
			"error other than a timeout": {requestlog.Request{Worker: "w1", Error: "reset"}, 0},
			"error of an unknown worker": {requestlog.Request{Worker: "gone", Error: "reset"}, 0},
			"another context":            {requestlog.Request{Context: "/", Worker: "w1"}, 1},
			"no worker":                  {requestlog.Request{Context: "/shop"}, 1},
		} {
			if got := explain(c.request).Notes; len(got) != c.notes {
				t.Errorf("%s: the notes are %q", name, got)
			}
		}

		failover := requestlog.Request{Context: "/shop", Worker: "w1", Balancer: f.state().Node("w1").Config.Balancer, Failover: true}
		if steps := fmt.Sprint(explain(failover).Routing); !strings.Contains(steps, "JSESSIONID") {
			t.Errorf("a failover is explained without a session: %s", steps)
		}
	})
}
