//go:build e2e || check || soak

// Package history tests what a cluster records about its past: events, observations, requests,
// traffic, support bundles and replays. Run it with `make test-e2e`,
// `make suite NAME=check-cluster` and `make suite NAME=soak-tests`.
package history

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
