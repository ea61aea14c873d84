package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
)

// While a standby worker is available, draining another worker does not cause requests to fail, so
// no command may warn that it does.
func TestStandbyCountsAsAvailable(t *testing.T) {
	register := func(route string, load int) []fsm.Command {
		name := fsm.JVMRoute(route)
		config := &fsm.NodeConfig{Balancer: "mycluster", Type: "http", Host: route + ".example", Port: 8080, MaxAttempts: 1}
		return []fsm.Command{
			{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: name, Config: config},
			{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: name, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
			{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: name, Load: load},
		}
	}
	ask := func(extra ...fsm.Command) (contexts, workers, drain string) {
		t.Helper()
		commands := append(append(register("app-1", 100), register("app-2", 0)...), extra...)
		state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 1_000_000, Commands: commands})
		if err != nil {
			t.Fatal(err)
		}
		list, err := json.Marshal(stateview.WorkersOf(proxy.TableOf(state), 1, time.UnixMilli(state.Time())))
		if err != nil {
			t.Fatal(err)
		}
		replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == "POST" {
				drain := api.Drain{Route: "app-1"}
				if r.URL.Query().Has("dry_run") {
					drain.Unserved = clusterstatus.View{Table: proxy.TableOf(state)}.UnservedWithout("app-1", "", "")
				}
				_ = json.NewEncoder(w).Encode(drain)
				return
			}
			_, _ = w.Write(list)
		}))
		defer replica.Close()
		say := func(args ...string) string {
			var out, errs bytes.Buffer
			if code := run(append(args, "--addr", replica.Listener.Addr().String()), nil, &out, &errs); code != 0 {
				t.Errorf("%v: exit %d: %s", args, code, &errs)
			}
			return out.String() + errs.String()
		}
		return say("contexts"), say("workers"), say("drain", "app-1", "--no-wait")
	}
	const warning = "/shop has no other available worker: new sessions will fail"
	drained := fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "app-1", By: "ops"}
	contexts, workers, drain := ask(drained)
	if !strings.Contains(contexts, "1 context, 1 accepting new sessions.") || !strings.Contains(contexts, "app-2: load factor 0: new sessions only if no other worker is available") {
		t.Errorf("contexts says\n%s", contexts)
	}
	if !strings.Contains(workers, "2 workers, 1 available.") {
		t.Errorf("workers says\n%s", workers)
	}
	if strings.Contains(drain, "warning") {
		t.Errorf("drain says\n%s", drain)
	}

	// Once the standby worker has stopped the context, drain must print the warning.
	gone := fsm.Command{Op: fsm.OpStop, Origin: fsm.FromWorker, Route: "app-2", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}}
	if _, _, drain := ask(drained, gone); !strings.Contains(drain, warning) {
		t.Errorf("with the standby worker stopped drain says\n%s", drain)
	}
}
