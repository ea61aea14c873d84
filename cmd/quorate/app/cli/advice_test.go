package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/testenv"
)

// startFakeReplica serves the admin API of a replica in which the workers w1, w2 and w3 serve
// /shop, and w3 is unreachable. The returned function runs a command against that replica and
// returns the output.
func startFakeReplica(t *testing.T, extra ...fsm.Command) (say func(args ...string) string) {
	t.Helper()
	commands := []fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}}
	for _, name := range []string{"w1", "w2", "w3"} {
		commands = append(commands, historytest.Config(name, "", "http://10.0.1.21:8080"), historytest.Enable(name, "/shop"), historytest.Load(name, 100))
		commands[len(commands)-3].Config.Host = name + ".example"
	}
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 1_000_000, Commands: append(commands, extra...)})
	if err != nil {
		t.Fatal(err)
	}
	table := proxy.TableOf(state)
	table.Node("w3").Doubt("connection refused", false)
	view := clusterstatus.View{Table: table, Probes: map[fsm.JVMRoute]clusterstatus.Probe{"w3": {Unreachable: true}}}
	report := raftnode.Report{Ready: true, Addresses: raftnode.Addresses{Traffic: []string{":80"}}, Unreachable: []fsm.JVMRoute{"w3"}}
	view.Members = []raftnode.Member{{Name: "lb1", Self: true, Reachable: true, Report: report}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any
		switch path := r.URL.Path; {
		case path == "/api/v1/why":
			q := r.URL.Query()
			answer = history.Explain(table, 7, time.UnixMilli(1_000_000), api.WhyRequest{Host: q.Get("host"), Path: q.Get("path"), Cookies: q["cookie"],
				Method: q.Get("method"), Headers: q["header"]},
				&proxy.Config{DisallowedMethods: []string{"TRACE"}}, func(*route.Candidate) {})
		case path == "/api/v1/workers":
			list := stateview.WorkersOf(table, 7, time.UnixMilli(1_000_000))
			list.Workers[0].Reachable = map[string]bool{"lb1": true}
			answer = list
		case path == api.ResolveSelector.Path:
			clitest.ResolveUndeclared(w, r)
			return
		case path == api.GetStatus.Path:
			clitest.Respond(w, r, http.StatusNotFound)
			return
		case strings.HasPrefix(path, "/api/v1/contexts/"):
			answer = api.Drain{Context: "/shop", Idle: 90}
		case r.Method == "DELETE", path == api.ListRollouts.Path:
			answer = struct{}{}
		default:
			name := strings.Split(path, "/")[4]
			drain := api.Drain{Route: name, Idle: 90, Hold: stateview.HoldOf(state.Node(fsm.JVMRoute(name)).Hold)}
			if r.URL.Query().Has("dry_run") {
				drain.Unserved = view.UnservedWithout(fsm.JVMRoute(name), "", "")
			}
			answer = drain
		}
		if err := json.NewEncoder(w).Encode(answer); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(s.Close)
	return func(args ...string) string {
		t.Helper()
		var out bytes.Buffer
		at := slices.Index(args, "--")
		if at < 0 {
			at = len(args)
		}
		if code := run(slices.Insert(args, at, "--addr", s.Listener.Addr().String()), nil, &out, &out); code != 0 {
			t.Errorf("%v: exit %d: %s", args, code, &out)
		}
		return strings.ReplaceAll(out.String(), s.Listener.Addr().String(), "lb1")
	}
}

func operatorCommand(op fsm.Op, worker string) fsm.Command {
	return fsm.Command{Op: op, Origin: fsm.FromOperator, Route: fsm.JVMRoute(worker), By: "ops"}
}

