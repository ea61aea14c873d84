package logging

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/config"
)

func loadConfig(t *testing.T, set ...string) *config.Config {
	t.Helper()
	c, err := config.Load(config.Source{Set: set})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// openLog opens a process log that writes to w.
func openLog(t *testing.T, conf *config.Config, w io.Writer) *Log {
	t.Helper()
	l, err := Open(conf, io.Discard, w)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// blockedWriter blocks all writes until its channel is closed.
type blockedWriter struct {
	unblock chan struct{}
	got     bytes.Buffer
}

func (s *blockedWriter) Write(b []byte) (int, error) {
	<-s.unblock
	return s.got.Write(b)
}

// While the output is blocked, lines are buffered and then dropped, and the caller is delayed only
// once. The number of dropped lines is logged at the position of the gap.
func TestBlockedOutputDoesNotBlockCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &blockedWriter{unblock: make(chan struct{})}
		l := openLog(t, loadConfig(t, "replica.name=lb1"), out)
		const lines, size = 1000, 10_000
		began := time.Now()
		for n := range lines {
			l.Info("event", "n", n, "text", strings.Repeat("x", size))
		}
		if took := time.Since(began); took > maxWriteDelay {
			t.Errorf("%d lines took %s", lines, took)
		}
		close(out.unblock)
		l.Flush(time.Second)
		l.Info("event", "n", lines)
		l.Close()

		next, dropped := 0, 0
		for text := range strings.Lines(out.got.String()) {
			var line struct {
				Msg, Replica    string
				N, Lines, Total int
			}
			if err := json.Unmarshal([]byte(text), &line); err != nil || line.Replica != "lb1" {
				t.Fatalf("%q: %v", text, err)
			}
			if line.Msg == "log lines dropped" {
				dropped = line.Lines
				next += dropped
				continue
			}
			if line.N != next {
				t.Fatalf("line %d, want %d", line.N, next)
			}
			next++
		}
		if next != lines+1 || dropped < lines/2 || uint64(dropped) != l.out.Dropped() {
			t.Errorf("%d lines and %d told as dropped, %d counted", next, dropped, l.out.Dropped())
		}
	})
}

// A blocked output does not prevent the process from exiting.
func TestBlockedOutputDoesNotBlockClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &blockedWriter{unblock: make(chan struct{})}
		l := openLog(t, loadConfig(t), out)
		l.Error("the reason")
		began := time.Now()
		l.Close()
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("it took %s", took)
		}
		close(out.unblock)
	})
}

// After rotation, new lines go to the new file and the old file is unchanged.
func TestReopenFollowsRotation(t *testing.T) {
	file := filepath.Join(t.TempDir(), "quorate.log")
	l := openLog(t, loadConfig(t, "log.output="+file, "log.level=warn"), nil)
	l.Warn("before")
	l.Flush(time.Minute)
	if err := os.Rename(file, file+".1"); err != nil {
		t.Fatal(err)
	}
	if err := l.Reopen(); err != nil {
		t.Fatal(err)
	}
	l.Info("below the level")
	if err := l.SetLevel("info"); err != nil {
		t.Fatal(err)
	}
	l.Info("after")
	l.Close()
	for name, want := range map[string]string{file + ".1": "before", file: "after"} {
		text, err := os.ReadFile(name)
		if err != nil || strings.Count(string(text), "\n") != 1 || !strings.Contains(string(text), fmt.Sprintf(`"msg":%q`, want)) {
			t.Errorf("%s: %s %v", name, text, err)
		}
	}
	if _, err := Open(loadConfig(t, "log.output="+file+"/x"), nil, nil); err == nil || !strings.HasPrefix(err.Error(), "log.output: open "+file) {
		t.Errorf("a folder that is a file: %v", err)
	}
}

// A Sheet writes all its lines in order and follows changes of the log level.
func TestSheetWritesLinesInOrder(t *testing.T) {
	var out bytes.Buffer
	l := openLog(t, loadConfig(t, "replica.name=lb1", "log.format=json"), &out)
	s := l.Sheet()
	const lines = 1000 // more than fit in the buffer
	for n := range lines {
		s.Info("event", "n", n, "took", 1500*time.Millisecond)
	}
	if err := l.SetLevel("warn"); err != nil {
		t.Fatal(err)
	}
	s.Info("below the level")
	s.Flush()
	s.Flush() // a second flush must write nothing
	l.Close()
	n := 0
	for text := range strings.Lines(out.String()) {
		if want := fmt.Sprintf(`"level":"INFO","msg":"event","replica":"lb1","n":%d,"took":1.5}`, n); !strings.HasSuffix(text, want+"\n") {
			t.Fatalf("%q, want %s", text, want)
		}
		n++
	}
	if n != lines {
		t.Errorf("%d lines, want %d", n, lines)
	}
}
