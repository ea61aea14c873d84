//go:build check

package proxy

import "testing"

func TestCheckDisconnectedClientsLeaveTheQueue(t *testing.T) { testDisconnects(t, 10_000) }
