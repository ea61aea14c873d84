// Package testenv provides the helpers that tests in all packages share: polling for a condition,
// skipping slow tests, and detecting the race detector.
package testenv

import (
	"fmt"
	"regexp"
	"strings"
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

// SkipIfShort skips the test under -short. In the package tests, call it from those that take more
// than about half a second, typically because they start a process or wait for a real election or
// timeout. In a slow suite, it leaves the test out of the short form, which the release check runs.
func SkipIfShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("too slow for -short")
	}
}

// IfShort returns the first value under -short, and otherwise the second. A slow suite uses it for
// the durations, sizes and lists of cases of its short form.
func IfShort[T any](short, full T) T {
	if testing.Short() {
		return short
	}
	return full
}

// RerunFlags returns the flags with which the test binary runs only the given test again, verbosely
// and in the same form.
func RerunFlags(t testing.TB) []string {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	return []string{"-test.v", "-test.run=" + pattern, fmt.Sprint("-test.short=", testing.Short())}
}

// SkipIfRace skips a test that counts allocations, if the race detector is enabled.
func SkipIfRace(t testing.TB) {
	t.Helper()
	if Race {
		t.Skip("the race detector makes sync.Pool drop items")
	}
}
