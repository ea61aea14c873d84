package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestUnroutedContextIsListedOncePerBalancer(t *testing.T) {
	welcome := []admin.Unrouted{{Path: "/", Aliases: []string{"localhost"}, Why: "the reason"}}
	var b strings.Builder
	printUnrouted(&b, groupUnrouted([]admin.Worker{
		{Route: "a-1", Balancer: "a", Unrouted: welcome},
		{Route: "a-2", Balancer: "a", Unrouted: welcome},
		{Route: "b-1", Balancer: "b", Unrouted: welcome},
	}))
	if got := b.String(); strings.Count(got, "the reason") != 2 || !strings.Contains(got, "a-2") {
		t.Errorf("got\n%s", got)
	}
}
