package cli

import (
	"io"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestHoldOfAGroupWarnsAboutItsScope(t *testing.T) {
	sites := []api.Worker{shopWorker("w1", "a.example"), shopWorker("w2", "b.example")}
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
		g, output := stubs{}.connect()
		(&holdTarget{Path: "/shop"}).warnAboutScope(g, c.list)
		wantText(t, output, c.want)
	}
}

func TestReleaseSaysWhatHasEnded(t *testing.T) {
	release, held := on(api.ReleaseWorker, "{}"), shopWorker("w1", "a.example")
	held.Contexts[0].Hold = &api.Hold{Mode: "hold"}
	held.Contexts = append(held.Contexts, api.Context{Path: "/api", Status: "ENABLED", Effective: "ENABLED"})
	runStubbed(t, []stubbedCommand{
		{"release w1", stubs{release, on(api.ListWorkers, 503, "{}")}, 0, "w1 released: it is not currently registered.\n"},
		{"release w1", stubs{release, listing(held)}, 0, "w1 released: ...\nAlso released: /shop of w1.\n"},
	})
	wantText(t, (&holdTarget{Path: "/api"}).describeService([]api.Worker{held}), "1 worker accepts new sessions")

	g, _ := stubs{release}.connect()
	g.stdout = closedPipe()
	wantText(t, (&releaser{g: g}).releaseAndReport(t.Context(), []string{"w1"}), io.ErrClosedPipe.Error())
}

func TestReleaseWaitsForAWorkerThatIsStarting(t *testing.T) {
	g, output := stubs{on(api.ReleaseWorker, 404)}.connect()
	g.addr = stubs{listing(api.Worker{Route: "w1"})}.start(t)
	if _, err := (&releaser{g: g, wait: true}).releaseEach(t.Context(), []string{"w1"}); err != nil {
		t.Error(err)
	}
	wantText(t, new(releaser).staysOut(&api.Readiness{Route: "w1"}, g.knownWorkers(t.Context())), "false")
	wantText(t, output, "quorate: warning: release: lb1: refused; waiting for it to register\n")
}

func TestTruncatedAliasesStillIncludeTheSite(t *testing.T) {
	w := shopWorker("w1", "a.example")
	w.Contexts[0].More, w.Contexts[0].Host = 1, "z.example"
	wantText(t, deploymentsAt([]api.Worker{w}, "/shop")[0].Aliases, "[z.example a.example]")
}
