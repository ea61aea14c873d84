//go:build check

package console

import (
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// Takes a rollout through all of its states with the buttons.
func TestCheckConsoleRollout(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("app-1", "/shop")
	traffic, mcmp := c.Addresses()
	loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 20, Rate: 50, MayFail: true, Visit: loadgen.Get("/shop/")})
	b := startBrowser(t)
	b.open(c.Replicas[c.FollowerIndex()].Admin, "/rollouts")
	b.click("Start a rollout…")
	b.fill("Application", "/shop")
	b.fill("Domain of the new version", "green")
	b.fill("Steps in percent (100 is blue/green)", "20%, 100%")
	b.waitText("quorate rollout start /shop --to green --steps 20,100")
	b.audit("rollout-start")
	b.click("Start a rollout")
	b.waitText("The rollout is running at 0%")
	b.click("Close")
	b.waitText("no worker of green is available")
	e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: "app-2", Contexts: []string{"/shop"}, Balancers: mcmp,
		Registration: func(conf *client.Config) { conf.Node.Domain = "green" }}).Register()
	b.waitText("20% of new sessions", "requests failed")
	b.audit("rollout-running")
	for _, step := range [][3]string{
		{"Pause…", "Pause the rollout", "paused at 20%"},
		{"Resume…", "Resume the rollout", "running at 20%"},
		{"Promote…", "Promote to 100%", "running at 100%"},
		{"Roll back…", "Roll back the rollout", "rolled back from green"},
	} {
		b.click(step[0])
		b.click(step[1])
		b.waitText(step[2])
		c.Must(expectOutput(c, 0, step[2], "rollout", "status"))
		b.click("Close")
	}
	b.waitText("rolled back by")
	b.audit("rollout-rolled-back")
	b.click("Finish…")
	b.waitText("app-2 will get no new sessions of /shop")
	b.audit("rollout-finish")
	b.click("Finish the rollout")
	b.waitText("The rollout was finished")
	b.click("Close")
	b.waitText("There are no rollouts")
	b.checkNoErrors("a rollout")
}

func TestCheckConsoleOverrulesTheJudgement(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("app-1", "/shop")
	traffic, mcmp := c.Addresses()
	loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 20, Rate: 50, Visit: loadgen.Get("/shop/")})
	c.Must(expectOutput(c, 0, "green", "rollout", "start", "/shop", "--to", "green", "--steps", "50,100", "--no-wait"))
	e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: "app-2", Contexts: []string{"/shop"}, Balancers: mcmp,
		Registration: func(conf *client.Config) { conf.Node.Domain = "green" },
		Intercept: func(_ http.ResponseWriter, r *http.Request) bool {
			r.URL.RawQuery = "do=slow&for=300ms" // a slow version is in doubt during its warm-up
			return false
		}}).Register()
	b := startBrowser(t)
	b.open(c.Replicas[c.FollowerIndex()].Admin, "/rollouts")
	b.click("Continue anyway…")
	b.waitText("quorate rollout resume --skip-judgement /shop")
	b.saveScreenshot("rollout-overrule", chromedp.FullScreenshot(100))
	b.click("Overrule the judgement")
	b.waitTextGone("Equivalent command")
	b.click("Close")
	b.waitText("The judgement is skipped")
	b.waitTextGone("Continue anyway…")
	b.checkNoErrors("overruling the judgement")
}
