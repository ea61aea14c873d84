//go:build e2e || check || soak

// Package load tests balancing, and that responses stay correct and prompt under mixed load,
// overload, slow or abusive clients and faulty workers. Run it with `make test-e2e`,
// `make suite NAME=check-cluster`, `make suite NAME=check-latency` and
// `make suite NAME=soak-tests`.
package load

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
