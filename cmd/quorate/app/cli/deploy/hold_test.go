package deploy

import (
	"io"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestHoldOfAGroupWarnsAboutItsScope(t *testing.T) {
	sites := []api.Worker{clitest.ShopWorker("w1", "a.example"), clitest.ShopWorker("w2", "b.example")}
	declared := []api.Worker{sites[0], sites[1]}
	declared[0].HasSites, declared[1].HasSites = true, true
	const warning = "quorate: warning: this affects all applications at /shop: a.example/shop, b.example/shop\n"
	for _, c := range []struct {
		list api.Workers
		want string
	}{
		{api.Workers{Workers: sites[:1]}, ""},
		{api.Workers{Workers: sites}, warning},
		{api.Workers{Workers: sites, AnyHost: true}, ""},
		{api.Workers{Workers: declared, AnyHost: true}, warning},
	} {
		g, output := clitest.Stubs{}.Connect()
		(&holdTarget{Path: "/shop"}).warnAboutScope(g, c.list)
		clitest.WantText(t, output, c.want)
	}
}

func TestHoldOfAnotherApplicationLeavesAWorkerInService(t *testing.T) {
	held := clitest.ShopWorker("w1", "a.example")
	held.Contexts[0].Hold = &api.Hold{Mode: "hold"}
	held.Contexts = append(held.Contexts, api.Context{Path: "/api", Status: "ENABLED", Effective: "ENABLED"})
	clitest.WantText(t, (&holdTarget{Path: "/api"}).describeService([]api.Worker{held}), "1 worker accepts new sessions")
}

func TestReleaseReportsAWriteError(t *testing.T) {
	g, _ := clitest.Stubs{clitest.On(api.ReleaseWorker, "{}")}.Connect()
	g.Stdout = clitest.ClosedPipe()
	clitest.WantText(t, (&releaser{g: g}).releaseAndReport(t.Context(), []string{"w1"}), io.ErrClosedPipe.Error())
}

func TestReleaseWaitsForAWorkerThatIsStarting(t *testing.T) {
	g, output := clitest.Stubs{clitest.On(api.ReleaseWorker, 404)}.Connect()
	g.Addr = clitest.Stubs{clitest.Listing(api.Worker{Route: "w1"})}.Start(t)
	if _, err := (&releaser{g: g, wait: true}).releaseEach(t.Context(), []string{"w1"}); err != nil {
		t.Error(err)
	}
	clitest.WantText(t, new(releaser).staysOut(&api.Readiness{Route: "w1"}, g.KnownWorkers(t.Context())), "false")
	clitest.WantText(t, output, "quorate: warning: release: lb1: refused; waiting for it to register\n")
}
