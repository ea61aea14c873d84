//go:build check

package footprint

import (
	"testing"
	"time"
)

func TestCheckAllocationsPerRequest(t *testing.T) { testAllocations(t, 15_000, 150, 0.1) }

func TestCheckIdleConnections(t *testing.T) { testIdleMemory(t, 5000, 0) }

func TestCheckBulkTransfersUseConstantMemory(t *testing.T) {
	testLargeBodies(t, 50, 50<<20, 10*time.Second)
}

func TestCheckClientLeaves(t *testing.T) { testClientDisconnect(t, 50, time.Second) }
