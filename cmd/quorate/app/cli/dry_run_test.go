package cli

import (
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

func TestDryRunsChangeNothing(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	addWorkers(t, s, "/shop", "", "w1", "w2")
	backup := filepath.Join(t.TempDir(), "state.qb")
	runAgainst(s, "backup", backup).want(t, 0)
	runAgainst(s, "hold w1 --context /shop").want(t, 0)

	runAgainst(s, "release w1 --dry-run").want(t, 0, "It would end:\n- /shop of w1: hold by ")
	runAgainst(s, "release w2 --dry-run").want(t, 0, "no drain or hold that it would end")
	runAgainst(s, "release w3 --dry-run").want(t, 1, `no worker "w3"`)
	runAgainst(s, "release w1 --dry-run --wait").want(t, 2)
	runAgainst(s, "release w1 --dry-run --wait-for /shop").want(t, 2)
	runAgainst(s, "workers remove w2 --dry-run").want(t, 0, "New sessions would fail for /shop.")
	runAgainst(s, "restore --dry-run --yes", backup).want(t, 0, "Dry run. The restore would make 1 change.")

	wantHolds(t, s, "w", "w1/shop")
	clitest.WantText(t, s.Status(t).Workers.Total, "2")
}
