//go:build soak

package e2e

import (
	"testing"
	"time"
)

func TestSoakAllocationsPerRequest(t *testing.T) { testAllocations(t, 100_000, 150, 0.01) }

func TestSoakIdleConnections(t *testing.T) { testIdleMemory(t, 10_000, 150*time.Second) }

func TestSoakBulkTransfersUseConstantMemory(t *testing.T) { testLargeBodies(t, 50, 1<<30, time.Minute) }

func TestSoakServerSentEvents(t *testing.T) {
	testEventLatency(t, 500, 20, 5*time.Millisecond, 10*time.Second)
}

func TestSoakClientLeaves(t *testing.T) { testClientDisconnect(t, 200, time.Second) }
