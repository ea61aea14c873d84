package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestDrainOfSeveralWorkersNeedsAllIdleAtOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		busyPolls int32 // of w1, which is idle at first
		wantCode  int
	}{"becomes idle again": {1, 0}, "stays busy": {1000, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var polls atomic.Int32
			replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				isBusy := r.Method == http.MethodPost
				if strings.Contains(r.URL.Path, "/w1/") {
					isBusy = r.Method == http.MethodGet && polls.Add(1) <= c.busyPolls
				}
				idle := 3600
				if isBusy {
					idle = 0
				}
				fmt.Fprintf(w, `{"hold": {"mode": "drain"}, "idle": %d}`, idle)
			}))
			defer replica.Close()
			timeout := map[int]string{0: "1m", 1: "2s"}[c.wantCode]
			runOffline("drain w1 w2 --timeout "+timeout+" --addr "+replica.URL).want(t, c.wantCode)
			if polls.Load() == 0 {
				t.Error("w1 was not checked again")
			}
		})
	}
}

func TestDrainFailsIfItsHoldIsRefused(t *testing.T) {
	idle := api.Drain{Hold: &api.Hold{Mode: "drain"}, Idle: 120}
	runStubbed(t, []stubbedCommand{
		{"drain w1 --then hold", clitest.Stubs{clitest.On(api.DrainWorker, idle), clitest.On(api.GetWorkerDrain, idle)}, 1, "quorate: hold: lb1: refused\n"},
	})
}
