//go:build check

package footprint

import "testing"

func TestCheckAllocationsPerRequest(t *testing.T) { testAllocations(t, 15_000, 150, 0.1) }
