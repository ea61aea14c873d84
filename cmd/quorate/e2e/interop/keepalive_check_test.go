//go:build check

package interop

import (
	"testing"
	"time"
)

func TestCheckShortKeepAlive(t *testing.T) {
	t.Parallel() // safe in parallel: the test is mostly idle
	testShortKeepAlive(t, 40*time.Second)
}
