package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestUnroutedContextIsListedOncePerBalancer(t *testing.T) {
	welcome := []api.Unrouted{{Path: "/", Aliases: []string{"localhost"}, Why: "the reason"}}
	var b strings.Builder
	printUnrouted(&b, groupUnrouted([]api.Worker{
		{Route: "a-1", Balancer: "a", Unrouted: welcome},
		{Route: "a-2", Balancer: "a", Unrouted: welcome},
		{Route: "b-1", Balancer: "b", Unrouted: welcome},
	}))
	if got := b.String(); strings.Count(got, "the reason") != 2 || !strings.Contains(got, "a-2") {
		t.Errorf("got\n%s", got)
	}
}

func TestJSONHasUnroutedContextsOnlyIfThereAreAny(t *testing.T) {
	worker := clitest.ShopWorker("w1")
	worker.Unrouted = []api.Unrouted{{Path: "/welcome"}}
	runStubbed(t, []stubbedCommand{
		{"contexts -o json", clitest.Stubs{clitest.Listing()}, 0, `{"contexts":[],"index":0}` + "\n"},
		{"contexts -o json", clitest.Stubs{clitest.Listing(worker)}, 0, `{"contexts":[..."/shop"...],"index":0,"unrouted":[..."/welcome"...]}` + "\n"},
	})
}
