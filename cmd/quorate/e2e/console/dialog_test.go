//go:build check

package console

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// A busy browser can deliver the click on the next button before the dialog's close event.
func TestCheckConsoleOpensADialogRightAfterClosingOne(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/workers/app-1")
	b.click("Set weight…")
	b.waitText("Weight in percent")
	mustEvalJS[bool](b, `() => {
		document.querySelector('dialog > .close').click()
		document.querySelector('main [data-act=drain]').click()
		return true
	}`)
	b.waitText("Equivalent command", "quorate drain app-1")

	// requestClose does what the Escape key does.
	if !mustEvalJS[bool](b, "() => { actDialog.requestClose(); return actStream === null }") {
		t.Error("a closed dialog still receives updates")
	}
	b.checkNoErrors("two dialogs")
}

// startSingle starts a standalone replica.
func startSingle(t *testing.T, set ...string) *e2ekit.Cluster {
	t.Helper()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: set})
	c.StartAll()
	return c
}

// press sends keys to the element that has the focus.
func (b *tab) press(keys string) {
	b.t.Helper()
	b.runActions(chromedp.KeyEvent(keys))
}

// pauseUpdates stops the live updates of the open dialog, as if the next one had not arrived yet.
func (b *tab) pauseUpdates() {
	b.t.Helper()
	mustEvalJS[bool](b, "() => { actStream.close(); return true }")
}

// isInView reports whether some elements match the selector, and all of them have the text and are
// visible from corner to corner without scrolling.
func (b *tab) isInView(selector, text string) bool {
	b.t.Helper()
	return mustEvalJS[bool](b, `(selector, text) => {
		const all = [...document.querySelectorAll(selector)]
		return all.length > 0 && all.every(e => {
			const { left, top, right, bottom } = e.getBoundingClientRect()
			const corners = [[left + 3, top + 3], [right - 3, bottom - 3]]
			return e.textContent.includes(text) && corners.every(at => e.contains(document.elementFromPoint(...at)))
		})
	}`, selector, text)
}

func TestCheckConsoleNeverShowsThePreviousDialog(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	c.StartWorker("app-2", "/shop")
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/workers")
	b.click("Drain… app-1")
	b.waitText("quorate drain app-1")
	b.click("Close")
	c.KillReplica(0)
	b.click("Hold… app-2")
	b.waitText("Any drain or hold that you have already started")
	b.waitTextGone("quorate drain app-1")
	b.audit("dialog-unreachable")
}

func TestCheckConsoleKeepsAHoldThatItsUserHasNotSeen(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/workers")
	b.click("Drain… app-1")
	b.fill("Reason (recorded in the history)", "version 2")
	c.Must(expectOutput(c, 0, "held", "hold", "app-1", "--reason", "broken disk"))
	b.waitText("Draining replaces the hold")
	b.click("Drain")
	b.waitText("Nothing was changed, because the state has changed")
	b.audit("dialog-conflict")
	c.Must(c.CheckWorkerStatus("app-1", "held"))
	b.click("Review with the current state")
	b.click("Drain")
	b.waitText("Drain started by", "version 2")
}

func TestCheckConsoleTransferDialogFollowsTheLeader(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	first, second := c.Replicas[c.LeaderIndex()], c.Replicas[c.FollowerIndex()]
	b := startBrowser(t)
	b.open(second.Admin, "/")
	b.click("Transfer leadership…", second.Name)
	b.click("Transfer leadership")
	b.waitText("Leadership was transferred. " + second.Name + " is the leader.")
	c.Must(expectOutput(c, 0, first.Name, "replicas", "transfer", first.Name))
	b.waitText("Leadership was transferred. " + first.Name + " is the leader.")
}
