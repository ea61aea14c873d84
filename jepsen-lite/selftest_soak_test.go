//go:build soak

package main

import "testing"

// Each planted bug is detected, and the same seeds pass without the bug.
func TestSoakSelfTest(t *testing.T) {
	if code, out, _ := invoke(t, "self-test"); code != 0 {
		t.Errorf("exit %d, want 0:\n%s", code, out)
	}
}
