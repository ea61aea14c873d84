//go:build check

package footprint

import (
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestCheckAllocationsPerRequest(t *testing.T) {
	testenv.SkipIfShort(t)
	testAllocations(t, 15_000, 150, 0.1)
}
