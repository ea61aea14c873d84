package deadworkers

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyADamagedFileIsReported(t *testing.T) {
	for content, warns := range map[string]bool{"": false, "{}": false, "{": true} {
		dir := t.TempDir()
		if content != "" {
			if err := os.WriteFile(filepath.Join(dir, fileName), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var log bytes.Buffer
		newReplica(t, 8009).Restore(dir, slog.New(slog.NewTextHandler(&log, nil)))
		if strings.Contains(log.String(), "cannot read the list of dead workers") != warns {
			t.Errorf("%q: the log has %q", content, &log)
		}
	}
}

func TestFailureToSaveIsReportedOnceAndRetried(t *testing.T) {
	r, dir := newReplica(t, 8009), filepath.Join(t.TempDir(), "data")
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		f := r.Restore(dir, slog.New(slog.NewTextHandler(&log, nil)))
		runForASecond := func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := f.Run(ctx); err != nil {
				t.Fatal(err)
			}
		}
		runForASecond()
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		runForASecond()
		if n := strings.Count(log.String(), "cannot save the list of dead workers"); n != 1 {
			t.Errorf("got %d warnings, want 1", n)
		}
		if err := os.Remove(f.path); err != nil {
			t.Fatalf("the file was not saved: %v", err)
		}
		runForASecond()
		if _, err := os.Stat(f.path); err == nil {
			t.Error("the file was written again without a change")
		}
	})
}
