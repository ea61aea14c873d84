package clusterstatus

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// impactOf returns the applications that an operator's command would make unavailable.
func (c *modelCluster) impactOf(command fsm.Command) string {
	in := c.input()
	command.Origin = fsm.FromOperator
	after, _ := fsm.Preview(in.State, command)
	return strings.Join(appid.Strings(in.Impact(in.State, after)), " ")
}

func TestImpactDoesNotCountOnAnUnreachableWorker(t *testing.T) {
	c, git := &modelCluster{t: t}, modelSite{"git", []string{"git.example"}}
	c.reset()
	git.start(c, 0)
	git.start(c, 1)
	for isCrashed, want := range map[bool]string{false: "", true: "git.example/"} {
		clear(c.crashed)
		if isCrashed {
			c.crashed[git.worker(1)] = true
		}
		if got := c.impactOf(fsm.Command{Op: fsm.OpDrop, Route: git.worker(0)}); got != want {
			t.Errorf("the other worker has crashed: %t; impact %q, want %q", isCrashed, got, want)
		}
	}
}

func TestImpactCountsOnlyWorkersThatWouldReceiveTheRequests(t *testing.T) {
	for aliases, want := range map[string]string{"*.example": "git.example/", "*": "", "a.example Git.Example": ""} {
		c, git := &modelCluster{t: t}, modelSite{"git", []string{"git.example"}}
		c.reset()
		git.start(c, 0)
		modelSite{"other", strings.Fields(aliases)}.start(c, 0)
		if got := c.impactOf(fsm.Command{Op: fsm.OpDrop, Route: git.worker(0)}); got != want {
			t.Errorf("beside %s: impact %q, want %q", aliases, got, want)
		}
	}
}

func TestImpactNamesASecondHostThatOnlyOneWorkerHas(t *testing.T) {
	for alias, want := range map[string]string{"code.example.org": "code.example.org/", "node7": ""} {
		c, git := &modelCluster{t: t}, modelSite{"git", []string{"git.example"}}
		c.reset()
		modelSite{"git", []string{"git.example", alias}}.start(c, 0)
		git.start(c, 1)
		if got := c.impactOf(fsm.Command{Op: fsm.OpDrain, Route: git.worker(0)}); got != want {
			t.Errorf("with %s: impact %q, want %q", alias, got, want)
		}
	}
}

func TestImpactOfDrainingAWorker(t *testing.T) {
	one := scenario{}.worker("w1", "blue", "a.example", "/shop")
	for name, c := range map[string]struct {
		scenario
		want string
	}{
		"aliases are ignored":           {one.worker("w2", "blue", "b.example", "/shop").settings(ignoreAliases), "[]"},
		"an alias was already unserved": {shop.worker("w3", "blue", "a.example,b.example", "/shop").down("w3"), "[]"},
		"the name of its machine":       {scenario{}.worker("w1", "blue", "a.example,w1.corp.example", "/shop").worker("w2", "blue", "a.example", "/shop"), "[]"},
		"the host has another path":     {one.worker("w2", "blue", "a.example", "/api"), "[a.example/shop]"},
	} {
		in := inputOf(c.state(t))
		wantEqual(t, name, fmt.Sprint(in.Impact(in.State, c.operator(fsm.OpDrain, "w1", "").state(t))), c.want)
	}
}

func TestAnotherPathDoesNotReplaceAnUndeployedApplication(t *testing.T) {
	in := inputOf(shop.app(fsm.OpEnable, "w1", "a.example", "/api").state(t))
	wantEqual(t, "impact", in.Impact(in.State, shop.state(t)), []appid.ID{{Host: "a.example", Path: "/api"}})
}

func TestImpactIsSortedAndNamesEachApplicationOnce(t *testing.T) {
	s := scenario{}.worker("w1", "blue", "localhost", "/c", "/b", "/a")
	in := inputOf(s.state(t))
	wantEqual(t, "impact", fmt.Sprint(in.Impact(in.State, s.operator(fsm.OpDrain, "w1", "").state(t))), "[/a /b /c]")
}

func TestImpactOfMaintenanceAndRemoval(t *testing.T) {
	held := shop.operator(fsm.OpHold, "", "/shop")
	for name, c := range map[string]struct {
		before, after scenario
		want          string
	}{
		"maintenance starts":            {shop, held, "[a.example/shop]"},
		"maintenance continues":         {held, held, "[]"},
		"the workers were already down": {shop.down("w1").down("w2"), nil, "[]"},
		"only a named site remains":     {shop.worker("w3", "blue", "localhost", "/shop"), shop, "[/shop]"},
	} {
		in := inputOf(c.before.state(t))
		wantEqual(t, name, fmt.Sprint(in.Impact(in.State, c.after.state(t))), c.want)
	}
}

func TestImpactOmitsANameThatARuleAlreadyMisroutes(t *testing.T) {
	before := scenario{}.worker("w1", "blue", "a.example", "/").worker("w2", "blue", "b.example,test.b.example", "/").
		worker("w3", "green", "test.a.example", "/").worker("w4", "blue", "a.example", "/shop").
		rules(fsm.Rule{Hosts: []string{"test.a.example", "test.b.example"}, Action: "route", Balancer: "green"})
	in, drained := inputOf(before.state(t)), before.operator(fsm.OpDrain, "w4", "").state(t)
	wantEqual(t, "drain", fmt.Sprint(in.Impact(in.State, drained)), "[a.example/shop]")
	wantEqual(t, "release", fmt.Sprint(in.Impact(drained, in.State)), "[]")
}
