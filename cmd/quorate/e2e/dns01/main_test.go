//go:build check

// Package dns01 tests how a cluster obtains wildcard certificates by the dns-01 challenge, with
// Pebble and BIND. It needs root. Run it with `make suite NAME=check-dns-01`.
package dns01

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }
