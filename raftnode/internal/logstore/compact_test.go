package logstore

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/raftnode/internal/testkit"
	"github.com/quorate/quorate/test/testenv"
)

// A file that consists mostly of free pages is compacted at startup. A crash during compaction
// loses nothing.
func TestFileCompactionSurvivesCrash(t *testing.T) {
	testenv.SkipIfShort(t)
	dir := t.TempDir()
	s := openTestStore(t, dir)
	big := make([]byte, 256<<10)
	const last = 320
	for i := uint64(1); i <= last; i += 20 {
		var logs []*raft.Log
		for k := i; k < i+20; k++ {
			logs = append(logs, &raft.Log{Index: k, Term: 1, Type: raft.LogNoop, Data: big})
		}
		if err := s.StoreLogs(logs); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.DeleteRange(1, last-30); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	var bloated testLog
	var err error
	path := filepath.Join(dir, "raft", "log.db")
	if bloated.db, err = os.ReadFile(path); err != nil {
		t.Fatal(err)
	}
	if bloated.mark, err = os.ReadFile(filepath.Join(dir, "raft", "log.mark")); err != nil {
		t.Fatal(err)
	}
	if bloated.content, err = bloated.read(dir); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil || info.Size() > int64(len(bloated.db))/2 {
		t.Fatalf("%d bytes became %d (%v)", len(bloated.db), info.Size(), err)
	}
	t.Logf("figure: log.db of %d MiB compacted to %d MiB at the start", len(bloated.db)>>20, info.Size()>>20)

	var whole time.Duration
	for i := range 5 {
		bloated.put(t, dir)
		child := testkit.Child("open", dir)
		began := time.Now()
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		if i > 0 { // the first run is not killed, because it measures how long compaction takes
			time.AfterFunc(whole*time.Duration(i)/5, func() { _ = child.Process.Kill() })
		}
		if err := child.Wait(); err != nil && i == 0 {
			t.Fatal(err)
		}
		if i == 0 {
			whole = time.Since(began)
		}
		left, _ := os.Stat(path + ".new")
		got, err := bloated.read(dir)
		if err != nil || got != bloated.content {
			t.Fatalf("killed after %d fifths (half a file left: %v): %v", i, left != nil, err)
		}
		if _, err := os.Stat(path + ".new"); err == nil {
			t.Errorf("killed after %d fifths: the half file is still there", i)
		}
	}
}
