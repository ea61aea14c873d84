package cli

import (
	"testing"

	"github.com/quorate/quorate/test/servertest"
)

func TestKeepWithdrawsAllSelectedWorkersOrNone(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	addWorkers(t, s, "/shop", "blue", "w1", "w2")
	addWorkers(t, s, "/shop", "green", "w3")
	for _, c := range []struct {
		command string
		code    int
		held    []string
	}{
		{"drain --domain blue --keep 2 --no-wait", 1, nil},
		{"hold w1 w2 --keep 2", 1, nil},
		{"drain --domain blue --keep 2 --dry-run", 1, nil},
		{"drain --domain blue --keep 1 --dry-run", 0, nil},
		{"drain --context /shop --keep 1", 2, nil},
		{"drain w1 --keep -1", 2, nil},
		{"drain --domain blue --keep 1 --no-wait", 0, []string{"w1", "w2"}},
		{"hold w3 --keep 1", 1, []string{"w1", "w2"}},
		{"release --domain blue --wait", 0, nil},
		{"drain w3 --keep 2 --idle 0s --then hold", 0, []string{"w3"}},
	} {
		runAgainst(s, c.command).want(t, c.code)
		wantHolds(t, s, "w", c.held...)
	}
}
