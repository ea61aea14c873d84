package raftnode

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Raft retries a write to a full disk four times per second, but the warning is logged once per
// minute.
func TestRepeatedWarnings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		l := newRaftLogger(slog.New(slog.NewTextHandler(&lines, nil)))
		for range 4 * 90 {
			l.Error("failed to append to logs", "error", "no space left on device")
			time.Sleep(250 * time.Millisecond)
		}
		l.Named("snapshot").Error("failed to take snapshot")
		got := strings.Split(lines.String(), "\n")
		if len(got) != 4 || strings.Contains(got[0], "repeated") || !strings.HasSuffix(got[1], `error="no space left on device" repeated=239`) || !strings.Contains(got[2], "snapshot") {
			t.Errorf("%s", &lines)
		}
	})
}
