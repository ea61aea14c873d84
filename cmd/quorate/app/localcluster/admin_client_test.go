package localcluster

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestProblemsAreFormattedOnOneLine(t *testing.T) {
	const want = "no_leader: no leader; disk_full lb2: disk full: 3 MiB free"
	if got := Problems([]api.Problem{{Code: "no_leader", Detail: "no leader"}, {Code: "disk_full", Replica: "lb2", Detail: "disk full: 3 MiB free"}}); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
