// Package testenv provides the helpers that tests in all packages share: polling for a condition,
// skipping slow tests, and detecting the race detector.
package testenv

import (
	"testing"
	"time"
)

// Timeout is how long Eventually waits. It is generous, because tests must pass on a busy host.
const Timeout = 30 * time.Second

// Eventually polls condition() until it returns true, and fails the test if that takes longer than
// Timeout. The what argument describes the condition in the failure message.
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	EventuallyWithin(t, Timeout, what, condition)
}

// EventuallyWithin is like Eventually, with the given timeout.
func EventuallyWithin(t testing.TB, timeout time.Duration, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !condition(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out after %s waiting for: %s", timeout, what)
		}
	}
}

// SkipIfShort skips the test under -short. Call it from tests that take more than about half a
// second, typically because they start a process or wait for a real election or timeout.
func SkipIfShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow test; make test runs it")
	}
}

// SkipIfRace skips a test that counts allocations, if the race detector is enabled.
func SkipIfRace(t testing.TB) {
	t.Helper()
	if Race {
		t.Skip("the race detector makes sync.Pool drop items")
	}
}
