//go:build check

package e2e

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// These tests repeat scenarios of this package with limits on real time, so
// `make suite NAME=check-latency` runs them one at a time.

func TestCheckLatencyOfDemoStart(t *testing.T) {
	const limit = 10 * time.Second
	ready := followDemo(t)
	if ready > limit {
		t.Errorf("ready after %s, want at most %s", ready, limit)
	}
}

// MCMP messages should wait at most 1 s, and the scenario logs the measured times. A leader election
// can take longer, so the test fails only at a worker's 5 s timeout.
func TestCheckLatencyOfMembershipChanges(t *testing.T) {
	limit := e2ekit.Scale(5 * time.Second)
	longestWait := changeMembership(t)
	if longestWait > limit {
		t.Errorf("no message was acknowledged for %s, want at most %s", longestWait, limit)
	}
}

// The test checks the median, because some replica is always waiting for a CPU.
func TestCheckLatencyOfRegistrations(t *testing.T) {
	limit := e2ekit.Scale(50 * time.Millisecond)
	median := measureRegistrationLag(e2ekit.StartCluster(t))
	if median > limit {
		t.Errorf("half of the registrations took %s or more, want at most %s", median, limit)
	}
}
