package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestCachePurgePrintsItsScopeAndWarnings(t *testing.T) {
	oneHost := api.PurgeResult{Host: "shop.example", Prefix: "/a%20b", Warnings: []string{"no rule"}}
	runStubbed(t, []stubbedCommand{
		{"cache purge shop.example/a%20b --reason prices", clitest.Stubs{clitest.On(api.PurgeCache, clitest.IfSent("prices", oneHost))}, 0,
			"quorate: warning: no rule\nEvery replica has purged the URLs that start with shop.example/a%20b.\n"},
		{"cache purge /a", clitest.Stubs{clitest.On(api.PurgeCache, api.PurgeResult{Prefix: "/a"})}, 0,
			"Every replica has purged the paths that start with /a, for all hosts.\n"},
		{"cache purge /a", nil, 1, "quorate: cache purge: lb1: refused\n"},
	})
}
