package fsm

import (
	"bytes"
	"strings"
	"testing"
)

func TestListedNamesOmitsOnlyStockAliases(t *testing.T) {
	for aliases, want := range map[string]string{
		"":                                   "",
		"*":                                  "",
		"localhost":                          "",
		"default-host,LOCALHOST:8080":        "",
		"default-host,localhost,example.com": "",
		"Example.com.,Default-Host":          "",
		"localhost,example.com":              "example.com",
		"default-host,www.example.com":       "www.example.com",
		"localhost,Shop.Example.:443,node7":  "shop.example,node7",
		"*,*.shop.example,10.0.0.7":          "*.shop.example,10.0.0.7",
	} {
		if got := strings.Join(ListedNames(strings.Split(aliases, ",")), ","); got != want {
			t.Errorf("ListedNames(%q) = %q, want %q", aliases, got, want)
		}
	}
}

const jbossAliases = "default-host,localhost,example.com"

func TestNameIsRememberedOnceAWorkerAcceptsSessions(t *testing.T) {
	const (
		plain = "UP w2 localhost /; "
		adds  = "UP w1 localhost,a.x /"
	)
	for name, c := range map[string]struct{ script, want string }{
		"no load factor yet":        {adds, ""},
		"a load factor":             {plain + adds + "; LOAD w1", "a.x"},
		"drained":                   {adds + "; DRAIN w1; LOAD w1", ""},
		"released":                  {adds + "; DRAIN w1; LOAD w1; RELEASE w1", "a.x"},
		"stopped":                   {adds + "; STOP w1 a.x /; LOAD w1", ""},
		"added by a running worker": {plain + "LOAD w2; UP w2 localhost,a.x /", "a.x"},
		"a static worker":           {"STATIC w1 a.x /", "a.x"},
		"in shared.applications":    {"LIST a.x; " + adds + "; USE-ALIAS true", ""},
		"machine names":             {"UP w1 localhost,node7,W1.corp /; LOAD w1", "node7 w1.corp"},
		"JBoss AS 7":                {"UP w1 " + jbossAliases + " /; LOAD w1", ""},
		"taken back":                {adds + "; LOAD w1; LEAVE w1; UP w1 localhost /; LOAD w1", "a.x"},
		"forgotten":                 {adds + "; LOAD w1; LEAVE w1; FORGET-HOST a.x", ""},
		"fails before it is listed": {plain + adds + "; EXPIRE w1", ""},
		"fails as the only worker":  {adds + "; EXPIRE w1", "outage:w1"},
		"fails after it is listed":  {plain + adds + "; LOAD w1; EXPIRE w1", "a.x outage:w1"},
	} {
		if got := describeHostNames(runOutageScript(t, raisedState(t, explicitSchema), c.script)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWorkersSubstituteIfTheyServeACommonName(t *testing.T) {
	for _, c := range []struct {
		useAlias, lost, other string
		want                  bool
	}{
		{"auto", "localhost", "default-host", true},
		{"auto", jbossAliases, "localhost", true},
		{"auto", "localhost", jbossAliases, true},
		{"auto", "localhost", "localhost,a.x", false},
		{"auto", "localhost,node7", "localhost", false},
		{"auto", "localhost,node7", "localhost,node8", false},
		{"auto", jbossAliases + ",a.x", jbossAliases + ",b.x", false},
		{"auto", "localhost,a.x,node7", "localhost,a.x,node8", true},
		{"auto", "a.x", "A.x:443", true},
		{"auto", "a.x", "*", true},
		{"false", "localhost,node7", "localhost,node8", true},
		{"false", "a.x", "localhost", true},
	} {
		s := runOutageScript(t, raisedState(t, explicitSchema),
			"USE-ALIAS "+c.useAlias+"; UP w1 "+c.lost+" /; LOAD w1; UP w2 "+c.other+" /; LOAD w2")
		drain := Command{Op: OpDrain, Origin: FromOperator, By: "ops", Route: "w1"}
		drain.SetKeep(1, nil)
		if _, why := try(t, s, drain); (why == "") != c.want {
			t.Errorf("%+v: the drain has the result %q", c, why)
		}
		if outages := runOutageScript(t, s, "EXPIRE w1").Outages(); (len(outages) == 0) != c.want {
			t.Errorf("%+v: %d outages", c, len(outages))
		}
	}
}

func TestFinalizingRetiresClaimsAndKeptHosts(t *testing.T) {
	before := runOutageScript(t, raisedState(t, explicitSchema-1), strings.Join([]string{
		"UP peer localhost /a; UP w1 localhost,a.x /a; LOAD w1",
		"UP keeper localhost,b.x /b; LEAVE keeper; UP keeper localhost /b",
		"UP running localhost,node7 /c; LOAD running; UP starting localhost,node8 /c",
		"UP lost default-host /a; EXPIRE lost",
		"UP away localhost,c.x /d; LEAVE away",
	}, "; "))
	if got, want := describeHostNames(before), "a.x b.x c.x peer:sessions:a.x keeper:kept:b.x outage:lost"; got != want {
		t.Fatalf("before: got %q, want %q", got, want)
	}
	after, result := Preview(before, Command{Op: OpSchema, Version: explicitSchema})
	checkState(t, after)
	after, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, after)))
	if err != nil {
		t.Fatal(err)
	}
	after = runOutageScript(t, after, "UP away localhost /d")
	if got, want := describeHostNames(after), "a.x b.x c.x node7"; got != want {
		t.Errorf("after: got %q, want %q", got, want)
	}
	if aliases := after.Node("keeper").VHosts[0].Aliases; len(aliases) != 1 || len(result.Nodes) != 2 {
		t.Errorf("the keeper has the aliases %q, and the changed workers are %q", aliases, result.Nodes)
	}
}

