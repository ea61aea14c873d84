//go:build check

package console

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestCheckConsoleRemembersTheIdleTimeOfADrain(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("app-1", "/shop")
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/workers")
	b.click("Drain… app-1")
	b.click("Reason (recorded in the history)")
	b.press("\t\t15") // past the name, to the list of idle times
	b.waitText("quorate drain app-1 --idle 15m")
	b.audit("drain-idle")
	b.click("Drain")
	b.waitText("of 15m")
	for _, r := range c.Replicas {
		b.open(r.Admin, "/workers")
		b.click("Progress… app-1")
		b.waitText("Draining app-1", "of 15m")
	}
}

func TestCheckConsoleFitsTheButtonsOfWorkersOnAPhone(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop", "/api")
	c.StartWorker("tomcat-2.frankfurt.example.internal", "/shop")
	c.Must(expectOutput(c, 0, "held", "hold", "tomcat-2.frankfurt.example.internal", "--reason", "https://tickets.example/12345"))
	c.Must(expectOutput(c, 0, "draining", "drain", "app-1", "--no-wait"))
	c.Must(expectOutput(c, 0, "held", "hold", "--context", "/api"))
	b := startBrowser(t)
	b.setScreen(screen{"light", 390, 2500})
	for name, path := range map[string]string{"workers": "/workers", "groups": "/workers?by=context", "worker": "/workers/app-1"} {
		b.open(c.Replicas[0].Admin, path)
		b.waitText("Release…")
		b.saveScreenshot(name+"-390", chromedp.CaptureScreenshot())
		if !b.isInView(".acts button", "…") {
			t.Errorf("%s: a button is cut off", path)
		}
	}
}

func TestCheckConsoleExplainsAReusedNameOfAWorker(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	ports := e2ekit.StartStubWorkers(t, 2)
	b := startBrowser(t)
	add := func(port int) {
		t.Helper()
		b.open(c.Replicas[0].Admin, "/act?do=add")
		b.fill("Name (also the route in session IDs)", "api-1")
		b.fill("URL", fmt.Sprint("127.0.0.1:", port))
		b.click("Add static worker")
	}
	add(ports[0])
	b.waitText("api-1 was added")
	add(ports[1])
	b.waitText("api-1 already exists", "Choose another name")
	b.waitTextGone("--replace")

	c.Must(expectOutput(c, 0, "10%", "workers", "weight", "api-1", "10%"))
	b.open(c.Replicas[0].Admin, "/workers/api-1")
	b.click("Remove…")
	b.waitText("The weight of 10% stays with the name")
	b.click("Remove")
	b.waitText("api-1 was removed")
	add(ports[1])
	b.waitText("An earlier worker of this name has left it the weight 10%")
	b.click("Set weight…")
	b.fill("Weight in percent", "100")
	b.click("Set weight")
	b.waitText("was set to 100%")
}
