package fsm

import (
	"fmt"
	"slices"
	"testing"
)

// restoreCommands returns the commands that restore a backup into s if no worker is running.
func restoreCommands(s, backup *State) []Command {
	return s.PlanRestore(backup, func(JVMRoute) bool { return false }).Commands
}

// Running workers keep their current registration and receive the holds from the backup.
func TestRestorePreservesRunningWorkers(t *testing.T) {
	register := func(s *State, route JVMRoute, port int, paths ...Path) *State {
		s, _ = mustApply(t, s, Entry{Schema: 1, Time: s.Time() + 1, Commands: []Command{
			{Op: OpConfig, Route: route, Config: &NodeConfig{Type: "http", Host: "10.0.0.1", Port: port}, Gone: []JVMRoute{route}},
			{Op: OpEnable, Route: route, Aliases: []string{"localhost"}, Contexts: paths},
		}})
		return s
	}
	then := register(register(register(New(), "moved", 8001, "/a"), "gone", 8002, "/a"), "same", 8003, "/a")
	then = register(then, "renamed", 9002, "/c") // in the current state, the worker "young" has this address
	for _, route := range []JVMRoute{"moved", "renamed"} {
		then, _ = mustApply(t, then, Entry{Schema: 1, Time: then.Time(), Commands: []Command{{Op: OpHold, Origin: FromOperator, Route: route, By: "ops"}}})
	}
	now := register(register(register(raisedState(t, MinSchema), "moved", 9001, "/a", "/b"), "young", 9002, "/c"), "same", 8003, "/a")
	lives := func(r JVMRoute) bool { return r != "gone" && r != "renamed" }
	cmds := now.PlanRestore(then, lives).Commands
	for i := range cmds {
		cmds[i].Origin = FromOperator
	}
	next, _ := mustApply(t, now, Entry{Schema: now.Schema(), Time: now.Time(), Commands: cmds})
	for route, port := range map[JVMRoute]int{"moved": 9001, "young": 9002, "same": 8003, "gone": 8002} {
		if n := next.registeredNode(route); n == nil || n.Config.Port != port {
			t.Errorf("%s: %+v, want port %d", route, n, port)
		}
	}
	if n := next.registeredNode("moved"); n == nil || n.Hold.Mode != HoldAll || n.Context("", "/b") == nil {
		t.Errorf("moved: %+v, want it held, and with /b", n)
	}
	if next.registeredNode("renamed") != nil || next.Intent("renamed") == nil {
		t.Errorf("renamed: %+v, want it away and held", next.Node("renamed"))
	}
	if left := next.PlanRestore(then, lives).Commands; len(left) > 0 {
		t.Errorf("left to do: %+v", left)
	}
}

// Restoring a schema version 1 backup does not restore the lower default limits of that version.
func TestRestoreIgnoresSchema1DefaultLimits(t *testing.T) {
	settings := DefaultSettings()
	now, _ := mustApply(t, New(), Entry{Schema: 1, Commands: []Command{{Op: OpSchema, Version: MinSchema, Settings: &settings}}})
	if cmds := restoreCommands(now, New()); len(cmds) > 0 {
		t.Errorf("%+v", *cmds[0].Settings)
	}
}

// One entry is enough to restore 1,000 workers with 50 contexts each.
func TestLargeStateIsOneEntry(t *testing.T) {
	then := New()
	for w := range 1000 {
		route := JVMRoute(fmt.Sprintf("app-%d", w))
		var paths []Path
		for p := range 50 {
			paths = append(paths, Path(fmt.Sprintf("/application-%d", p)))
		}
		then, _ = mustApply(t, then, Entry{Schema: 1, Time: int64(w), Commands: []Command{
			{Op: OpConfig, Route: route, Config: &NodeConfig{Type: "ajp", Host: fmt.Sprintf("10.0.%d.%d", w/250, w%250), Port: 8009}},
			{Op: OpEnable, Route: route, Aliases: []string{"localhost", "shop.example.com"}, Contexts: paths},
		}})
	}
	cmds := restoreCommands(raisedState(t, SchemaVersion), then)
	if parts := Parts(cmds); len(parts) != 1 {
		t.Errorf("%d commands make %d entries, want 1", len(cmds), len(parts))
	}
	b, err := EncodeEntry(Entry{Schema: SchemaVersion, Commands: cmds})
	t.Logf("figure: 1,000 workers × 50 contexts are put back by %d commands in one entry of %d KiB, %v", len(cmds), len(b)>>10, err)
	for range 3 {
		cmds = append(cmds, cmds...)
	}
	total := 0
	for _, part := range Parts(cmds) {
		if _, err := EncodeEntry(Entry{Schema: SchemaVersion, Commands: part}); err != nil {
			t.Error(err)
		}
		total += len(part)
	}
	if total != len(cmds) {
		t.Errorf("%d commands in the parts, want %d", total, len(cmds))
	}
}

