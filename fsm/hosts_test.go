package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func checkHosts(t *testing.T, s *State, want string) {
	t.Helper()
	restored, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, s)))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*State{s, restored} {
		if got := strings.Join(s.Hosts(), " "); got != want {
			t.Errorf("the remembered host names are %q, want %q", got, want)
		}
	}
}

func forgetHostsCommand(names ...string) Command {
	c := ForgetHosts(names...)
	c.Origin, c.By = FromOperator, "ops"
	return c
}

func TestSiteNames(t *testing.T) {
	for aliases, want := range map[string]string{
		"LocalHost:8080,default-host,*":               "",
		"localhost,10.0.0.7,app-1,app-1.corp,node7":   "",
		"default-host,SSO.example.:443,*.example,sso": "sso.example *.example sso",
		"app-1,app-1.example,shop2":                   "app-1 app-1.example shop2",
		"[2001:db8::1]:443,2001:db8::2":               "[2001:db8::1] 2001:db8::2",
	} {
		if got := strings.Join(raisedState(t, 9).SiteNames(splitList(aliases), "App-1", "10.0.0.7"), " "); got != want {
			t.Errorf("%s: got %q, want %q", aliases, got, want)
		}
	}
}

func TestPseudonymOfAliasBelongsToPseudonymOfHostName(t *testing.T) {
	pseudonyms := map[string]string{}
	names := Names(func(kind, original string) string {
		if pseudonyms[original] == "" {
			pseudonyms[original] = fmt.Sprint(kind, "-", len(pseudonyms))
		}
		return pseudonyms[original]
	})
	for _, alias := range []string{"Shop.example", "shop.example.", "shop.example:8443", "[2001:db8::1]:443", "2001:db8::2"} {
		if got, want := CanonicalHost(names.renameHost(alias)), names.renameHost(CanonicalHost(alias)); got != want {
			t.Errorf("%s: the pseudonym has the host name %s, want %s", alias, got, want)
		}
	}
	if got := names.renameHost("shop:private"); strings.Contains(got, "private") {
		t.Errorf("the pseudonym %s reveals a part of the alias", got)
	}
}

func TestHostOutlastsItsWorker(t *testing.T) {
	for _, script := range []string{"UP w1 a /; LEAVE w1", "UP w1 a /; REMOVE w1 a /", "UP w1 a /; EXPIRE w1; FORGET /", "STATIC w1 a /; DROP w1",
		"UP w1 a /; TAKEOVER w2 localhost /", "UP w1 localhost /; STOP w1 localhost,A /; LEAVE w1"} {
		t.Run(script, func(t *testing.T) {
			checkHosts(t, runOutageScript(t, raisedState(t, 6), script+"; UP w9 localhost /"), "a")
			checkHosts(t, runOutageScript(t, raisedState(t, 5), script), "")
		})
	}
}

func TestOnlyUnusedHostsCanBeForgotten(t *testing.T) {
	s := runOutageScript(t, raisedState(t, 6), "UP w1 a /; UP w2 b /; UP w3 c /; EXPIRE w2; LEAVE w3")
	for name, want := range map[string]string{"a": "alias of the worker w1", "b": "outage of /", "": "bad value"} {
		after, why := try(t, s, forgetHostsCommand("c", name))
		if !strings.Contains(why, want) {
			t.Errorf("%q: got %q, want %q", name, why, want)
		}
		checkHosts(t, after, "a b c")
	}
	checkHosts(t, mustAccept(t, s, forgetHostsCommand("c")), "a b")
}

func TestHostLimitEvictsNoName(t *testing.T) {
	var churn []string
	for i := range MaxHostBytes/MaxAlias + 10 {
		churn = append(churn, fmt.Sprintf("%0*d", MaxAlias, i))
	}
	s := runOutageScript(t, raisedState(t, 6), "UP w1 old /; LEAVE w1")
	s = mustAccept(t, s, RememberHosts(churn...))
	s = runOutageScript(t, s, "UP w2 new /")
	if count := len(s.Hosts()); !s.HasHost("old") || s.HasHost("new") || count != 1+MaxHostBytes/MaxAlias {
		t.Errorf("at the limit: %d names, old %t, new %t", count, s.HasHost("old"), s.HasHost("new"))
	}
	if !mustAccept(t, s, forgetHostsCommand(churn[0])).HasHost("new") {
		t.Error("a registered name is not remembered once there is room")
	}
}

func TestFinalizingRemembersHosts(t *testing.T) {
	for _, version := range []uint16{4, 5} {
		s := runOutageScript(t, raisedState(t, version), "UP w1 a /; UP w2 b /; EXPIRE w2")
		if why := s.NotYet(new(forgetHostsCommand("a"))); why != notRaisedYet {
			t.Errorf("forgetting in schema %d: %q", version, why)
		}
		raise := Command{Op: OpSchema, Version: 6, Aliases: []string{"c"}} // see initialHosts
		checkHosts(t, mustAccept(t, s, raise), "a b c")
	}
}

func TestRestoreOnlyAddsHosts(t *testing.T) {
	const script = "UP w1 a /; UP w2 b /; UP w3 c /; EXPIRE w2; LEAVE w3"
	noneRuns := func(JVMRoute) bool { return false }
	now := finalized(runOutageScript(t, raisedState(t, 9), "UP w4 d /"))
	for version, want := range map[uint16]string{5: "a b d", 6: "a b c d"} {
		plan := now.PlanRestore(runOutageScript(t, raisedState(t, version), script), noneRuns)
		checkHosts(t, mustAccept(t, now, plan.Commands...), want)
		if !slices.Contains(plan.Changes, "+ host name b") {
			t.Errorf("the changes are %q", plan.Changes)
		}
	}
}

func TestHostNamesAreThePayloadOfTheirCommands(t *testing.T) {
	for _, build := range []func(...string) Command{RememberHosts, ForgetHosts} {
		e := Entry{Schema: 6, Commands: []Command{build("a", "bb")}}
		op := e.Commands[0].Op
		encoded, err := EncodeEntry(e)
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := DecodeEntry(encoded)
		if err != nil || !reflect.DeepEqual(decoded, e) {
			t.Errorf("%s: decoded as %+v: %v", op, decoded, err)
		}
		renamed := e.Renamed(func(_, name string) string { return strings.Repeat(name, 2) })
		if got := hostListPayload.get(&renamed.Commands[0]).names; !slices.Equal(got, []string{"aa", "bbbb"}) {
			t.Errorf("%s: the pseudonyms are %q", op, got)
		}
		if got := commandSize(&e.Commands[0]); got != len(" a bb") {
			t.Errorf("%s: the size is %d", op, got)
		}
		if _, why := try(t, raisedState(t, 6), Command{Op: op, Aliases: []string{"a"}}); why != "No host names" {
			t.Errorf("%s without a payload: got %q", op, why)
		}
	}
}

func TestUpgradeRemembersTheSiteOfAnOutageButNotItsMachine(t *testing.T) {
	s := runOutageScript(t, raisedState(t, 5), "UP w1 localhost,w1.corp,shop.example /; EXPIRE w1")
	checkHosts(t, mustAccept(t, s, Command{Op: OpSchema, Version: SchemaVersion}), "shop.example")
}
