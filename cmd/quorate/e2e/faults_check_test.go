//go:build check

package e2e

import (
	"testing"
	"time"
)

func TestCheckSlowClients(t *testing.T) {
	testSlowClients(t, "auto", 2000, latencyComparison{minRounds: 5, maxRounds: 15, limit: 1.5, slack: 10 * time.Millisecond}, time.Second)
}

func TestCheckManyHellos(t *testing.T) { testStalledHandshakes(t, 10_000, 5*time.Second) }
