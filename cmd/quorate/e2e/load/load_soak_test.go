//go:build soak

package load

import (
	"testing"
	"time"
)

func TestSoakSlowClients(t *testing.T) {
	testSlowClients(t, "auto", 2000, latencyComparison{minRounds: 15, maxRounds: 45, limit: 1.5, slack: 500 * time.Microsecond}, 2*time.Second)
}

func TestSoakSickWorker(t *testing.T) {
	for _, kind := range []workerFault{faultSlow, faultUnresponsive} {
		t.Run(string(kind), func(t *testing.T) {
			testFaultyWorker(t, "auto", kind, 5*time.Second, 5*time.Second, latencyComparison{minRounds: 5, maxRounds: 15, limit: 1.5, slack: 500 * time.Microsecond})
		})
	}
}

func TestSoakBlackHole(t *testing.T) {
	testBlackHole(t, "auto", 3*time.Second, time.Minute)
}

func TestSoakMixedLoad(t *testing.T) { testMixedLoad(t, "auto", 10*time.Minute) }

func TestSoakHTTP2Trouble(t *testing.T) {
	testHTTP2Abuse(t, "auto", 1000, latencyComparison{minRounds: 15, maxRounds: 45, limit: 1.2, slack: 500 * time.Microsecond}, 2*time.Second)
}

// Runs for ten minutes. Each round measures latency for 10 s while processes are being killed, and
// for 10 s while none are.
func TestSoakHTTP2MixedLoad(t *testing.T) {
	testHTTP2MixedLoad(t, "auto", latencyComparison{minRounds: 30, maxRounds: 30, limit: 1.2, slack: 500 * time.Microsecond}, 10*time.Second)
}

func TestSoakServerSentEvents(t *testing.T) {
	testEventLatency(t, 500, 20, 5*time.Millisecond, 10*time.Second)
}
