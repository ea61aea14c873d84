//go:build check

// Package sharedfaults tests failures of DNS, databases, storage and links, compared with HAProxy.
// Run it with `make check-shared-faults`.
package sharedfaults

import (
	"testing"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
