//go:build e2e || check

// Package acme tests how a cluster orders, shares and renews certificates, with a test CA.
// Run it with `make test-e2e` and `make suite NAME=check-acme`.
package acme

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
