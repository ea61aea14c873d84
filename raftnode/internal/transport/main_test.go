package transport

import (
	"testing"

	"github.com/quorate/quorate/raftnode/internal/testkit"
)

var testTimeout = testkit.Timeout

var eventually = testkit.Eventually

func TestMain(m *testing.M) { testkit.Main(m, nil) }
