package raftnode

import (
	"log/slog"
	"strings"
	"testing"
)

func TestRaftLogger(t *testing.T) {
	var lines strings.Builder
	log := slog.New(slog.NewTextHandler(&lines, &slog.HandlerOptions{Level: slog.LevelInfo}))
	l := newRaftLogger(log)
	l.Info("entering leader state")
	l.Error("failed to heartbeat to", "peer", "x")
	l.Named("snapshot").With("id", 7).Error("failed to take snapshot", "error", "disk full")
	newTransportLogger(log).Error("failed to decode incoming command")
	if got := lines.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `level=WARN msg="failed to take snapshot" from=raft id=7 error="disk full"`) {
		t.Errorf("%s", got)
	}
}
