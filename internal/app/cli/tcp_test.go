package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/servertest"
)

func TestStaticTCPWorkerNeedsOnlyAnAddressAndABalancer(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "shop-1", Contexts: []string{"/"}, Alias: "shop.example"})
	url := "tcp://" + servertest.ListenTCPWorker(t, "db-1")
	runAgainst(s, "workers add db-1 --url "+url).want(t, 2, `--balancer: "": is required for a TCP worker`)
	added := runAgainst(s, "workers add db-1 --balancer db --url "+url).want(t, 0, "db-1 added: "+url+" serves /tcp:db.")
	if strings.Contains(added.stderr, "shop.example") {
		t.Errorf("a TCP worker shares no requests:\n%s", added.stderr)
	}
	runAgainst(s, "hold --context db.example/tcp:db").want(t, 1, "/tcp:db has no host names: omit db.example")
	runAgainst(s, "hold --context /tcp:db --page-text sorry").want(t, 1, "cannot be shown a page")
	runAgainst(s, "hold --context /tcp:db").want(t, 0)
}
