package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

// anyProgram returns the name of an installed program, for a roll that stops before it runs its script.
func anyProgram() string {
	if runtime.GOOS == "windows" {
		return "cmd"
	}
	return "true"
}

// A replica without a quorum can still list a run that has ended, so its status alone proves nothing.
func TestRollDryRunNeedsQuorumIfAllWorkersAreDrained(t *testing.T) {
	t.Parallel()
	var status api.Status
	status.Workers.Holds = []api.Intent{{Route: "w1", Hold: api.Hold{Mode: "drain", Reason: "workers roll of /shop"}}}
	ended := api.Roll{Context: "/shop", Run: 42, Workers: []api.RollWorker{{Route: "w1", Stage: api.RollUpdating}}}
	stale := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.Method != http.MethodGet:
			http.Error(w, `{"code": "no_quorum", "detail": "the cluster has no leader"}`, http.StatusServiceUnavailable)
		case r.URL.Path == api.GetStatus.Path:
			json.NewEncoder(w).Encode(status)
		case r.URL.Path == api.ListRolls.Path:
			json.NewEncoder(w).Encode(api.Rolls{Rolls: []api.Roll{ended}})
		default:
			json.NewEncoder(w).Encode(api.Workers{Workers: []api.Worker{}})
		}
	}))
	defer stale.Close()
	runOffline("workers roll --context /shop --resume --dry-run --addr "+stale.Listener.Addr().String()+" -- "+anyProgram()).want(t, 1, "no leader")
}

func TestFailedRollReportsADrainOnlyIfItMayHaveBeenApplied(t *testing.T) {
	t.Parallel()
	for code, advice := range map[string]string{"no_quorum": "Nothing was changed", "outcome_unknown": "Still drained: w1"} {
		var attempts atomic.Int64
		replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == api.ListWorkers.Path:
				json.NewEncoder(w).Encode(api.Workers{Workers: []api.Worker{{Route: "w1", Contexts: []api.Context{{Path: "/shop"}}}}})
			case r.Method == http.MethodGet, strings.HasPrefix(r.URL.Path, api.ListRolls.Path):
				fmt.Fprint(w, "{}")
			case attempts.Add(1) == 1:
				http.Error(w, `{"code": "`+code+`", "detail": "no leader"}`, http.StatusServiceUnavailable)
			default:
				http.Error(w, `{"code": "refused", "detail": "the last worker"}`, http.StatusConflict)
			}
		}))
		defer replica.Close()
		runOffline("workers roll --context /shop --addr "+replica.Listener.Addr().String()+" -- "+anyProgram()).want(t, 1, "no leader; retrying", advice)
	}
}
