package servertest_test

import (
	"io"
	"net/http"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

// The tests of package admin have no running replica. These check that its handlers
// and the real callbacks agree.
func TestAPIOfARunningReplica(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t, servertest.RequireTokens(t))

	t.Run("a revocation ends the token and its event stream", func(t *testing.T) {
		var added api.TokenChange
		s.Call(t, "POST /api/v1/tokens", `{"name": "alice", "role": "view"}`).Decode(t, 200, &added)
		request, _ := http.NewRequestWithContext(t.Context(), "GET", "http://"+s.Admin+"/api/v1/events", nil)
		request.Header.Set("Authorization", "Bearer "+added.Token)
		request.Close = true
		stream, err := (&http.Client{Timeout: testenv.Timeout}).Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Body.Close()
		if stream.StatusCode != 200 {
			t.Fatalf("the stream has the status %s", stream.Status)
		}

		s.Call(t, "POST /api/v1/tokens/revoke", `{"name": "alice"}`).Want(t, 200)
		if _, err := io.Copy(io.Discard, stream.Body); err != nil {
			t.Errorf("the stream did not end: %v", err)
		}
		s.Call(t, "GET /api/v1/status", "", "Authorization: Bearer "+added.Token).Want(t, 401)
	})

	t.Run("keep counts only the workers of the same balancer", func(t *testing.T) {
		for name, balancer := range map[string]string{"a1": "a", "a2": "a", "b1": "b"} {
			s.AddWorker(t, servertest.Worker{Name: name, Contexts: []string{"/keep"}, Balancer: balancer})
		}
		s.Call(t, "POST /api/v1/workers/a1/drain", `{"keep": 1}`).Want(t, 200)
		s.Call(t, "POST /api/v1/workers/a2/drain", `{"keep": 1}`).Want(t, 409)
	})

	t.Run("a rollout decides which version gets new sessions", func(t *testing.T) {
		for _, domain := range []string{"blue", "green"} {
			s.AddWorker(t, servertest.Worker{Name: domain, Contexts: []string{"/shop"}, Domain: domain})
		}
		for _, step := range []struct{ action, body, want string }{
			{"start", `{"context": "/shop", "to": "green", "steps": [100], "manual": true}`, "blue"},
			{"promote", `{"context": "/shop"}`, "green"},
			{"rollback", `{"context": "/shop"}`, "blue"},
		} {
			s.Call(t, "POST /api/v1/rollouts/"+step.action, step.body).Want(t, 200)
			for range 4 {
				if got := s.Get(t, "/shop/").Header.Get("X-Worker"); got != step.want {
					t.Errorf("after %s, a new session went to %q, want %q", step.action, got, step.want)
				}
			}
		}
	})
}
