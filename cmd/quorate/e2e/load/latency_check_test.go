//go:build check

package load

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// These tests compare latencies, so `make suite NAME=check-latency` runs them one at a time.

// Clients that send or read very slowly do not delay other clients.
func TestCheckLatencySlowClientsDoNotDelayOthers(t *testing.T) {
	eachWorkerProtocol(t, func(t *testing.T, p workerProtocol) {
		testSlowClients(t, p, 300, latencyComparison{minRounds: 3, maxRounds: 8, limit: 1.5, slack: 10 * time.Millisecond}, 400*time.Millisecond)
	})
}

func TestCheckLatencyWithManySlowClients(t *testing.T) {
	testenv.SkipIfShort(t)
	testSlowClients(t, "auto", 2000, latencyComparison{minRounds: 5, maxRounds: 15, limit: 1.5, slack: 10 * time.Millisecond}, time.Second)
}

// Frame floods, and clients that read one byte per second or nothing at all, do not delay other
// HTTP/2 clients.
func TestCheckLatencyHTTP2AbuseDoesNotDelayOtherClients(t *testing.T) {
	eachWorkerProtocol(t, func(t *testing.T, p workerProtocol) {
		testHTTP2Abuse(t, p, 200, latencyComparison{minRounds: 2, maxRounds: 8, limit: 3, slack: 50 * time.Millisecond}, 300*time.Millisecond)
	})
}

// One of four workers is slow, or accepts connections but never responds. Requests to the other
// workers are unaffected.
func TestCheckLatencyFaultyWorkerDoesNotDelayOthers(t *testing.T) {
	for _, kind := range []workerFault{faultSlow, faultUnresponsive} {
		t.Run(string(kind), func(t *testing.T) {
			eachWorkerProtocol(t, func(t *testing.T, p workerProtocol) {
				testFaultyWorker(t, p, kind, 700*time.Millisecond, 1500*time.Millisecond, latencyComparison{minRounds: 1, maxRounds: 4, limit: 1.5, slack: 20 * time.Millisecond})
			})
		})
	}
}

// All packets to one worker are dropped. Requests routed to it wait for one connect timeout, after
// which the replica marks the worker unreachable.
func TestCheckLatencyBlackHoleWorkerCostsOneConnectTimeout(t *testing.T) {
	eachWorkerProtocol(t, func(t *testing.T, p workerProtocol) {
		testBlackHole(t, p, time.Second, 4*time.Second)
	})
}

// Data that a worker flushes reaches the client immediately, even with many streams.
func TestCheckLatencyServerSentEventsAreNotDelayed(t *testing.T) {
	testEventLatency(t, 500, 10, e2ekit.Scale(5*time.Millisecond), 2*time.Second)
}
