package scrub

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
)

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestDamageIsReportedUntilTheFileIsRemoved(t *testing.T) {
	for _, pattern := range []string{"archive/*.seg", "observations/*.obs"} {
		for _, delay := range []time.Duration{changedInterval, unchangedInterval} {
			dir := historytest.Incident(t)
			mustSucceed(t, os.Mkdir(filepath.Join(dir, "archive"), 0o700))
			segments, _ := filepath.Glob(filepath.Join(dir, "*.seg"))
			mustSucceed(t, os.Rename(segments[0], filepath.Join(dir, "archive", "1.seg")))
			var s Scrubber
			now := time.Now()
			s.runRound(dir, now)
			if list := s.Damaged(); len(list) > 0 {
				t.Fatalf("an intact history has the damage %v", list)
			}

			paths, _ := filepath.Glob(filepath.Join(dir, pattern))
			content, err := os.ReadFile(paths[0])
			mustSucceed(t, err)
			content[len(content)-2] ^= 1
			mustSucceed(t, os.WriteFile(paths[0], content, 0o600))
			modified := s.files[paths[0]].modified.Add(time.Second)
			if delay == unchangedInterval {
				modified = s.files[paths[0]].modified
			}
			mustSucceed(t, os.Chtimes(paths[0], modified, modified))
			s.runRound(dir, now.Add(delay-time.Second))
			if list := s.Damaged(); len(list) > 0 {
				t.Errorf("%s was checked again before %v", pattern, delay)
			}
			s.runRound(dir, now.Add(delay))
			if list := s.Damaged(); len(list) != 1 || list[0].Path != paths[0] {
				t.Errorf("%s after %v: %v", pattern, delay, list)
			}

			mustSucceed(t, os.Remove(paths[0]))
			s.runRound(dir, now.Add(delay))
			if list := s.Damaged(); len(list) > 0 {
				t.Errorf("after the removal: %v", list)
			}
		}
	}
}

func TestRoundsShareTheWork(t *testing.T) {
	dir := t.TempDir()
	mustSucceed(t, os.Mkdir(filepath.Join(dir, observation.DirName), 0o700))
	for i := range 3 * filesPerRound {
		name := fmt.Sprintf("1795554000000-%08x.obs", i)
		mustSucceed(t, os.WriteFile(filepath.Join(dir, observation.DirName, name), []byte("damaged\n"), 0o600))
	}
	var s Scrubber
	now := time.Now()
	for round := 1; round <= 3; round++ {
		now = now.Add(changedInterval) // the files that have failed are due again, and must not displace the others
		s.runRound(dir, now)
		if n := len(s.Damaged()); n != round*filesPerRound {
			t.Errorf("%d files after round %d", n, round)
		}
	}
}
