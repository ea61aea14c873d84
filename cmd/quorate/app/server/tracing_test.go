package server

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/tracing"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/testenv"
)

func TestOnlyAPersistentTraceFailureIsReported(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		isReported := func() bool {
			return slices.ContainsFunc(f.localFailures(), func(x raftnode.LocalFailure) bool { return x.Code == problem.TraceExportFailing })
		}
		f.tracer.Configure(tracing.Settings{Endpoint: "://"}) // fails without a connection
		f.tracer.Record(new(tracing.Trace), new(requestlog.Request), "")
		f.runTask(f.tracer.Run)
		testenv.Eventually(t, "the export fails", func() bool { return f.tracer.Failure() != nil })
		wantEqual(t, "reported at once", isReported(), false)
		time.Sleep(persistentTraceFailure)
		wantEqual(t, "reported later", isReported(), true)
	})
}
