//go:build check

package footprint

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestCheckLatencyOfClientDisconnects(t *testing.T) {
	testClientDisconnect(t, 8, e2ekit.Scale(3*time.Second))
}
