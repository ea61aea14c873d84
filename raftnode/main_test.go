package raftnode

import (
	"testing"

	"github.com/quorate/quorate/raftnode/internal/testkit"
)

var (
	slowdown        = testkit.Slowdown
	testTimeout     = testkit.Timeout
	eventually      = testkit.Eventually
	checkLogInChild = testkit.CheckLogInChild(ErrDamaged)
)

func TestMain(m *testing.M) {
	testkit.Main(m, map[string]func([]string) error{"check-log": testkit.CheckLog(CheckLogAlone)})
}
