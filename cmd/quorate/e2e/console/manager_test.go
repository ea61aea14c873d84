//go:build check

package console

import (
	"crypto/sha256"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/test/e2ekit"
)

func TestCheckManagerPageRunsACommandOnce(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, admin.ManagerPath)
	b.click("Disable")
	b.waitText("Status: DISABLED")
	b.click("Stop")
	b.waitText("Status: STOPPED")
	c.Must(expectOutput(c, 0, "released", "release", "app-1"))
	b.runActions(chromedp.Reload())
	b.waitText("Status: ENABLED")

	mustEvalJS[bool](b, "() => { window.isLeft = true; history.back(); return true }")
	b.waitTrue("the previous page", "() => !window.isLeft && document.readyState === 'complete'")
	b.runActions(chromedp.Reload()) // the browser may have kept the page
	b.waitText("Status: ENABLED")

	b.runActions(chromedp.EmulateViewport(390, 780, chromedp.EmulateMobile))
	b.waitTrue("the width of a phone", "() => document.documentElement.clientWidth === 390")
	if width := mustEvalJS[int](b, "() => document.documentElement.scrollWidth"); width > 390 {
		t.Errorf("the page is %d pixels wide", width)
	}
	b.checkNoErrors("the manager page")
	b.saveScreenshot("manager-390", chromedp.CaptureScreenshot())
}

func TestCheckManagerPageExplainsAnOutdatedLink(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, admin.ManagerPath)
	c.StopReplica(0)
	c.StartAll()
	b.click("Disable")
	b.waitText("Command ignored", "restart")
	b.click("Continue")
	b.waitText("Status: ENABLED")
	b.click("Disable")
	b.waitText("Status: DISABLED")
}

// restartWithTokens restarts a standalone replica with a file of admin tokens.
func restartWithTokens(c *e2ekit.Cluster, file string) {
	c.StopReplica(0)
	c.Replicas[0].Command = func(cmd *exec.Cmd) { cmd.Args = append(cmd.Args, "--set", "admin.tokens_file="+file) }
	c.StartReplica(0)
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the replica to be ready", func() error { return c.CheckReady(0) })
}

func TestCheckManagerPageOffersNoCommandsToAViewer(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	const viewer = "token-of-the-viewer"
	tokens := filepath.Join(t.TempDir(), "tokens")
	c.WriteFile(tokens, fmt.Sprintf("viewer view %x\n", sha256.Sum256([]byte(viewer))))
	restartWithTokens(c, tokens)
	b := startBrowser(t)
	callDevTools(b, network.SetExtraHTTPHeaders, network.SetExtraHTTPHeadersParams{Headers: network.Headers{"Authorization": "Bearer " + viewer}})
	b.open(c.Replicas[0].Admin, admin.ManagerPath)
	b.waitText("Status: ENABLED")
	b.waitTextGone("Disable")
	mustEvalJS[bool](b, "() => { location.assign(document.links[0].href + '&Cmd=STOP-APP&Range=NODE&JVMRoute=app-1'); return true }")
	b.waitText("Command refused", "drain")
	b.click("Continue")
	b.waitText("Status: ENABLED")
}
