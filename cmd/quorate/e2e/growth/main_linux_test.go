//go:build check

// Package growth measures the CPU time and peak memory of every reading command, API route and
// console page, and of the common changes, in a usual cluster and in larger ones. Run it with
// `make suite NAME=check-growth`.
package growth

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
