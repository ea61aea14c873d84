package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

func TestFailingApplicationFailsStatusButNotTheWait(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/shop"}, Handler: func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	}})
	runAgainst(s, "status").want(t, 0, "Standalone")
	testenv.Eventually(t, "the application is failing", func() bool {
		s.Get(t, "/shop/").Want(t, http.StatusInternalServerError)
		return len(s.Status(t).Workers.Failing) > 0
	})
	runAgainst(s, "status").want(t, 3, "Degraded: /shop is failing.")
	advice := runAgainst(s, "status").want(t, 3, `- {path: "/shop/", when: [{field: host, equals: `)
	unfolded := strings.Join(strings.Fields(advice.stdout), " ")
	clitest.WantText(t, unfolded, "... It would also hide a real fault of these requests: - {path: ...")
	runAgainst(s, "status --wait 1m").want(t, 0, "/shop is failing")
}

func TestStatusSaysWhyItCannotNameTheSourceOfFailures(t *testing.T) {
	t.Parallel()
	status := api.Status{Cluster: api.Cluster{ID: "a", Leader: "lb1", Healthy: true}}
	status.Workers.Affected = []api.FailingApplication{{Context: "/shop", Errors: 9, Requests: 99, Cause: outcome.WorkerError}}
	for code, want := range map[endpoint.Code]string{endpoint.Unauthorized: "With the drain role", endpoint.NotFound: "did not finish"} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if r.URL.Path == "/api/v1/status" {
				json.NewEncoder(w).Encode(status)
				return
			}
			w.WriteHeader(code.Status())
			json.NewEncoder(w).Encode(endpoint.Error{Code: code, Detail: "refused"})
		}))
		defer api.Close()
		runOffline("status --addr "+api.Listener.Addr().String()).want(t, 0, want)
	}
}
