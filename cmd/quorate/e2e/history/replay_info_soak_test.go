//go:build soak

package e2e

import (
	"testing"
)

func TestSoakReplayStateIsINFO(t *testing.T) { testReplayMatchesINFO(t, 1200, 1000) }
