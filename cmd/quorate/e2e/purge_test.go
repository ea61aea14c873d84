//go:build e2e

package e2e

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestPurgeSucceedsOnlyWithEveryReplica(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	e2ekit.AwaitCLI(t, c, "cache purge https://shop.example:8443/sale/?page=2 --reason prices", 0,
		"all queries", "no rule", "Every replica has purged the URLs that start with shop.example/sale/.")
	e2ekit.AwaitCLI(t, c, "events", 0, "PURGE", "shop.example/sale/", "prices")

	c.KillReplica(2)
	e2ekit.AwaitCLI(t, c, "cache purge /static/", 1, "not confirmed by "+c.Replicas[2].Name+",", "is recorded", "when it catches up")
	c.StartReplica(2)
	e2ekit.AwaitCLI(t, c, "cache purge /static/", 0, "for all hosts")
}
