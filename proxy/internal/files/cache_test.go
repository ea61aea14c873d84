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

func TestOnlyASettledFileIsNotReadAgain(t *testing.T) {
	created := time.Now()
	for age, wantsSameContent := range map[time.Duration]bool{0: false, time.Hour: true} {
		s := newSite(t, "a")
		synctest.Test(t, func(t *testing.T) {
			synctest.Sleep(time.Until(created.Add(age)))
			s.open("a").Close()
			s.open("a").Close()
			before := s.open("a")
			defer before.Close()
			s.Expire()
			if s.isCached("a") {
				t.Error("the file is not opened in the next period")
			}
			after := s.open("a")
			defer after.Close()
			if isSame := &before.Content[0] == &after.Content[0]; isSame != wantsSameContent || !s.isCached("a") {
				t.Errorf("a file with the age %s keeps its content: %t, and is cached: %t", age, isSame, s.isCached("a"))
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
