//go:build check

package console

import (
	"testing"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// A busy browser can deliver the click on the next button before the dialog's close event.
func TestCheckConsoleOpensADialogRightAfterClosingOne(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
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
