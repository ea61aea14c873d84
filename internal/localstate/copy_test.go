package localstate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// commandsOf parses a step such as "STOP w1 /a". "UP w1 HOST" registers a worker with /a and /b.
func commandsOf(words []string) []fsm.Command {
	c := fsm.Command{Origin: fsm.FromWorker, Route: fsm.JVMRoute(words[1])}
	switch words[0] {
	case "UP":
		return slices.Concat(commandsOf([]string{"CONFIG", words[1], words[2]}), commandsOf([]string{"ENABLE", words[1], "/a"}),
			commandsOf([]string{"ENABLE", words[1], "/b"}), commandsOf([]string{"STATUS", words[1], "100"}))
	case "CONFIG":
		c.Op, c.Config, c.Gone = fsm.OpConfig, &fsm.NodeConfig{Host: words[2], Port: 80, Type: "http"}, []fsm.JVMRoute{"w1", "w2"}
	case "STATUS":
		c.Op = fsm.OpStatus
		c.Load, _ = strconv.Atoi(words[2])
	case "LEAVE":
		c.Op, c.Whole = fsm.OpRemove, true
	case "EXPIRE":
		c.Op, c.Origin = fsm.OpExpire, fsm.FromSystem
	case "HOLD":
		c.Op, c.Origin = fsm.OpHold, fsm.FromOperator
	default:
		c.Op = map[string]fsm.Op{"ENABLE": fsm.OpEnable, "STOP": fsm.OpStop, "REMOVE": fsm.OpRemove}[words[0]]
		c.Aliases, c.Contexts = []string{"localhost"}, []fsm.Path{fsm.Path(words[2])}
	}
	return []fsm.Command{c}
}

func describe(n *fsm.Node) string {
	text := fmt.Sprint(n.Route, "@", n.Config.Host, " ", n.Load)
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			if n.Effective(&c) == fsm.EffEnabled {
				text += " " + string(c.Path)
			}
		}
	}
	return text
}

// run returns the workers as a reader sees them that follows only the updates. Steps in lower case are local.
func run(script string) (workers string, isLocal bool) {
	stored := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, {Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: "c"}})
	var l Copy
	seen := map[fsm.JVMRoute]*fsm.Node{}
	follow := func(u Update) {
		for _, r := range u.Nodes {
			seen[r] = Live(u.State, r)
		}
		if u.State != nil {
			isLocal = u.State != stored
		}
	}
	for i, step := range strings.Split("UP w1 1; "+script, "; ") {
		words := strings.Fields(step)
		switch name := words[0]; name {
		case "keep":
			l.KeepExpired(stored, fsm.JVMRoute(words[1]))
		case "end":
			follow(l.End(stored, fsm.JVMRoute(words[1])))
		case "RESTART": // the replica learns of the removal and the new registration at once
			old := stored
			words[0] = "UP"
			stored = old.PreviewAll(slices.Concat(commandsOf([]string{"LEAVE", words[1]}), commandsOf(words)))
			follow(l.Follow(old, stored, []fsm.Result{{Nodes: []fsm.JVMRoute{fsm.JVMRoute(words[1])}}}))
		case "PASS": // the replica learns of a deployment and its end at once
			old := stored
			commands := slices.Concat(commandsOf([]string{"ENABLE", words[1], words[2]}), commandsOf([]string{"REMOVE", words[1], words[2]}))
			stored, _, _ = fsm.Apply(old, fsm.Entry{Schema: old.Schema(), Time: old.Time() + 1000, Commands: commands})
			follow(l.Follow(old, stored, []fsm.Result{{Nodes: []fsm.JVMRoute{fsm.JVMRoute(words[1])}}}))
		case strings.ToLower(name):
			words[0] = strings.ToUpper(name)
			for _, c := range commandsOf(words) {
				follow(l.Apply(stored, c, time.Unix(int64(i)*60, 0)))
			}
		default:
			for _, c := range commandsOf(words) {
				old := stored
				next, result := fsm.Preview(old, c)
				stored = next
				follow(l.Follow(old, next, []fsm.Result{result}))
			}
		}
	}
	var list []string
	for _, n := range seen {
		if n != nil {
			list = append(list, describe(n))
		}
	}
	slices.Sort(list)
	return strings.Join(list, ", "), isLocal
}

