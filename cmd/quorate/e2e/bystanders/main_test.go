//go:build check

// Package bystanders tests with real servers that unusual messages harm no other user.
// Run it with `make suite NAME=check-bystanders`.
package bystanders

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
