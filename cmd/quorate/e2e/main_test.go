//go:build e2e || check

// Package e2e tests the quorate binary from the outside, with real processes and connections.
// `make test-e2e` runs it, and `make suite NAME=check-latency` checks its limits on real time. Each
// subdirectory is a suite for one subject, and the shared helpers are in test/e2ekit.
package e2e

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