func TestTransitions(t *testing.T) {
	for _, c := range []struct {
		script, want string
		wantLocal    bool
	}{
		{"enable w1 /a", "w1@1 100 /a /b", false},
		{"enable w1 /c; PASS w1 /c", "w1@1 100 /a /b", false},
		{"PASS w1 /c; enable w1 /c; PASS w1 /d", "w1@1 100 /a /b /c", true},
		{"stop w1 /a; STATUS w1 50", "w1@1 50 /b", true},
		{"stop w1 /a; REMOVE w1 /b; ENABLE w1 /c", "w1@1 100 /c", true},
		{"stop w1 /a; STOP w1 /a", "w1@1 100 /b", false},
		{"stop w1 /a; end w1", "w1@1 100 /a /b", false},
		{"stop w1 /a; HOLD w1", "w1@1 100", true},
		{"stop w1 /a; UP w2 2; STATUS w2 50", "w1@1 100 /b, w2@2 50 /a /b", true},
		{"stop w1 /a; LEAVE w1", "", false},
		{"status w1 50", "w1@1 50 /a /b", true},
		{"status w1 50; end w1", "w1@1 100 /a /b", false},
		{"status w1 0; STOP w1 /a", "w1@1 0 /b", true},
		{"enable w1 /c; remove w1 /a; remove w1 /b; LEAVE w1; CONFIG w1 1", "w1@1 100 /c", true},
		{"leave w1; up w2 2; UP w3 3", "w2@2 100 /a /b, w3@3 100 /a /b", true},
		{"remove w1 /a; remove w1 /b; LEAVE w1", "", false},
		{"status w1 50; up w2 2; end w3", "w1@1 50 /a /b, w2@2 100 /a /b", true},
		{"UP w2 2; LEAVE w2; enable w1 /a", "w1@1 100 /a /b", false},
		{"UP w2 2; leave w2; enable w1 /a; end w2", "w1@1 100 /a /b, w2@2 100 /a /b", false},
		{"UP w2 2; leave w2; status w2 50", "w1@1 100 /a /b", true},
		{"STATUS w1 0; status w1 50; STOP w1 /a", "w1@1 50 /b", true},
		{"status w1 50; STOP w1 /a", "w1@1 100 /b", false},
		{"stop w1 /a; RESTART w1 1", "w1@1 100 /a /b", false},
		{"leave w1; RESTART w1 1", "w1@1 100 /a /b", false},
		{"leave w1; LEAVE w1", "", false},
		{"leave w1; STATUS w1 50", "w1@1 50 /a /b", false},
		{"keep w1; EXPIRE w1; CONFIG w1 1; ENABLE w1 /a", "w1@1 100 /a /b", true},
		{"keep w1; EXPIRE w1; CONFIG w1 1; ENABLE w1 /a; STATUS w1 100", "w1@1 100 /a", false},
		{"keep w1; EXPIRE w1; CONFIG w1 1; EXPIRE w1", "", false},
		{"up w1 2; STOP w1 /a; EXPIRE w1", "w1@2 100 /a /b", true},
		{"up w1 2; CONFIG w1 2", "w1@2 100 /a /b", true},
		{"up w1 2; CONFIG w1 3", "w1@3 -1 /a /b", false},
		{"up w2 1; STOP w1 /a", "w2@1 100 /a /b", true},
		{"up w2 1; end w2", "w1@1 100 /a /b", false},
		{"up w2 2; CONFIG w3 2", "w1@1 100 /a /b, w3@2 -1", false},
	} {
		if got, isLocal := run(c.script); got != c.want || isLocal != c.wantLocal {
			t.Errorf("%s: got %q (local: %t), want %q (%t)", c.script, got, isLocal, c.want, c.wantLocal)
		}
	}
}

func TestReplicaWithoutAClusterAdmitsNoWorker(t *testing.T) {
	stored := stateAfter("UP w1 1")
	for step, want := range map[string]bool{"CONFIG w2 2": false, "STOP w1 /a": true} {
		var l Copy
		if u := l.Apply(stored, commandsOf(strings.Fields(step))[0], time.Unix(1, 0)); (u.State != nil) != want {
			t.Errorf("%s: got %+v", step, u)
		}
	}
}

func TestEndWithoutACopyChangesNothing(t *testing.T) {
	var l Copy
	if u := l.End(stateAfter("UP w1 1"), "w1"); u.State != nil {
		t.Errorf("got %+v", u)
	}
}

func TestLocalMessageAdvancesTheTimeOfAnExistingCopy(t *testing.T) {
	stored := stateAfter("UP w1 1", "UP w2 2")
	var l Copy
	l.Apply(stored, commandsOf([]string{"LEAVE", "w2"})[0], time.Unix(1, 0))
	repeated := commandsOf([]string{"ENABLE", "w1", "/a"})[0]
	if u := l.Apply(stored, repeated, time.Unix(1, 0)); u.State != nil {
		t.Errorf("a repeated message has changed %v", u.Nodes)
	}
	if u := l.Apply(stored, repeated, time.Unix(3600, 0)); u.State == nil || u.State.Node("w2") != nil {
		t.Error("the removed worker is not deleted after an hour")
	}
}
