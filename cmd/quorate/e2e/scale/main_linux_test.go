//go:build check

// Package scale tests that the work per worker or rule does not grow with their number. It counts
// the steps of an instrumented binary, so the load of the host does not decide the result. Run it
// with `make suite NAME=check-scale`.
package scale

import (
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) {
	e2ekit.Binary = filepath.Join(buildDir, "quorate") // the first test builds it
	e2ekit.Main(m)
}
