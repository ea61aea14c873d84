//go:build check

// Package packaging tests how quorate is distributed: the container image, the packages, the
// systemd units, go install, the dashboard and the configuration for Prometheus. Run it with
// `make suite NAME=check-packaging`.
package packaging

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