// Output about an unavailable worker states the cause and suggests commands that work in that
// state.
func TestAdviceNamesCauseAndNextCommand(t *testing.T) {
	healthy := startFakeReplica(t)
	held := startFakeReplica(t, operatorCommand(fsm.OpHold, "w1"), operatorCommand(fsm.OpHold, "w2"))
	draining := startFakeReplica(t, operatorCommand(fsm.OpDrain, "w1"))
	closed := startFakeReplica(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: "/shop", By: "ops", Reason: "new version"})
	twice := startFakeReplica(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: "/shop", By: "ops"},
		fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: "/shop", Alias: "a.example", By: "ops"},
		fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: "/shop", Route: "w1", By: "ops"})
	oneHost := startFakeReplica(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: "/shop", Alias: "a.example", By: "ops"})
	shop := historytest.Enable("w2", "/shop")
	shop.Aliases = []string{"www.a.example", "*.b.example"}
	named := startFakeReplica(t, shop)
	for _, c := range []struct {
		say  func(args ...string) string
		args string
		want string
	}{
		{named, "hold --context /shop --alias www.a.exampel", "warning: no worker has registered the alias www.a.exampel for /shop; known names: *.b.example, www.a.example\n"},
		{healthy, "why /shop/a%2Fb", "setting  traffic.path.encoded_slash: "},
		{healthy, "why /shop/ --method TRACE", "setting  traffic.disallowed_methods (TRACE): the request is refused because its method is disallowed\nresult   405, "},
		{healthy, "why /shop/ -H Upgrade:jboss-remoting", "setting  upstream.upgrade.protocols (jboss-remoting): "},
		{healthy, "why /shop/ -H api_key:1", "setting  traffic.underscores_in_headers (api_key): "},
		{healthy, "why /shop/ -H Cookie:JSESSIONID=8F.w2", "JSESSIONID has route w2"},
		{held, "why /shop/", "held on w1, held on w2; the other workers are unreachable; weighted round-robin: w3\n"},
		{held, "why /shop/", "503 unless it responds\nTo end a drain or hold: quorate release w1 w2 --addr lb1\n"},
		{held, "hold w1 w2", "/shop has no other available worker: new sessions will fail, as will the existing sessions on w1\n"},
		{held, "hold w1 w2", "\nTo release: quorate release w2 --addr lb1\n"},
		{held, "release w1 w2", "w2 released: "},
		{held, "workers w1", "No requests are in flight: the worker can be stopped now.\n"},
		{held, "workers remove w1", "register again. Its hold remains in effect.\n"},
		{healthy, "workers remove w1", "or wait until `quorate workers --addr lb1` lists it and run: quorate hold w1 --addr lb1\n"},
		{healthy, "why w1", "w1 is also the name of a worker. To inspect it: quorate workers w1 --addr lb1\n"},
		{closed, "why /shop/a", "hold     /shop is held on all workers, by ops (\"new version\")\n"},
		{closed, "why /shop/a", "To end a drain or hold: quorate release --context /shop --addr lb1\n"},
		{oneHost, "why http://a.example/shop/a", "To end a drain or hold: quorate release --context /shop --alias a.example --addr lb1\n"},
		{closed, "workers", "/shop on all workers: hold by ops (\"new version\").\n  To release: quorate release --context /shop --addr lb1\n"},
		{closed, "workers w1", "hold by ops (\"new version\").\n        To release: quorate release --context /shop --addr lb1\n"},
		{closed, "contexts", "/shop on all workers: hold by ops (\"new version\").\n"},
		{closed, "release --context /shop", "/shop on all workers released: "},
		{closed, "release w1 --context /shop", "/shop of w1 was not held or draining: "},
		{healthy, "release --context /shop", "/shop on all workers was not held or draining: 2 workers accept new sessions.\n"},
		{healthy, "hold --context /shop --alias a.example", "a.example/shop on all workers held: clients receive 503, 0 requests in flight.\nTo release: quorate release --context /shop --alias a.example --addr lb1\n"},
		{closed, "release --context /shpo", "/shpo on all workers was not held or draining: 0 workers accept new sessions.\nHeld or draining: /shop on all workers.\n"},
		{closed, "release w1", "w1 was not held or draining: no enabled application.\nHeld or draining: /shop on all workers.\n"},
		{twice, "release --context /shop", " new sessions.\nAlso released: a.example/shop on all workers.\n"},
		{twice, "release --context /shop --alias b.example", "was not held or draining: 0 workers accept new sessions.\nHeld or draining: /shop on all workers, a.example/shop on all workers.\n"},
		{healthy, "drain --context /shop --no-wait", "/shop on all workers is draining: no new sessions, 0 requests in flight.\nTo release: quorate release --context /shop --addr lb1\n"},
		{draining, "why /shop/ --cookie JSESSIONID=8F.w1", "route    w1 is draining and keeps its existing sessions\n"},
		{draining, "workers w1", "Drained: the worker can be stopped now. Idle for 1m30s.\n"},
	} {
		if got := c.say(strings.Fields(c.args)...); !strings.Contains(got, c.want) {
			t.Errorf("%s says\n%s\nwant %s", c.args, got, c.want)
		}
	}
	for _, args := range []string{"why /shop/", "why /shop/ --cookie JSESSIONID=8F.w1"} {
		if got := draining(strings.Fields(args)...); strings.Contains(got, "quorate release") {
			t.Errorf("%s names a release, though w2 serves users:\n%s", args, got)
		}
	}
	for _, host := range []string{"WWW.a.example", "x.b.example"} {
		if got := named("hold", "--context", "/shop", "--alias", host); strings.Contains(got, "no worker") {
			t.Errorf("a worker has the host %s, but hold says\n%s", host, got)
		}
	}
	if got := healthy("hold", "w1"); strings.Contains(got, "warning") {
		t.Errorf("w2 is usable, but hold w1 says\n%s", got)
	}
}

