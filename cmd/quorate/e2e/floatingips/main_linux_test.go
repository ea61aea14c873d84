//go:build check || soak

// Package floatingips tests one address for all clients on simulated hosts: floating IP addresses,
// keepalived, and HAProxy in front. It needs root. Run it with
// `make suite NAME=check-floating-ips`, `make suite NAME=check-latency` and
// `make suite NAME=soak-tests`.
package floatingips

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
