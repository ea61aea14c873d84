//go:build check

package console

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/mcmp/client"
)

// The worker has /shop on two sites.
func TestCheckConsoleButtonsCoverOneSite(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	_, mcmp := c.Addresses()
	e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: "app-1", Contexts: []string{"/shop"}, Balancers: mcmp, Registration: func(conf *client.Config) {
		shop := conf.Hosts[0].Contexts
		conf.Hosts = []client.Host{{Name: "a.example", Contexts: shop}, {Name: "b.example", Contexts: shop}}
	}}).Register()
	c.AwaitWorkersUp("app-1")
	b := startBrowser(t)
	confirm := func(button, result string, a, other int) {
		t.Helper()
		b.click(button)
		b.waitText(result)
		b.click("Close")
		e2ekit.CheckHostStatus(t, c, "a.example", a)
		e2ekit.CheckHostStatus(t, c, "b.example", other)
	}
	const served, held = http.StatusOK, http.StatusServiceUnavailable

	b.open(c.Replicas[0].Admin, "/workers/app-1")
	b.click("Hold… a.example/shop")
	confirm("Hold", "receives no requests", held, served)
	b.click("Hold… b.example/shop")
	confirm("Hold", "receives no requests", held, held)
	b.open(c.Replicas[0].Admin, "/why?url=b.example/shop/")
	b.click("Release…", "b.example/shop")
	confirm("Release", "Released", held, served)
	b.open(c.Replicas[0].Admin, "/workers/app-1")
	b.click("Release… a.example/shop")
	confirm("Release", "Released", served, served)

	c.Must(expectOutput(c, 0, "held", "hold", "--context", "a.example/shop"))
	c.Must(expectOutput(c, 0, "held", "hold", "--context", "b.example/shop"))
	b.open(c.Replicas[0].Admin, "/why?url=b.example/shop/")
	b.waitText("b.example/shop was put on hold")
	b.waitTextGone("a.example")
	b.open(c.Replicas[0].Admin, "/workers/app-1")
	b.click("Release on all workers… a.example/shop")
	confirm("Release", "Released", served, held)
}

func TestCheckConsoleKeepsTheFocusOnAnApplication(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/a", "/b", "/c")
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/applications")
	b.waitText("3 applications")
	mustEvalJS[bool](b, "() => { document.querySelector('#matrix tbody tr:last-child a').focus(); return true }")
	c.Must(expectOutput(c, 0, "held", "hold", "app-1", "--context", "/c"))
	b.waitTrue("/c to be listed first", "() => document.querySelector('#matrix tbody a').innerText === '/c'")
	if got := mustEvalJS[string](b, "() => document.activeElement.innerText"); got != "/c" {
		t.Errorf("the focus is on %.20q", got)
	}
}
