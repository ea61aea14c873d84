//go:build check

// Package h2workers tests HTTP/2 to real Tomcat and WildFly servers.
// Run it with `make check-grpc`.
package h2workers

import (
	"testing"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
