package hostport

import "testing"

func TestWithDefaultPortKeepsAnExplicitPort(t *testing.T) {
	for address, want := range map[string]string{
		"lb1":      "lb1:6666",
		"lb1:80":   "lb1:80",
		"::1":      "[::1]:6666",
		"[::1]":    "[::1]:6666",
		"[::1]:80": "[::1]:80",
	} {
		if got := WithDefaultPort(address, "6666"); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}
