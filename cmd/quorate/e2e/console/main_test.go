//go:build check || soak

// Package console tests the web console, the affinity cookie and the CORS recipe in Chromium. Run
// it with `make suite NAME=check-console`.
package console

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
