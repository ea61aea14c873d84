//go:build check

// Package scorecard runs ordinary events against the checkout, earlier releases and HAProxy, and fails
// if the checkout is worse than a release. Run it with `make scorecard`. docs/scorecard.md has the
// results, and docs/internals/scorecard-method.md the method.
//
// Each event runs in namespaces of its own, with a shop: workers that register with one cluster of
// each version, and the same traffic for every load balancer. To add an event, add it to a list in
// one of the files *_events_linux_test.go.
package scorecard

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
