//go:build soak

package interop

import (
	"testing"
	"time"
)

func TestSoakShortKeepAlive(t *testing.T) { testShortKeepAlive(t, 10*time.Minute) }
