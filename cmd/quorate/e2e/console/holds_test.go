//go:build check

package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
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

// A static worker for all hosts has a row of its own, but is one application with the others to its clients.
func TestCheckConsoleHoldsAnApplicationWithAStaticWorker(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	url := fmt.Sprint("http://127.0.0.1:", e2ekit.StartStubWorkers(t, 1)[0])
	c.Must(expectOutput(c, 0, "static-1", "workers", "add", "static-1", "--url", url, "--context", "/shop"))
	c.AwaitWorkersUp("static-1")
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/applications")
	for i, row := range []string{"*/shop", "localhost/shop"} {
		b.click("Hold… " + row)
		b.click("Hold")
		b.waitText("Maintenance mode is on")
		b.click("Close")
		for _, host := range []string{"localhost", "127.0.0.1", "shop.example"} {
			e2ekit.CheckHostStatus(t, c, host, http.StatusServiceUnavailable)
		}
		b.waitTrue("both rows in maintenance", "() => [...document.querySelectorAll('#matrix tbody tr')].filter(row => row.innerText.includes('Maintenance')).length === 2")
		b.saveScreenshot(fmt.Sprint("static-held-", i), chromedp.CaptureScreenshot())
		mustEvalJS[bool](b, "() => { document.querySelector('#matrix [data-key^=\"*\"] [data-act=release]').click(); return true }")
		b.click("Release")
		b.waitText("Released")
		b.click("Close")
		e2ekit.CheckHostStatus(t, c, "localhost", http.StatusOK)
	}
}

// Only alpha.example has /cart, and beta.example has /. Both have /pay, as a static worker has for all hosts.
func TestCheckConsoleHoldsOnlyTheApplicationOfARow(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	startOnSite(c, "alpha-1", "alpha.example", "/cart", "/pay")
	startOnSite(c, "beta-1", "beta.example", "/", "/pay")
	url := fmt.Sprint("http://127.0.0.1:", e2ekit.StartStubWorkers(t, 1)[0])
	c.Must(expectOutput(c, 0, "static-1", "workers", "add", "static-1", "--url", url, "--context", "/pay", "--alias", "*"))
	c.AwaitWorkersUp("static-1")
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/applications")
	checkRefused := func(after, want string) {
		t.Helper()
		for _, name := range []string{"alpha.example/cart", "beta.example/cart", "alpha.example/pay", "beta.example/pay", "other.example/pay"} {
			host, path, _ := strings.Cut(name, "/")
			if got := fetchFromSite(c, host, "/"+path+"/x"); (got == http.StatusServiceUnavailable) != (name == want) {
				t.Errorf("after %s, %s responds with %d", after, name, got)
			}
		}
	}
	for row, refused := range map[string]string{"alpha.example/cart": "alpha.example/cart", "*/pay": "other.example/pay", "beta.example/pay": "beta.example/pay"} {
		for _, action := range []string{"Hold", "Drain"} {
			b.click(action + "… " + row)
			b.waitText(action+" "+row+" on all workers", "This applies only to "+row+".")
			b.click(action)
			b.waitText("stays in effect until you release it")
			b.click("Close")
			checkRefused(action+" "+row, refused)
			b.waitTrue("one row in maintenance", "() => [...document.querySelectorAll('#matrix tbody tr')].filter(row => row.innerText.includes('Maintenance')).length === 1")
			b.click("Release… "+row, "Maintenance")
			b.click("Release")
			b.waitText("Released")
			b.click("Close")
			checkRefused("the release of "+row, "")
		}
	}
}
