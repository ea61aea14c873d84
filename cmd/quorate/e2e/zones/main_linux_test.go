//go:build check

// Package zones tests locality and the maintenance of a site, and compares partitions with httpd.
// Run it with `make check-zones`.
package zones

import (
	"testing"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