// applyAccepted applies commands in one entry, and fails if any of them is rejected.
func applyAccepted(t *testing.T, s *State, cmds ...Command) *State {
	t.Helper()
	next, results := mustApply(t, s, Entry{Schema: s.Schema(), Time: s.Time(), Commands: cmds})
	for i := range cmds {
		if results[i].Code != OK {
			t.Fatalf("%+v: %s", cmds[i], results[i].Mess)
		}
	}
	return next
}

func startWorker(route JVMRoute, domain, cookie string) []Command {
	return []Command{
		{Op: OpConfig, Origin: FromWorker, Route: route, Config: &NodeConfig{Type: "http", Host: string(route), Port: 8080, Domain: domain, Cookie: cookie}},
		{Op: OpEnable, Origin: FromWorker, Route: route, Aliases: []string{"localhost"}, Contexts: []Path{"/app"}},
		{Op: OpStatus, Origin: FromWorker, Route: route, Load: 50},
	}
}

// forRecentSchemas runs a test in each schema version that a running cluster can have. The restore
// callback treats all registered workers as running, and expects that nothing is skipped.
func forRecentSchemas(t *testing.T, test func(t *testing.T, empty *State, restore func(now, backup *State, changes ...string) *State)) {
	for _, version := range []uint16{MinSchema, SchemaVersion} {
		t.Run(fmt.Sprint("schema", version), func(t *testing.T) {
			test(t, raisedState(t, version), func(now, backup *State, changes ...string) *State {
				t.Helper()
				plan := now.PlanRestore(backup, func(JVMRoute) bool { return true })
				if !slices.Equal(plan.Changes, changes) || len(plan.Skipped) > 0 {
					t.Errorf("changes %q, want %q; skipped %q", plan.Changes, changes, plan.Skipped)
				}
				return applyAccepted(t, now, plan.Commands...)
			})
		})
	}
}

func TestRestoreKeepsSessionCookieOfRunningWorkers(t *testing.T) {
	forRecentSchemas(t, func(t *testing.T, empty *State, restore func(now, backup *State, changes ...string) *State) {
		backup := applyAccepted(t, empty, startWorker("retired", "", "JSESSIONID")...)
		now := applyAccepted(t, empty, startWorker("w1", "", "SHOPID")...)
		if cookie := restore(now, backup, "+ retired  http://retired:8080").Balancer("mycluster").Cookie; cookie != "SHOPID" {
			t.Errorf("the balancer's cookie is %s", cookie)
		}
	})
}

func TestRestoreHoldsContextDuringRedeployment(t *testing.T) {
	forRecentSchemas(t, func(t *testing.T, empty *State, restore func(now, backup *State, changes ...string) *State) {
		start := startWorker("w1", "", "")
		running := applyAccepted(t, empty, start...)
		backup := applyAccepted(t, running, Command{Op: OpHold, Route: "w1", Context: "/app"})
		now := applyAccepted(t, running, Command{Op: OpRemove, Route: "w1", Aliases: []string{"localhost"}, Contexts: []Path{"/app"}})
		deployed := applyAccepted(t, restore(now, backup, "~ w1  hold /app"), start[1])
		if c := deployed.Node("w1").Context("", "/app"); c.Hold.Mode != HoldAll {
			t.Errorf("after the deployment: %+v", c)
		}
	})
}

