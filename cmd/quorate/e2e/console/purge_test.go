//go:build check

package console

import "testing"

func TestCheckConsolePurgesTheCache(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/rules")
	b.click("Purge the cache…")
	b.fill("Start of the URLs", "shop.example/sale/?page=2")
	b.waitText("quorate cache purge 'shop.example/sale/?page=2'")
	b.click("Purge the cache")
	b.waitText("Every replica has purged the URLs that start with shop.example/sale/.", "all queries", "no rule")
	b.audit("purged")

	b.fill("Reason (recorded in the history)", "again")
	b.waitTextGone("Every replica has purged")
	b.checkNoErrors("a purge")
}
