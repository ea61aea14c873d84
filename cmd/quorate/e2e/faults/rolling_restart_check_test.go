//go:build check

package faults

import (
	"testing"
)

// With systemd socket activation, a rolling restart goes unnoticed even by clients that know only
// one replica.
func TestCheckRollingSockets(t *testing.T) {
	t.Parallel()
	rollingRestart{Rate: 250, Sockets: true, Set: []string{"replica.ready_delay=1s"}}.run(t)
}
