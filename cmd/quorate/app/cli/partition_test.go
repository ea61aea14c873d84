package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
)

func TestStatusDoesNotAdviseRemovingAWorkerBehindAPartition(t *testing.T) {
	s := &api.Status{Workers: api.WorkerSums{Unasked: []string{"lb3"}, Trouble: []api.WorkerTrouble{{Route: "w1", Status: "unreachable"}}}}
	var out strings.Builder
	printStatus(&out, s, nil, time.Now(), false)
	if text := out.String(); !strings.Contains(text, "Check the network to lb3") || strings.Contains(text, "quorate workers remove") {
		t.Error(text)
	}
}

func TestDrainFailsIfTheWorkerExpiresDuringAPartition(t *testing.T) {
	for partitioned, wantCode := range map[string]int{`["lb3"]`: 1, `[]`: 0} {
		replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodPost {
				http.Error(w, `{"code": "not_found", "detail": "no worker"}`, http.StatusNotFound)
				return
			}
			fmt.Fprintf(w, `{"route": "w1", "hold": {"mode": "drain"}, "partitioned": %s}`, partitioned)
		}))
		defer replica.Close()
		got := runOffline("drain w1 --timeout 1m --addr " + replica.URL)
		if got.code != wantCode || strings.Contains(got.stderr, "removed, but lb3") != (wantCode == 1) {
			t.Errorf("partitioned %s: %+v", partitioned, got)
		}
	}
}

func TestApplicationDrainWaitsWhileAPartitionedReplicaIsSilent(t *testing.T) {
	for silent, wantCode := range map[string]int{`["lb3"]`: 1, `[]`: 0} {
		replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				fmt.Fprint(w, `{"hold": {"mode": "drain"}, "silent": ["lb3"], "partitioned": ["lb3"]}`)
				return
			}
			fmt.Fprintf(w, `{"hold": {"mode": "drain"}, "idle": 3600, "silent": %s}`, silent)
		}))
		defer replica.Close()
		runOffline("drain --context /shop --timeout 1s --addr "+replica.URL).want(t, wantCode)
	}
}

func TestStatusDoesNotAdviseRemovingAnAwaitedWorker(t *testing.T) {
	s := &api.Status{Workers: api.WorkerSums{Trouble: []api.WorkerTrouble{{Route: "w1", Status: "unreachable", Awaited: true}}}}
	var out strings.Builder
	printStatus(&out, s, nil, time.Now(), false)
	if text := out.String(); !strings.Contains(text, "  A running worker returns") || strings.Contains(text, "quorate workers remove") {
		t.Error(text)
	}
}
