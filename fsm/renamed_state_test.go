package fsm

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// reverseOrder gives pseudonyms to the names a and b that sort the other way round.
func reverseOrder(_, old string) string {
	return strings.NewReplacer("a", "y", "b", "x").Replace(old)
}

func TestRenamedStateEqualsTheResultOfTheRenamedLog(t *testing.T) {
	settings := DefaultSettings()
	settings.DefaultBalancer = "pool"
	settings.FloatingIPs = []string{"a", "b"}
	rollout := Rollout{Path: "/a", Balancer: "pool", NewWorkers: []JVMRoute{"wa"}, Plan: DefaultRolloutPlan()}
	commands := []Command{{Op: OpSettings, Settings: &settings}}
	commands = append(commands, workerCommands("wa", "pool", "a.test", 100, "/a", "/b")...)
	commands = append(commands, workerCommands("wb", "pool", "*", 100, "/a")...)
	commands = append(commands,
		rollout.Command(RolloutStart, Figures{}),
		Command{Op: OpDrain, Route: "wa", Context: "/a", By: "a", Reason: "b"},
		Command{Op: OpHold, Route: "wa", Context: "/b"},
		Command{Op: OpHold, Context: "/a/a", Page: "a"},
		Command{Op: OpHold, Context: "/a/b"},
		Command{Op: OpToken, By: "b", Token: &Token{Name: "a", Role: "view"}},
		rollOf(1, "a.test", "wa", "wb").StartCommand(0),
		loseCommand(scope{path: "/a", balancer: "pool"}, "a"),
		FloatingIP{Address: "a"}.AssignCommand("a"),
		FloatingIP{Address: "b"}.AssignCommand("b"))
	empty := raisedState(t, SchemaVersion)
	renamedLog := Entry{Commands: commands}.Renamed(reverseOrder)
	got, want := mustAccept(t, empty, commands...).Renamed(reverseOrder), mustAccept(t, empty, renamedLog.Commands...)
	if got.Hash() != want.Hash() || got.Rollout("/y") == nil || got.Tokens()[0].Name != "y" {
		t.Errorf("got\n%swant\n%s", printState(got), printState(want))
	}
	if r := got.Roll("/shop", "y.test"); r == nil || r.Worker("wx") == nil || r.Worker("wy") == nil {
		t.Errorf("the rolling deployment is %+v", r)
	}
}

func TestSchema5ArchiveMasksQueriesAndHealthCheckHeaders(t *testing.T) {
	settingsOf := func(query, header string) *Settings {
		return &Settings{
			Rules:        []Rule{{Auth: Auth{URL: "http://sso/?" + query}, RewriteQuery: new(query + "&token=$1")}},
			Applications: []Application{{HealthCheck: HealthCheck{Headers: []Header{{"X-Key", header}}}}},
		}
	}
	got, want := masking5.maskSettings(settingsOf("key=1&q=2", "1")), settingsOf("key=*&q=2", "*")
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestStoredRolloutMustHaveAKnownStateAndStep(t *testing.T) {
	for _, c := range []struct {
		state RolloutState
		step  int
		want  error
	}{{RolloutRolledBack, 1, nil}, {RolloutRolledBack + 1, 0, canonical.ErrNotCanonical}, {0, -1, canonical.ErrNotCanonical}, {0, 2, canonical.ErrNotCanonical}} {
		var w canonical.Writer
		(&Rollout{State: c.state, Step: c.step, Plan: RolloutPlan{Steps: []int{100}}}).write(&w)
		err := canonical.DecodeExactly(w.Buffer, new(Rollout).read)
		if !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
