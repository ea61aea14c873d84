package panictest

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/internal/panics"
)

// A suite stands in for tests that recover from a panic with a value, and exit with a code.
type suite struct {
	value string
	code  int
}

func (s suite) Run() int {
	panics.Report(slog.New(slog.DiscardHandler), panics.Proxy, s.value)
	return s.code
}

func TestGuardFailsOnlyUnexpectedPanics(t *testing.T) {
	for s, want := range map[suite]int{{Provoked, 0}: 0, {Provoked, 2}: 2, {"an example of a bug", 0}: 1} {
		if got := Guard(s).Run(); got != want {
			t.Errorf("%+v: exit code %d, want %d", s, got, want)
		}
	}
}
