//go:build soak

package footprint

import (
	"testing"
	"time"
)

func TestSoakAllocationsPerRequest(t *testing.T) { testAllocations(t, 100_000, 150, 0.01) }

func TestSoakIdleConnections(t *testing.T) { testIdleMemory(t, 10_000, 150*time.Second) }

func TestSoakBulkTransfersUseConstantMemory(t *testing.T) { testLargeBodies(t, 50, 1<<30, time.Minute) }

func TestSoakClientLeaves(t *testing.T) { testClientDisconnect(t, 200, time.Second) }
