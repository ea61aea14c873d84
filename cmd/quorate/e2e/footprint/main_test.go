//go:build e2e || check || soak

// Package footprint tests the allocations, memory and time that requests, connections, workers and
// long histories cost a replica. Run it with `make test-e2e`, `make suite NAME=check-cluster`,
// `make suite NAME=check-latency` and `make suite NAME=soak-tests`.
package footprint

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
