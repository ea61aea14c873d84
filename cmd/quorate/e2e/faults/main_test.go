//go:build e2e || check

// Package faults tests that a cluster keeps serving while replicas and workers crash, freeze or
// restart, and while disks and networks fail. Run it with `make test-e2e`,
// `make suite NAME=check-cluster` and `make suite NAME=check-latency`.
package faults

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
