//go:build !windows

package files

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

func TestOnlyASettledFileStaysInMemoryForAMinute(t *testing.T) {
	created := time.Now()
	for _, c := range []struct {
		age     time.Duration
		periods int
	}{{0, 0}, {time.Hour, reopenAfter}} {
		s := newSite(t, "a")
		synctest.Test(t, func(t *testing.T) {
			synctest.Sleep(time.Until(created.Add(c.age)))
			s.open("a").Close()
			s.open("a").Close()
			for period := range c.periods + 2 {
				if want := period <= c.periods; s.isCached("a") != want {
					t.Errorf("a file with the age %s in period %d: want cached = %t", c.age, period, want)
				}
				s.Expire()
			}
		})
	}
}

func TestFileThatIsOverwrittenWithItsSizeAndTimeIsReadAgain(t *testing.T) {
	s := newSite(t, "a")
	s.open("a").Close()
	before := s.open("a")
	defer before.Close()
	testenv.Eventually(t, "the file system's clock has advanced", func() bool {
		name := filepath.Join(s.root, "a")
		err := errors.Join(os.WriteFile(name, []byte("b"), 0o644), os.Chtimes(name, modified, modified))
		info, statErr := os.Stat(name)
		return err == nil && statErr == nil && changeTime(info).After(changeTime(before.Info))
	})
	after := s.open("a")
	defer after.Close()
	if string(after.Content) != "b" {
		t.Errorf("the file contains %q", after.Content)
	}
}
