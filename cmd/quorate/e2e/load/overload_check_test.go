//go:build check

package load

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

func TestCheckManyHellos(t *testing.T) {
	testenv.SkipIfShort(t)
	testStalledHandshakes(t, 10_000, 5*time.Second)
}