func TestRestoreKeepsDomainOfStoppedWorker(t *testing.T) {
	forRecentSchemas(t, func(t *testing.T, empty *State, restore func(now, backup *State, changes ...string) *State) {
		backup := applyAccepted(t, empty, append(startWorker("w1", "east", ""), Command{Op: OpHold, Route: "w1"}, Command{Op: OpRemove, Route: "w1", Whole: true})...)
		now := applyAccepted(t, backup, Command{Op: OpRelease, Route: "w1"})
		if domain, _ := restore(now, backup, "~ w1  hold").Remembered("w1"); domain != "east" {
			t.Errorf("the remembered domain is %q", domain)
		}
	})
}

// A worker that is not registered during the restore may run at another address than in the backup.
func TestRestoredWorkerIsAskedToRegisterAgain(t *testing.T) {
	empty, start := raisedState(t, SchemaVersion), startWorker("w1", "", "")
	restored := applyAccepted(t, empty, restoreCommands(empty, applyAccepted(t, empty, start...))...)
	asked, first := Preview(restored, start[2])
	if _, second := Preview(asked, start[2]); restored.Node("w1").Load != 50 || first.Code != Mem || second.Code != OK {
		t.Errorf("load %d, first STATUS %v, second STATUS %v", restored.Node("w1").Load, first.Code, second.Code)
	}
}

func TestRestoreCreatesBalancersInOrder(t *testing.T) {
	empty, production, test := raisedState(t, SchemaVersion), startWorker("w1", "", ""), startWorker("w2", "", "")
	test[0].Config.Balancer = "test"
	backup := applyAccepted(t, empty, slices.Concat(production, test, []Command{{Op: OpRemove, Route: "w1", Whole: true}}, production)...)
	if first := applyAccepted(t, empty, restoreCommands(empty, backup)...).Balancers()[0]; first.Name != "mycluster" {
		t.Errorf("the first balancer is %s", first.Name)
	}
}

func TestRestoreReportsWhatItSkips(t *testing.T) {
	empty, oneWorker := raisedState(t, SchemaVersion), DefaultSettings()
	oneWorker.MaxWorkers = 1
	backup := applyAccepted(t, empty, append(startWorker("w1", "", ""), Command{Op: OpSettings, Settings: &oneWorker})...)
	sameAddress := startWorker("w2", "", "")
	sameAddress[0].Config.Host = "w1"
	for want, start := range map[string][]Command{
		"worker w1: its address belongs to the running worker w2":                  sameAddress,
		"worker w1: Can't update or insert node: shared.limits.workers is reached": startWorker("w2", "", ""),
	} {
		if got := applyAccepted(t, empty, start...).PlanRestore(backup, func(JVMRoute) bool { return true }).Skipped; !slices.Equal(got, []string{want}) {
			t.Errorf("skipped %q, want %q", got, want)
		}
	}
}

func TestRestorePreviewListsDeletedCertificates(t *testing.T) {
	l := newACMELog(t)
	l.apply(fullACMERecord("a.example").WriteCommand(""))
	if changes := upgraded(l.state).PlanRestore(raisedState(t, 4), nil).Changes; !slices.Contains(changes, "- certificate of a.example") {
		t.Errorf("changes: %q", changes)
	}
}

// Earlier schema versions ignore Gone in these commands.
func TestHoldOfAbsentWorkerRequiresSchema5(t *testing.T) {
	for _, op := range []Op{OpDrain, OpHold, OpWeight} {
		for version, want := range map[uint16]Code{4: Mem, 5: OK} {
			if _, r := Preview(raisedState(t, version), Command{Op: op, Origin: FromOperator, Route: "w1", Gone: []JVMRoute{"w1"}}); r.Code != want {
				t.Errorf("%v in version %d: %v", op, version, r.Code)
			}
		}
	}
}

func TestRequestedRegistrationRejectsTheNextStatus(t *testing.T) {
	s := deployment(t, SchemaVersion, "blue1")
	s = mustAccept(t, s, RequestRegistration(s.Node("blue1")))
	if _, r := Preview(s, Command{Op: OpStatus, Origin: FromWorker, Route: "blue1", Load: 100}); r.Code == OK {
		t.Error("the STATUS was accepted")
	}
}
