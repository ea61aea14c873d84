//go:build check

package load

import (
	"testing"
	"time"
)

func TestCheckManyHellos(t *testing.T) { testStalledHandshakes(t, 10_000, 5*time.Second) }
