package server

import (
	"bytes"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/testutil/testenv"
	"github.com/quorate/quorate/raftnode"
)

// The process log shows which shared keys an operator changed, down to the individual rule.
func TestSettingsAreLogged(t *testing.T) {
	settings := func(status int) *fsm.Settings {
		s := fsm.DefaultSettings()
		s.Rules = []fsm.Rule{{PathPrefix: "/a", Action: "reject", Status: 403}, {PathPrefix: "/b", Action: "reject", Status: status}}
		return &s
	}
	commands := []fsm.Command{{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion}}
	for _, status := range []int{403, 410} {
		commands = append(commands, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, By: "ops", Replica: "lb1", Settings: settings(status)})
	}
	state, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Commands: commands})
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for _, v := range results[2].Events {
		logEvent(slog.New(slog.NewTextHandler(&b, nil)), state, raftnode.Applied{Index: 7, State: state}, &commands[2], v)
	}
	if want := `msg="shared keys changed" what="rules 2 -> 2 (rules[1]: status)" by=ops via=lb1 index=7`; !strings.Contains(b.String(), want) {
		t.Errorf("the log has %q, want %s", b.String(), want)
	}
}

func TestRefusalEndsWhenTheRegistrationIsApplied(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s, stop := startStandalone(t, t.TempDir(), new(bytes.Buffer))
	defer stop()
	request, err := http.NewRequest("CONFIG", "http://"+s.addresses.MCMP[0], strings.NewReader("JVMRoute=w1&Port=0"))
	if err != nil {
		t.Fatal(err)
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if got := s.workers.list().Refused; len(got) != 1 {
		t.Fatalf("after the invalid message: %+v", got)
	}
	// The command bypasses the MCMP server, like one that another replica has received.
	registration := fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Source: "127.0.0.1", Config: &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 1}}
	if _, _, err := s.replica.Propose(t.Context(), registration); err != nil {
		t.Fatal(err)
	}
	if got := s.mcmp.Refused(); len(got) > 0 {
		t.Errorf("after the registration: %+v", got)
	}
}

func TestOnlyLoadFactorsThatChangeTheServiceAreLoggedAtInfo(t *testing.T) {
	config := fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Host: "a", Port: 80, Type: "http"}}
	state, _ := fsm.Preview(fsm.New(), config)
	var logged []int
	for _, load := range []int{80, 40, 0, 30, 20, -1} {
		c := fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: "w1", Load: load}
		next, result := fsm.Preview(state, c)
		var b bytes.Buffer
		logEvent(slog.New(slog.NewTextHandler(&b, nil)), state, raftnode.Applied{State: next}, &c, result.Events[0])
		if b.Len() > 0 {
			logged = append(logged, load)
		}
		state = next
	}
	if !slices.Equal(logged, []int{80, 0, 30, -1}) {
		t.Errorf("logged %v", logged)
	}
}
