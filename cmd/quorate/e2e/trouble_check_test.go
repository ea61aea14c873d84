//go:build check

package e2e

import (
	"testing"
	"time"
)

func TestCheckSlowClients(t *testing.T) {
	slowClients(t, 2000, rounds{least: 5, most: 15, limit: 1.5, slack: 10 * time.Millisecond}, time.Second)
}

func TestCheckShortKeepAlive(t *testing.T) {
	t.Parallel() // mostly waits
	shortKeepAlive(t, 40*time.Second)
}

func TestCheckManyHellos(t *testing.T) { manyHellos(t, 10_000, 5*time.Second) }
