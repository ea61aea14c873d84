package fsm

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

// runCookieScript applies steps such as "a=X" for a CONFIG of the worker a with the cookie X, and returns
// the last result. The state passes through a snapshot after every second step.
func runCookieScript(t *testing.T, s *State, script string) (*State, Result) {
	t.Helper()
	var results []Result
	for i, step := range strings.Fields(script) {
		step, kind, _ := strings.Cut(step, ":")
		name, cookie, _ := strings.Cut(step, "=")
		cfg := &NodeConfig{Balancer: "main", Type: "http", Host: name, Port: 8080, Cookie: cookie}
		c := Command{Op: OpConfig, Origin: FromWorker, Route: JVMRoute(name), Config: cfg}
		switch kind {
		case "agent":
			cfg.KeepsBalancer = true
		case "static":
			cfg.Fixed, c.Origin = true, FromOperator
		case "retries":
			cfg.MaxAttempts = 3
		case "elsewhere":
			cfg.Balancer = "other"
		case "leaves":
			c = Command{Op: OpRemove, Origin: FromWorker, Route: c.Route, Whole: true}
		case "expires":
			c = Command{Op: OpExpire, Route: c.Route}
		case "finalize":
			c = Command{Op: OpSchema, Version: majoritySchema}
		}
		s, results = mustApply(t, s, Entry{Schema: s.Schema(), Time: s.Time() + 1, Commands: []Command{c}})
		if results[0].Code != OK {
			t.Fatalf("%s: %s", step, results[0].Mess)
		}
		checkState(t, s)
		if i%2 == 1 {
			s, _ = ReadSnapshot(bytes.NewReader(snapshotBytes(t, s))) // checkState has checked the error
		}
	}
	return s, results[0]
}

func TestBalancerFollowsItsWorkers(t *testing.T) {
	for _, c := range []struct {
		name         string
		schema       uint16
		script, want string
	}{
		{"one odd worker", 7, "a=X b=X c=Y", "X"},
		{"the odd worker came first", 7, "c=Y a=X b=X", "X"},
		{"each field on its own", 7, "c=Y a=X b=X:retries", "X"},
		{"a repeated CONFIG counts once", 7, "a=Y b=X b=X", "Y"},
		{"a tie without the current value", 7, "a=Z b=Y c=X a:leaves", "X"},
		{"half of a roll", 7, "a=X b=X a:leaves a=Y", "X"},
		{"the last old worker stops", 7, "a=X b=X a:leaves a=Y b:leaves", "Y"},
		{"a roll by crashes", 7, "a=X b=X a=Y b=Y", "Y"},
		{"an expiry", 7, "a=X b=Y a:expires", "Y"},
		{"a move to another balancer", 7, "a=X b=Y a=X:elsewhere", "Y"},
		{"no worker is left", 7, "a=X a:leaves", "X"},
		{"agents yield", 7, "a=X:agent b=X:agent c=Y", "Y"},
		{"only an agent is left", 7, "a=X:agent c=Y c:leaves", "X"},
		{"static workers yield", 7, "a:static b:static c=Y", "Y"},
		{"only a static worker is left", 7, "a:static c=Y c:leaves", "JSESSIONID"},
		{"before finalizing", 6, "a=X b=X c=Y c:leaves", "Y"},
		{"finalizing", 6, "a=X b=X c=Y :finalize", "X"},
	} {
		s, _ := runCookieScript(t, raisedState(t, c.schema), c.script)
		if got := s.Balancer("main").Cookie; got != c.want {
			t.Errorf("%s: the cookie is %q, want %q", c.name, got, c.want)
		}
	}
}

func TestChangeOfBalancerSettingsIsReported(t *testing.T) {
	_, r := runCookieScript(t, raisedState(t, 7), "a=X b=Y:retries a:leaves")
	want := Event{Op: EventBalancer, Detail: `main: StickySessionCookie "X" -> "Y", Maxattempts 0 -> 3`}
	if !slices.Contains(r.Events, want) || !slices.Contains(r.Balancers, "main") {
		t.Errorf("the result is %+v", r)
	}
}

func TestEveryBalancerSettingFollowsTheWorkers(t *testing.T) {
	s, _ := runCookieScript(t, raisedState(t, 7), "a=X")
	want := Balancer{"main", 0, true, true, true, "Y", "y", 1, 2}
	s = mustAccept(t, s, Command{Op: OpConfig, Route: "a", Config: new(s.Node("a").Config.withSessions(&want))})
	if got := *s.Balancer("main"); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestRestoreKeepsTheWinnerOfATie(t *testing.T) {
	backup, _ := runCookieScript(t, raisedState(t, 7), "a=X b=Y")
	s, _ := runCookieScript(t, upgraded(backup), "c=X a:leaves")
	if got := s.PreviewAll(restoreCommands(s, backup)).Balancer("main").Cookie; got != "X" {
		t.Errorf("the cookie is %q", got)
	}
}
