package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/status/stateview"
	"github.com/quorate/quorate/proxy"
)

// While a standby worker is available, draining another worker does not cause requests to fail, so
// no command may warn that it does. This also holds for older replicas, which do not send the
// "usable" field.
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
	ask := func(older bool, extra ...fsm.Command) (contexts, workers, drain string) {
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
		if older {
			list = regexp.MustCompile(`,"usable":(true|false)`).ReplaceAll(list, nil)
		}
		if strings.Contains(string(list), `"usable"`) == older {
			t.Fatalf("the answer is not that of the version: %s", list)
		}
		replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == "POST" {
				drain := admin.Drain{Route: "app-1"}
				if workers := stateview.WorkersOf(proxy.TableOf(state), 1, time.UnixMilli(state.Time())); r.URL.Query().Has("dry_run") {
					drain.Unserved = workers.Without("app-1", "", "")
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
	for what, older := range map[string]bool{"this version": false, "older version": true} {
		contexts, workers, drain := ask(older, drained)
		if !strings.Contains(contexts, "1 context, 1 accepting new sessions.") || !strings.Contains(contexts, "app-2: load factor 0: new sessions only if no other worker is available") {
			t.Errorf("%s: contexts says\n%s", what, contexts)
		}
		if !strings.Contains(workers, "2 workers, 1 available.") {
			t.Errorf("%s: workers says\n%s", what, workers)
		}
		if strings.Contains(drain, "warning") {
			t.Errorf("%s: drain says\n%s", what, drain)
		}

		// Once the standby worker has stopped the context, drain must print the warning.
		gone := fsm.Command{Op: fsm.OpStop, Origin: fsm.FromWorker, Route: "app-2", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}}
		if _, _, drain := ask(older, drained, gone); !strings.Contains(drain, warning) {
			t.Errorf("%s: with the standby worker stopped drain says\n%s", what, drain)
		}
	}
}
