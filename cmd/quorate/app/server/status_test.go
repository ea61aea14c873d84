package server_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

func TestStatusAndMetricsDescribeApplications(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := servertest.Start(t, "traffic.allowed_directories="+dir)
	s.Call(t, "POST /api/v1/settings", fmt.Sprintf(`shared:
  rules:
  - {path_prefix: /private, auth: {type: basic, file: %[1]q}}
  - {path_prefix: /files, action: files, root: %[1]q}`, filepath.Join(dir, "missing"))).Want(t, http.StatusOK)
	for _, name := range []string{"blue", "green"} {
		s.AddWorker(t, servertest.Worker{Name: name, Domain: name, Contexts: []string{"/shop", "/private"}})
	}
	s.Call(t, "POST /api/v1/rollouts/start", `{"context": "/shop", "to": "green", "steps": [100], "manual": true}`).Want(t, http.StatusOK)
	s.Call(t, "POST /api/v1/rolls/start", `{"context": "/private", "run": 7, "workers": [{"route": "blue", "port": 1, "stage": "pending"}]}`).Want(t, http.StatusOK)
	if got := s.Status(t); len(got.Rollouts) != 1 || len(got.Rolls) != 1 {
		t.Errorf("the rollouts are %+v, and the rolling deployments %+v", got.Rollouts, got.Rolls)
	}

	s.Get(t, "/private/", "Authorization: Basic YTpi")
	s.Get(t, "/files/a")
	for _, series := range []string{
		`quorate_rollout_percent{balancer="mycluster",context="/shop"`,
		fmt.Sprintf("quorate_problems{code=%q} 1", problem.AuthFailing),
		fmt.Sprintf("quorate_problems{code=%q} 1", problem.RootUnusable),
	} {
		testenv.Eventually(t, series, func() bool { return strings.Contains(s.Call(t, "GET /metrics", "").Body, series) })
	}
}

func TestStatusReportsAnApplicationThatIsUndeployedWhileClientsFail(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	stop := s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/shop"}})
	s.Call(t, "POST /api/v1/workers/w1/hold", "").Want(t, 200)
	const requests = 20
	for range requests {
		s.Get(t, "/shop/").Want(t, 503)
	}
	stop()
	testenv.Eventually(t, "the status counts the failed requests, although no client has had 404", func() bool {
		failing := s.Status(t).Workers.Failing
		return len(failing) == 1 && failing[0].Context == "/shop" && failing[0].Errors == requests
	})
	s.AddWorker(t, servertest.Worker{Name: "w2", Contexts: []string{"/shop"}})
	if failing := s.Status(t).Workers.Failing; failing != nil {
		t.Errorf("the application is back, but the status has %+v", failing)
	}
}
