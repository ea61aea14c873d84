//go:build check

package console

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/test/e2ekit"
)

// The replicas, the address and the browser exist only in the test's own network namespaces.
func TestCheckConsoleMovesAFloatingIP(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	m := e2ekit.NewMachines(t)
	address := e2ekit.SharedAddresses[0]
	m.Set = append(m.Set, "shared.floating_ips="+address)
	m.SetDNS(true)
	m.StartAll()
	b := startBrowser(t, chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE "+m.IPs[0]))
	b.open(m.Replicas[0].Admin, "/floating-ips")
	b.waitText("active Held by")
	b.audit("floating-ips-active")

	// At least two of the moves start from another holder.
	for _, to := range []int{0, 1, 2} {
		name := m.Replicas[to].Name
		if slices.Equal(m.Holders()[0], []int{to}) {
			continue
		}
		b.click("Move here… " + name)
		b.waitText(fmt.Sprintf("quorate floating-ips move %s --to %s", address, name))
		b.click("Move")
		b.waitText(name + " holds " + address)
		if holders := m.Holders()[0]; !slices.Equal(holders, []int{to}) {
			t.Errorf("after the move to %s, the hosts %v have the address", name, holders)
		}
		b.click("Close")
		b.waitText("active Held by " + name)
	}
	b.checkNoErrors("moving the address")
}
