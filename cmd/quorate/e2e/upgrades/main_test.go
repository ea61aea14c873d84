//go:build check

// Package upgrades tests upgrades, downgrades and clusters of two versions, with releases that it
// builds from the Git history. Run it with `make suite NAME=check-cluster`.
package upgrades

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
