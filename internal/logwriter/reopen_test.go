package logwriter

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/test/testenv"
)

// With repeated rotation under load, every line appears exactly once, intact, in one of the files.
func TestReopenUnderLoad(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "test.log")
	w := open(t, Config{Name: "test log", Output: path, Collect: collect})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()

	const writers, each, rotations = 4, 1000, 20
	var all sync.WaitGroup
	for g := range writers {
		all.Go(func() {
			for i := range each {
				writeNumbered(w, g*each+i, 1)
				if i%64 == 0 {
					runtime.Gosched() // otherwise all lines are written before the first rotation
				}
			}
		})
	}
	for i := range rotations {
		if err := os.Rename(path, fmt.Sprintf("%s.%d", path, i)); err != nil {
			t.Fatal(err)
		}
		if err := w.Reopen(); err != nil {
			t.Fatal(err)
		}
	}
	all.Wait()
	cancel()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	var found []int
	files, err := filepath.Glob(path + "*")
	if err != nil || len(files) != rotations+1 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, parseNumbers(t, string(b))...)
	}
	slices.Sort(found)
	if len(found)+int(w.Dropped()) != writers*each || len(slices.Compact(found)) != len(found) {
		t.Errorf("%d lines and %d dropped of %d", len(found), w.Dropped(), writers*each)
	}
	if w.next != nil {
		t.Error("a file is left open")
	}
	if err := w.Reopen(); err != nil || w.next != nil {
		t.Errorf("after the end: %v, %v", err, w.next)
	}
}

// After Reopen, an idle Writer no longer touches the old file, and new lines go to the new file.
func TestReopenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "test.log")
		w := open(t, Config{Name: "test log", Output: path, Collect: collect})
		stop := startWriter(t, w)
		writeNumbered(w, 0, 2)
		time.Sleep(collect)
		synctest.Wait()
		old := w.out.(*os.File)
		if err := os.Rename(path, path+".1"); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if err := w.Reopen(); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if _, err := old.Stat(); err == nil {
			t.Error("the old file is still open")
		}
		writeNumbered(w, 0, 3)
		if err := stop(); err != nil {
			t.Error(err)
		}
		for name, n := range map[string]int{path: 3, path + ".1": 2} {
			b, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			checkSequence(t, string(b), n)
		}
		if mode, err := fsutil.Permissions(path); err != nil || mode&0o137 != 0 {
			t.Errorf("mode %v, %v", mode, err)
		}
	})
}

func TestExistingFileIsAppendedTo(t *testing.T) {
	path := filepath.Join(t.TempDir(), "test.log")
	for i := range 3 {
		w := open(t, Config{Name: "test log", Output: path, Collect: collect})
		writeNumbered(w, i, 1)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := w.Run(ctx); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	checkSequence(t, string(b), 3)
}

// The disk fills up in the middle of a line, and the operator moves the log to another disk. The
// new file contains the whole line and all later ones.
func TestReopenWithinLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "test.log")
		w := open(t, Config{Name: "test log", Output: path, Collect: collect})
		w.closeOutput(w.out)
		size := len(makeLine(0, usual))
		old := &sink{fail: func() error { return errFull }, limit: size + size/2}
		w.out = old
		stop := startWriter(t, w)
		writeNumbered(w, 0, 4)
		time.Sleep(collect)
		synctest.Wait()
		if got := len(old.text()); got != size+size/2 {
			t.Fatalf("the full disk has %d bytes", got)
		}
		if err := w.Reopen(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // Reopen triggers the retry without the one-second delay
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		// Line 0 was written completely to the old file; lines 1 to 3 go to the new file.
		if list := parseNumbers(t, string(b)); !slices.Equal(list, []int{1, 2, 3}) {
			t.Errorf("the new file has %v", list)
		}
		if err := stop(); err != nil || w.Dropped() != 0 {
			t.Errorf("%v, %d dropped", err, w.Dropped())
		}
	})
}

// Opening the new file blocks, as with a FIFO that has no reader. The old file stays in use until
// the new one is open.
func TestReopenHangs(t *testing.T) {
	testenv.SkipOnWindows(t, "named pipes in the file system")
	testenv.SkipIfShort(t)
	t.Parallel()
	path := filepath.Join(t.TempDir(), "test.log")
	w := open(t, Config{Name: "test log", Output: path, Patience: time.Minute})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	testenv.Mkfifo(t, path)
	if err := w.Reopen(); err == nil || !strings.HasSuffix(err.Error(), "could not be opened within 2s") {
		t.Errorf("%v", err)
	}
	writeNumbered(w, 0, 1)
	old, err := os.ReadFile(path + ".1")
	if err != nil {
		t.Fatal(err)
	}
	checkSequence(t, string(old), 1)

	reader, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	read := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(reader).ReadString('\n')
		read <- line
	}()
	for next := 1; ; next++ {
		writeNumbered(w, next, 1)
		select {
		case text := <-read:
			if list := parseNumbers(t, text); len(list) != 1 || list[0] > next {
				t.Errorf("the new file has %v after line %d", list, next)
			}
			cancel()
			if err := <-done; err != nil {
				t.Error(err)
			}
			return
		case <-time.After(time.Millisecond):
		}
	}
}

func TestReopenErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "log")
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, "test.log")
		w := open(t, Config{Name: "test log", Output: path, Collect: collect})
		stop := startWriter(t, w)
		if err := os.Rename(dir, dir+".old"); err != nil {
			t.Fatal(err)
		}
		err := w.Reopen()
		if err == nil || !strings.HasPrefix(err.Error(), "reopen test log: open "+path) {
			t.Errorf("%v", err)
		}
		writeNumbered(w, 0, 2) // Reopen failed, so these lines still go to the old file
		if err := stop(); err != nil {
			t.Error(err)
		}
		b, err := os.ReadFile(filepath.Join(dir+".old", "test.log"))
		if err != nil {
			t.Fatal(err)
		}
		checkSequence(t, string(b), 2)
		if err := open(t, Config{Writer: &sink{}}).Reopen(); err != nil {
			t.Error("a writer:", err)
		}
	})
}

// A write blocks indefinitely, and the operator moves the log to another disk. The new file
// receives every line, including those of the blocked write.
func TestReopenWhileHanging(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "test.log")
		w := open(t, Config{Name: "test log", Output: path})
		w.closeOutput(w.out)
		old := &sink{hang: make(chan struct{})}
		w.out = old
		stop := startWriter(t, w)
		writeNumbered(w, 0, 1)
		synctest.Wait()
		writeNumbered(w, 1, 300)
		if err := w.Reopen(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(abandonWriteAfter)
		synctest.Wait()
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		checkSequence(t, string(b), 301)
		close(old.hang)
		synctest.Wait()
		checkSequence(t, old.text(), 1)
		if err := stop(); err != nil || w.Dropped() != 0 || w.held != 0 {
			t.Errorf("%v, %d dropped, %d bytes held", err, w.Dropped(), w.held)
		}
	})
}

// The writer can receive the signal from Reopen after it has already switched to the new file. That
// stale signal must not cause a slow write to be repeated.
func TestSlowWriteAfterReopen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{hang: make(chan struct{})}
		w := open(t, Config{Name: "test log", Writer: out})
		stop := startWriter(t, w)
		writeNumbered(w, 0, 1)
		synctest.Wait()
		notify(w.reopened)
		time.Sleep(2 * abandonWriteAfter)
		close(out.hang)
		if err := stop(); err != nil {
			t.Error(err)
		}
		checkSequence(t, out.text(), 1)
	})
}
