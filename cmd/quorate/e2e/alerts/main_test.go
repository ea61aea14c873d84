//go:build check

// Package alerts tests the alerts in deploy/monitoring with promtool and a real Prometheus. Run it
// with `make suite NAME=check-alerts`, which also evaluates them on the traffic patterns in
// proxy/alerts_check_test.go.
package alerts

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
