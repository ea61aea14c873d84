package localstate

import (
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// stateAfter returns a state without a cluster ID, after steps in the format of commandsOf.
func stateAfter(steps ...string) *fsm.State {
	s := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}})
	for _, step := range steps {
		s = s.PreviewAll(commandsOf(strings.Fields(step)))
	}
	return s
}

func TestSameInstanceComparesTheWholeAddress(t *testing.T) {
	n := &fsm.Node{Config: fsm.NodeConfig{Type: "http", Host: "app", Port: 80}}
	for other, want := range map[fsm.NodeConfig]bool{
		{Type: "http", Host: "APP", Port: 80, Domain: "east"}: true,
		{Type: "ajp", Host: "app", Port: 80}:                  false,
		{Type: "http", Host: "web", Port: 80}:                 false,
		{Type: "http", Host: "app", Port: 81}:                 false,
	} {
		if got := SameInstance(n, &fsm.Node{Config: other}); got != want {
			t.Errorf("%+v: got %t", other, got)
		}
	}
	if SameInstance(n, nil) || SameInstance(nil, n) {
		t.Error("a missing registration is the same instance")
	}
}

func TestWorkerIsProvisionalUntilItsAddressAndALoadFactorAreStored(t *testing.T) {
	for _, c := range []struct {
		stored, local string
		want          bool
	}{
		{"UP w2 1", "UP w1 1", true},
		{"UP w1 2", "UP w1 1", true},
		{"CONFIG w1 1", "UP w1 1", true},
		{"CONFIG w1 1", "CONFIG w1 1", false},
		{"UP w1 1", "UP w1 1", false},
	} {
		if got := IsProvisional(stateAfter(c.stored), stateAfter(c.local).Node("w1")); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestMessagesMoveAContextToItsNewAliases(t *testing.T) {
	contexts, paths := []fsm.Context{{Path: "/a", Status: fsm.Enabled}}, []fsm.Path{"/a"}
	before, after := []string{"old.example"}, []string{"new.example"}
	was := &fsm.Node{Route: "w1", VHosts: []fsm.VHost{{Aliases: before, Contexts: contexts}}}
	is := &fsm.Node{Route: "w1", Config: fsm.NodeConfig{Domain: "east"}, VHosts: []fsm.VHost{{Aliases: after, Contexts: contexts}}}
	want := []fsm.Command{
		{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: &is.Config},
		{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w1", Aliases: before, Contexts: paths},
		{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: "w1", Aliases: after, Contexts: paths},
	}
	if got := messagesBetween(was, is); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
