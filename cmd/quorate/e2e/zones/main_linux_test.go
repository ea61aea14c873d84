//go:build check

// Package zones tests locality and the maintenance of a site, and compares partitions with httpd.
// Run it with `make suite NAME=check-zones`.
package zones

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
