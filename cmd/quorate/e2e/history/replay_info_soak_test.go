//go:build soak

package history

import (
	"testing"
)

func TestSoakReplayStateIsINFO(t *testing.T) { testReplayMatchesINFO(t, 1200, 1000) }
