package fsm

import "testing"

// A pseudonymised history shows which interface an operator used, but not the operator's name.
func TestSourcePseudonymKeepsPrefix(t *testing.T) {
	other := Names(func(kind, _ string) string { return kind + "-1" })
	for source, want := range map[string]string{
		"cli:ops": "cli:user-1", "api:ops": "api:user-1", "console:ops": "console:user-1", "manager:ops": "manager:user-1",
		"system": "system", "10.0.0.1": "host-1", "::1": "host-1",
	} {
		if got := other.renameSource(source); got != want {
			t.Errorf("%s became %s, want %s", source, got, want)
		}
	}
}
