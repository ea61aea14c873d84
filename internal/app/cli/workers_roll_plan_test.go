package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/appid"
)

func TestRollSelectsWorkersInNaturalOrder(t *testing.T) {
	worker := func(name, domain, path string) admin.Worker {
		return admin.Worker{Route: name, Domain: domain, Contexts: []admin.Context{{Path: path}}}
	}
	all := []admin.Worker{worker("w10", "blue", "/shop"), worker("w2", "blue", "/shop"), worker("w3", "green", "/shop"),
		worker("w1", "", "/shop"), worker("api", "blue", "/api")}
	for _, c := range []struct {
		path, domain     string
		workers, earlier []string
		want, wantError  string
	}{
		{path: "/shop", want: "w1 w2 w3 w10"},
		{path: "/shop", domain: "blue", want: "w2 w10"},
		{path: "/shop", domain: "green", want: "w3"},
		{path: "/shop", workers: []string{"w10", "w3"}, want: "w3 w10"},
		{path: "/shop", earlier: []string{"w2"}, want: "w1 w3 w10"},
		{path: "/shop", workers: []string{"away", "w3"}, earlier: []string{"away"}, want: "w3"},
		{path: "/gone", earlier: []string{"away"}},
		{path: "/shop", workers: []string{"w1", "api"}, wantError: `"api" is not a worker of /shop`},
		{path: "/api", domain: "green", wantError: `no worker in the domain "green"`},
		{path: "/shoq", wantError: "known names: /api, /shop"},
	} {
		r := roll{workers: c.workers, application: appid.Parse(c.path)}
		r.ready.path, r.drain.domain = c.path, c.domain
		selected, err := r.selectFrom(&admin.Workers{Workers: all}, c.earlier)
		var names []string
		for _, w := range selected {
			names = append(names, w.Route)
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%+v: selected %q", c, got)
		}
		if (err == nil) != (c.wantError == "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
			t.Errorf("%+v: the error is %v", c, err)
		}
	}
}

func TestRollMarkerNamesTheNextWorkerThatIsNotDrained(t *testing.T) {
	r := roll{id: 42, application: appid.Parse("/shop")}
	current, drained, waiting := &rollWorker{host: "::1", port: 8009}, &rollWorker{name: "w2", drained: true}, &rollWorker{name: "w3"}
	for _, c := range []struct {
		rest []*rollWorker
		next string
	}{
		{nil, ""},
		{[]*rollWorker{drained}, ""},
		{[]*rollWorker{waiting, drained}, "w3"},
		{[]*rollWorker{drained, waiting}, "w3"},
	} {
		// Another release can resume the run, so the wording must not change.
		want := `workers roll of "/shop" (run 42, continue with --resume), address "::1" port 8009, next "` + c.next + `"`
		if got := r.marker(current, c.rest); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// A replica without a quorum can still list a run that has ended, so its status alone proves nothing.
func TestRollDryRunNeedsQuorumIfAllWorkersAreDrained(t *testing.T) {
	t.Parallel()
	marker := fmt.Sprintf(markerFormat, "/shop", 42, "10.0.0.1", 8009, "")
	var status admin.Status
	status.Workers.Holds = []admin.Intent{{Route: "w1", Hold: admin.Hold{Mode: "drain", Reason: marker}}}
	stale := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.Method != http.MethodGet:
			http.Error(w, `{"code": "no_quorum", "detail": "the cluster has no leader"}`, http.StatusServiceUnavailable)
		case r.URL.Path == admin.GetStatus.Path:
			json.NewEncoder(w).Encode(status)
		default:
			json.NewEncoder(w).Encode(admin.Workers{Workers: []admin.Worker{}})
		}
	}))
	defer stale.Close()
	runOffline("workers roll --context /shop --resume --dry-run --addr "+stale.Listener.Addr().String()+" -- true").want(t, 1, "no leader")
}

func TestFailedRollReportsADrainOnlyIfItMayHaveBeenApplied(t *testing.T) {
	t.Parallel()
	for code, advice := range map[string]string{"no_quorum": "Nothing was changed", "outcome_unknown": "Still drained: w1"} {
		var attempts atomic.Int64
		replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == admin.ListWorkers.Path:
				json.NewEncoder(w).Encode(admin.Workers{Workers: []admin.Worker{{Route: "w1", Contexts: []admin.Context{{Path: "/shop"}}}}})
			case r.Method == http.MethodGet:
				fmt.Fprint(w, "{}")
			case attempts.Add(1) == 1:
				http.Error(w, `{"code": "`+code+`", "detail": "no leader"}`, http.StatusServiceUnavailable)
			default:
				http.Error(w, `{"code": "refused", "detail": "the last worker"}`, http.StatusConflict)
			}
		}))
		defer replica.Close()
		runOffline("workers roll --context /shop --addr "+replica.Listener.Addr().String()+" -- true").want(t, 1, "no leader; retrying", advice)
	}
}
