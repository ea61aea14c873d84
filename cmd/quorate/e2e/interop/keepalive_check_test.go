//go:build check

package interop

import (
	"testing"
	"time"
)

func TestCheckShortKeepAlive(t *testing.T) {
	t.Parallel() // mostly waits
	testShortKeepAlive(t, 40*time.Second)
}