func TestNamesAreRememberedOnEveryWayIntoAState(t *testing.T) {
	const script = "UP w1 localhost,node7 / shop; LOAD w1; UP w2 localhost,node8 / shop"
	empty := raisedState(t, explicitSchema)

	local, _ := empty.LocalCopy(runOutageScript(t, empty, script).Nodes())
	if got := describeHostNames(local); got != "node7" {
		t.Errorf("the local copy remembers %q", got)
	}

	checkHosts(t, restoreFrom(t, empty, runOutageScript(t, raisedState(t, explicitSchema-1), script)), "node7")

	settings := DefaultSettings()
	settings.Sites = []Site{{Hosts: []string{"a.x"}, Path: "/", Balancer: "shop"}}
	declared := runOutageScript(t, mustAccept(t, empty, Command{Op: OpSettings, Settings: &settings}), script)
	checkHosts(t, declared, "")
	checkHosts(t, mustAccept(t, declared, Command{Op: OpSettings, Settings: new(DefaultSettings())}), "node7")
}

func TestRollThatAddsTheFirstAliasCanDrainItsLastWorker(t *testing.T) {
	s := runOutageScript(t, raisedState(t, explicitSchema), "UP w1 localhost /; LOAD w1; UP w2 localhost,a.x /; LOAD w2")
	drain := Command{Op: OpDrain, Origin: FromOperator, By: "ops", Route: "w1"}
	drain.SetKeep(1, nil)
	for stage, want := range map[RollStage]bool{RollPending: false, RollUpdated: true} {
		r := &Roll{Path: "/", Run: 1, Script: "ab12", Workers: []RollWorker{{Route: "w1", Host: "w1", Port: 8080}, {Route: "w2", Host: "w2", Port: 8080, Stage: stage}}}
		if _, why := try(t, mustAccept(t, s, r.StartCommand(0)), drain); (why == "") != want {
			t.Errorf("with w2 %s, the drain has the result %q", stage, why)
		}
	}
}

func TestUpdatedWorkerReplacesOnlyOneThatListsNoName(t *testing.T) {
	for aliases, want := range map[string]bool{"localhost": true, jbossAliases: true, "localhost,b.x": false, "*": false} {
		s := runOutageScript(t, raisedState(t, explicitSchema), "UP w1 "+aliases+" /; LOAD w1; UP w2 localhost,a.x /; LOAD w2")
		r := &Roll{Path: "/", Run: 1, Script: "ab12", Workers: []RollWorker{{Route: "w1", Host: "w1", Port: 8080}, {Route: "w2", Host: "w2", Port: 8080, Stage: RollUpdated}}}
		s = mustAccept(t, s, r.StartCommand(0))
		old, updated := s.Node("w1"), s.Node("w2")
		if got := s.ReplacesInRoll(old, old.VHosts[0].Aliases, updated, &updated.VHosts[0]); got != want {
			t.Errorf("%s: got %t", aliases, got)
		}
	}
}
