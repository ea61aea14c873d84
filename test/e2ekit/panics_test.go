package e2ekit

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/panics"
)

// A failureCounter counts failures instead of failing the test.
type failureCounter struct {
	testing.TB
	failures int
}

func (f *failureCounter) Errorf(string, ...any) { f.failures++ }

func TestLoggedPanicFailsTheTestEvenIfAnErrorIsExpected(t *testing.T) {
	for _, total := range panics.Totals() {
		var log strings.Builder
		panics.Report(slog.New(slog.NewJSONHandler(&log, nil)), total.Component, "disk full")
		counter := &failureCounter{TB: t}
		c := NewCluster(counter, localcluster.Config{Program: "never started", Replicas: 1})
		c.ExpectedError = "disk full"
		c.WriteFile(c.Replicas[0].Log, log.String())
		c.cleanup()
		FailOnPanic(counter, log.String())
		if counter.failures != 2 {
			t.Errorf("%s: %d of 2 checks failed", total.Component, counter.failures)
		}
	}
}
