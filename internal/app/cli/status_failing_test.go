package cli

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/internal/testutil/servertest"
	"github.com/quorate/quorate/internal/testutil/testenv"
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
	runAgainst(s, "status --wait 1m").want(t, 0, "/shop is failing")
}