// An application is held on all workers only if the arguments explicitly request that.
func TestHoldValidatesArguments(t *testing.T) {
	page := filepath.Join(t.TempDir(), "sorry.html")
	if err := os.WriteFile(page, []byte("<p>$nobody"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"hold"}, "specify a WORKER, --domain NAME, --zone NAME, or --context PATH for an application on all workers"},
		{[]string{"release", "--alias", "a.example"}, "specify a WORKER, --domain NAME, --zone NAME, or --context PATH"},
		{[]string{"hold", "", "--context", "/shop"}, "the worker name is empty"},
		{[]string{"drain", "w1", "--domain", "blue"}, "--domain"},
		{[]string{"hold", "w1", "--alias", "a.example"}, "--alias requires --context"},
		{[]string{"hold", "w1", "--context", "/shop", "--page", "back soon"}, "--page cannot be used with a WORKER"},
		{[]string{"hold", "--context", "/shop", "--page", "missing.html"}, "missing.html: no such file"},
		{[]string{"hold", "--context", "/shop", "--page", page}, "unknown variable $nobody"},
	} {
		var out bytes.Buffer
		if code := run(append(c.args, "--addr", "127.0.0.1:1"), nil, &out, &out); code != 2 || !strings.Contains(testenv.WithUnixErrors(out.String()), c.want) {
			t.Errorf("%q: exit %d, %s\nwant %s", c.args, code, &out, c.want)
		}
	}
}

func TestDrainedWorkerMayStop(t *testing.T) {
	drain := &api.Hold{Mode: "drain"}
	for want, now := range map[string]api.Drain{
		"Do not stop the worker yet: 2 requests in flight.":                           {Hold: drain, InFlight: 2, Idle: 100},
		"Do not stop the worker yet: lb2 may still send requests to it.":              {Hold: drain, Unconfirmed: []string{"lb2"}, Idle: 100},
		"Idle for 20s. After 1m the worker is considered drained and can be stopped.": {Hold: drain, Idle: 20},
	} {
		if got := view.WorkerStopAdvice(now); got != want {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}

// Durations such as "5m ago" are relative to the requested time, not to the last change before it.
func TestReplayStateAgesAreRelativeToRequestedTime(t *testing.T) {
	p := historytest.New(t)
	p.Add(2, "20:00:00", historytest.Config("w1", "", "ajp://10.0.1.21:8009"), historytest.Load("w1", 50))
	p.Add(3, "20:00:02", operatorCommand(fsm.OpHold, "w1"))
	dir := p.Close()
	for at, want := range map[string]string{
		"2026-11-24T20:01:13Z": "by ops 1m11s ago",
		"2026-11-24T19:00Z":    "\n  Earliest available point in time: --at 2026-11-24T20:00:00Z\n",
	} {
		var out bytes.Buffer
		run([]string{"replay", "state", "--dir", dir, "--at", at}, nil, &out, &out)
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: %s\nwant %s", at, &out, want)
		}
	}
}

// The event for a hold that is limited to one alias shows that alias.
func TestEventsShowAliasOfHold(t *testing.T) {
	for _, c := range []struct {
		e    api.Event
		want string
	}{
		{api.Event{Op: "HOLD", Context: "/shop", Alias: "a.example", Detail: `"new version"`}, `only a.example: "new version"`},
		{api.Event{Op: "RELEASE", Context: "/shop", Alias: "a.example"}, "only a.example"},
		{api.Event{Op: "HOLD", Context: "/shop", Detail: `"new version"`}, `"new version"`},
		{api.Event{Op: "ENABLE", Route: "w1", Context: "/shop", Alias: "localhost", Detail: "localhost"}, "localhost"},
	} {
		if got := view.DetailOf(&c.e); got != c.want {
			t.Errorf("%+v: %s, want %s", c.e, got, c.want)
		}
	}
}
