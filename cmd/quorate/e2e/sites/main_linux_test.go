//go:build check

// Package sites tests partitions between sites, with real Tomcat and WildFly servers.
// Run it with `make suite NAME=check-sites` and `make suite NAME=check-latency`.
package sites

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
