package company

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// Each test repeats one present or former entry of docs/limitations.md#sites-and-host-names or
// docs/internals/rare-limitations.md#workers-without-a-site with a declared site.

func TestNewSiteIsNotMistakenForOneWithoutAName(t *testing.T) {
	c := startWithSites(t)
	c.startWorker("mycluster-blue", "localhost")
	c.startWorker("shop-blue", "localhost", "shop.example")
	c.setSites("shop=shop.example")
	c.startWorker("shop-green", "localhost", "shop.example")
	c.wantWorkers("shop.example", "shop-blue shop-green")
	c.wantWorkers("intranet.example", "mycluster-blue")
	c.wantWorkers("localhost", "mycluster-blue")
}

func TestDeclaredHostIsNeverForgotten(t *testing.T) {
	c := startWithSites(t, "shop=shop.example")
	c.startWorker("mycluster-blue", "localhost")
	for _, message := range startMessages("shop-blue", "shop.example") {
		c.applyLocally(message)
	}
	c.wantWorkers("shop.example", "shop-blue")
	c.table, _ = c.updater.Agreed(c.table, "shop-blue")
	c.wantWorkers("shop.example", "")
	c.table, c.updater = route.Compile(c.snapshot(), route.Options{}), route.Updater{}
	c.wantWorkers("shop.example", "")

	c.startWorker("shop-blue", "localhost", "shop.example")
	c.stopWorker("shop-blue")
	c.startWorker("shop-blue", "localhost")
	c.wantWorkers("shop.example", "shop-blue")
}

func TestRolloutWithoutAHostNameLeavesOutANumberedSite(t *testing.T) {
	c := startWithSites(t, "shop=shop2")
	c.startWorker("mycluster-blue", "localhost")
	c.startWorker("mycluster-green", "localhost")
	c.startWorker("shop-green", "localhost", "shop2")
	c.wantOutput("rollout start localhost/ --to green --manual --no-wait", "")
	c.wantOutput("rollout rollback localhost/", "")
	c.wantWorkers("localhost", "mycluster-blue")
	c.wantWorkers("shop2", "shop-green")
}

func TestNumberedNameThatRegistersLaterTakesNoPartInARollout(t *testing.T) {
	for _, stage := range [][]string{nil, {"rollout promote localhost/ --balancer mycluster", "rollout finish localhost/ --balancer mycluster"}} {
		c := startWithSites(t)
		c.startWorker("mycluster-blue", "localhost")
		c.startWorker("mycluster-green", "localhost")
		c.wantOutput("rollout start localhost/ --to green --steps 100 --manual --no-wait", "")
		want := "mycluster-blue"
		for _, command := range stage {
			c.wantOutput(command, "")
			want = "mycluster-green"
		}
		c.startWorker("mycluster-red", "localhost", "shop2")
		c.wantWorkers("shop2", "mycluster-red")
		c.wantWorkers("localhost", want)
	}
}

func TestMaintenanceOfAWildcardSiteLeavesOutAnExactOne(t *testing.T) {
	c := startWithSites(t, "blog=*.blog.example", "vip=vip.blog.example")
	c.startWorker("blog-blue", "*.blog.example")
	c.startWorker("vip-blue", "vip.blog.example")
	for _, command := range []string{"drain --no-wait", "hold"} {
		c.wantOutput(command+" --context *.blog.example/", "")
		c.wantWorkers("ann.blog.example", "")
		c.wantWorkers("vip.blog.example", "vip-blue")
	}
}

func TestMaintenanceCoversAllNamesOfASite(t *testing.T) {
	c := startWithSites(t, "shop=shop.example,www.shop.example")
	c.startWorker("shop-blue", "shop.example", "www.shop.example")
	c.wantOutput("hold --context www.shop.example/", "held")
	c.wantWorkers("shop.example", "")
	c.wantWorkers("www.shop.example", "")
	c.wantError("release shop-blue --wait --timeout 1ns", "not ready")
}

func TestNewNameInterruptsNothingWithManyRememberedNames(t *testing.T) {
	c := startWithSites(t, "shop=shop.example")
	for worker := range 50 {
		var names []string
		for i := range 20 {
			names = append(names, fmt.Sprintf("www.tenant%d-%d.example", worker, i))
		}
		c.startWorker(fmt.Sprint("mycluster-", worker), names...)
	}
	if count := len(c.state().Hosts()); count < 1000 {
		t.Fatalf("only %d names are remembered", count)
	}
	c.startWorker("shop-blue", "localhost")
	c.startWorker("shop-green", "localhost")
	c.setSites("shop=shop.example,new.example")
	c.wantOutput("drain shop-blue --no-wait", "")
	c.stopWorker("shop-blue")
	c.startWorker("shop-blue", "localhost", "new.example")
	c.wantWorkers("new.example", "shop-green")
	c.wantOutput("release shop-blue", "released")
	c.wantWorkers("new.example", "shop-green", defaultCookie+"=S.shop-green")
}

func TestApplicationSettingsApplyToAStaticWorkerWithoutHosts(t *testing.T) {
	c := startWithSites(t, "shop=shop.example,www.shop.example")
	c.changeSettings(func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/", Hosts: []string{"www.shop.example"}, MinWorkers: 1}}
	})
	messages := startMessages("shop-blue", "*")
	messages[0].Config.Fixed = true
	for _, message := range messages {
		message.Origin = fsm.FromOperator
		c.mustApply(message)
	}
	if d := c.decide("shop.example"); d.Node == nil || d.Context.Application().MinWorkers != 1 {
		t.Error("the static worker does not serve the site with its settings")
	}
}

func TestRestoreDoesNotRegisterADroppedName(t *testing.T) {
	c := startWithSites(t, "shop=shop.example,old.example")
	c.startWorker("shop-blue", "localhost", "shop.example", "old.example")
	c.startWorker("shop-green", "localhost", "shop.example", "old.example")
	c.stopWorker("shop-blue")
	c.startWorker("shop-blue", "localhost", "shop.example")
	backup := c.snapshot()
	c.reset(layout{})
	c.mustApply(c.state().PlanRestore(backup, func(fsm.JVMRoute) bool { return false }).Commands...)
	c.wantWorkers("old.example", "shop-blue shop-green")
	if c.state().Node("shop-blue").AsRegistered().Context("old.example", "/") != nil {
		t.Error("the restore has registered the dropped name")
	}
	c.setSites("shop=shop.example")
	c.wantWorkers("old.example", "")
}
