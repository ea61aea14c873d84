package cli

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

// addShop registers w1, whose /shop starts sessions, and whose /api only sets another cookie.
func addShop(t *testing.T, s *servertest.Server) {
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/shop", "/api"}, Handler: func(w http.ResponseWriter, r *http.Request) {
		cookie := "JSESSIONID=abc.w1; Path=/shop"
		if r.URL.Path == "/api/" {
			cookie = "language=en"
		}
		w.Header().Set("Set-Cookie", cookie)
	}})
	s.Get(t, "/shop/").Want(t, 200)
	s.Get(t, "/api/").Want(t, 200)
}

func wantDrainedAfter(t *testing.T, s *servertest.Server, command string, seconds float64) {
	t.Helper()
	var d api.Drain
	runAgainst(s, command+" --no-wait -o json").decode(t, &d)
	if d.DrainedAfter != seconds {
		t.Errorf("%s is complete after %v idle seconds, want %v", command, d.DrainedAfter, seconds)
	}
}

func TestDrainWaitsOnlyForApplicationsWithSessions(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	addShop(t, s)
	s.AddWorker(t, servertest.Worker{Name: "other", Contexts: []string{"/shop"}, Balancer: "staging"})
	wantDrainedAfter(t, s, "drain w1 --context /api", 60)
	wantDrainedAfter(t, s, "drain --context /api", 60)
	wantDrainedAfter(t, s, "drain other", 60)
	wantDrainedAfter(t, s, "drain --context /shop", 1800)
	runAgainst(s, "drain w1 --timeout 1s").want(t, 1,
		"w1 must be idle for 30m, because /shop has sessions and no session_timeout.", "`quorate drain w1 --idle 1m")

	s.Call(t, "POST /api/v1/settings", "shared: {applications: [{context: /shop, session_timeout: 5m}]}").Want(t, 200)
	wantDrainedAfter(t, s, "drain w1", 300)
}

func TestRequestOfAnEarlierSessionShowsSessions(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/shop"}})
	s.Get(t, "/shop/", "Cookie: JSESSIONID=abc.w1").Want(t, 200)
	wantDrainedAfter(t, s, "drain w1", 1800)
}

func TestEveryCommandFollowsTheStoredIdleTime(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	addShop(t, s)
	for _, target := range []string{"w1", "w1 --context /shop", "--context /shop"} {
		wantDrainedAfter(t, s, "drain "+target+" --idle 2h", 7200)
		wantDrainedAfter(t, s, "drain "+target, 7200)
		runAgainst(s, "release "+target).want(t, 0)
		wantDrainedAfter(t, s, "drain "+target, 1800)
		runAgainst(s, "release "+target).want(t, 0)
	}

	waiting := make(chan commandResult)
	go func() { waiting <- runAgainst(s, "drain w1 --idle 3h") }()
	testenv.Eventually(t, "the drain has begun", func() bool { return len(s.Status(t).Workers.Holds) > 0 })
	runAgainst(s, "workers w1").want(t, 0, "After 3h the worker is considered drained")
	runAgainst(s, "events").want(t, 0, "until idle for 10800s")
	runAgainst(s, "drain w1 --idle 0s").want(t, 0, "shorter than the assumed session timeout (30m)")
	(<-waiting).want(t, 0, "idle for 0s")
	runAgainst(s, "workers w1").want(t, 0, "Drained: the worker can be stopped now")
}
