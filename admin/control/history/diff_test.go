package history

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func TestNoChangeIsAnEmptyListAndNotNull(t *testing.T) {
	s := shopState(t)
	if got := Changes(s, s); got == nil || len(got) > 0 {
		t.Errorf("got %#v", got)
	}
}

func TestChangesDescribeWhatACommandDid(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.FloatingIPs = []string{"192.0.2.1"}
	before := statetest.MustApply(t, shopState(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings}, fsm.RememberHosts("old.example"),
		historytest.Config("w3", "green", "http://10.0.0.3:80"), historytest.Enable("w3", "/shop", "/wiki"), historytest.Load("w3", 50))
	canary := fsm.Rollout{Path: "/shop", Balancer: "mycluster", Domain: "green", Plan: fsm.DefaultRolloutPlan()}
	for _, c := range []struct {
		command          fsm.Command
		change, reversed string // the first difference in each direction
	}{
		{fsm.Command{Op: fsm.OpWeight, Route: "w1", Load: 50}, "changed w1: weight 100% -> 50%", "changed w1: weight 50% -> 100%"},
		{fsm.BanReplica("0123456789abcdef", "lb3"), "removed : replica 01234567", ""},
		{fsm.ForgetHosts("old.example"), "removed : remembered host name old.example", ""},
		{fsm.Command{Op: fsm.OpExpire, Route: "w3"}, "changed /wiki: outage on localhost started", "changed /wiki: outage on localhost ended"},
		{before.FloatingIPs()[0].AssignCommand("lb2"), "changed : floating IP 192.0.2.1 (none) -> lb2", "changed : floating IP 192.0.2.1 lb2 -> (none)"},
		{canary.Command(fsm.RolloutStart, fsm.Figures{}), "changed /shop: rollout running at 0% to green", "changed /shop: rollout to green finished"},
		{fsm.Command{Op: fsm.OpToken, Token: &fsm.Token{Name: "ci", Role: "view", Hash: strings.Repeat("a", 64)}},
			"added : token ci, with the view role", "removed : token ci, with the view role"},
		{fsm.AddToken(fsm.Token{Name: "shop-ci", Role: "deploy", Balancer: "shop", Hash: strings.Repeat("b", 64)}),
			"added : token shop-ci, with the deploy role for the balancer shop", "removed : token shop-ci, with the deploy role for the balancer shop"},
	} {
		after := statetest.MustApply(t, before, c.command)
		wantEqual(t, "change", describeFirst(Changes(before, after)), c.change)
		wantEqual(t, "reversed", describeFirst(Changes(after, before)), c.reversed)
		wantEqual(t, "no change", describeFirst(Changes(after, after)), "")
	}
}

func TestChangedSettingIsMadeOnlyByAnEventThatNamesIt(t *testing.T) {
	before := shopState(t)
	settings := *before.Settings()
	settings.NoContextStatus = 410
	change := Changes(before, statetest.MustApply(t, before, fsm.Command{Op: fsm.OpSettings, Settings: &settings}))[0]
	for detail, want := range map[string]bool{
		"no_context_status 404 -> 410":                         true,
		"use_alias auto -> true, no_context_status 404 -> 410": true,
		`rules 0 -> 1 ("no_context_status is next")`:           false,
	} {
		wantEqual(t, detail, change.MadeBy(&api.Event{Op: fsm.EventSettings, Detail: detail}), want)
	}
}

func describeFirst(changes []Change) string {
	if len(changes) == 0 {
		return ""
	}
	c := changes[0]
	return fmt.Sprintf("%s %s%s: %s", c.Change, c.Route, c.Context, c.Detail)
}

func TestCauseHasTheAddressOrHostOfTheChange(t *testing.T) {
	moved := Change{ops: []string{fsm.EventAssign}, address: "192.0.2.1"}
	forgotten := Change{ops: []string{fsm.EventForgetHost}, host: "a.example"}
	for e, want := range map[api.Event]bool{
		{Op: fsm.EventAssign, Detail: "192.0.2.1 to lb2"}:  true,
		{Op: fsm.EventAssign, Detail: "192.0.2.10 to lb2"}: false,
		{Op: fsm.EventForgetHost, Alias: "a.example"}:      true,
		{Op: fsm.EventForgetHost, Alias: "b.example"}:      false,
	} {
		wantEqual(t, e.Detail+e.Alias, moved.MadeBy(&e) || forgotten.MadeBy(&e), want)
	}
}

func TestDeclaringASiteIsNoDeployment(t *testing.T) {
	register := historytest.Config("w1", "", "http://10.0.0.1:80")
	register.Config.Balancer = "shop"
	before := statetest.MustApply(t, statetest.Newest(t), register, historytest.Enable("w1", "/shop"))
	settings := *before.Settings()
	settings.Sites = []fsm.Site{{Hosts: []string{"shop.example"}, Path: "/", Balancer: "shop"}}
	var details []string
	for _, c := range Changes(before, statetest.MustApply(t, before, fsm.Command{Op: fsm.OpSettings, Settings: &settings}))[1:] {
		details = append(details, c.Detail)
		wantEqual(t, "caused by the settings", c.MadeBy(&api.Event{Op: fsm.EventSettings}), true)
	}
	wantEqual(t, "changes", strings.Join(details, "; "), "no longer routed as localhost/shop; now routed as shop.example/shop")
}
