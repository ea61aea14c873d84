package logwriter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const collect = 100 * time.Millisecond

// sink is an output that can be told to fail, to hang, or to take a part.
type sink struct {
	mu   sync.Mutex
	got  bytes.Buffer
	n    int           // writes
	fail func() error  // asked before each write
	most int           // bytes one write takes with an error; 0: all
	hang chan struct{} // a write waits until it is closed
}

var errFull = errors.New("no space left on device")

func (s *sink) Write(b []byte) (int, error) {
	if s.hang != nil {
		<-s.hang
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.n++
	if s.fail != nil {
		if err := s.fail(); err != nil {
			if s.most > 0 && len(b) > s.most {
				s.got.Write(b[:s.most])
				return s.most, err
			}
			return 0, err
		}
	}
	return s.got.Write(b)
}

func (s *sink) text() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.got.String()
}

// run runs a log inside a synctest bubble; stop ends it and gives Run's error.
func run(t *testing.T, w *Writer) (stop func() error) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	synctest.Wait()
	return func() error { cancel(); return <-done }
}

func open(t testing.TB, c Config) *Writer {
	t.Helper()
	w, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// line is one with a number and some size.
func line(number, size int) []byte {
	return fmt.Appendf(nil, "%d %s.\n", number, strings.Repeat("x", size))
}

const usual = 400

// numbered writes lines whose numbers count from first.
func numbered(w *Writer, first, n int) {
	for i := range n {
		w.Write(line(first+i, usual))
	}
}

// numbers reads lines back; each must be whole.
func numbers(t *testing.T, text string) (list []int) {
	t.Helper()
	for s := range strings.Lines(text) {
		number, rest, _ := strings.Cut(s, " ")
		n, err := strconv.Atoi(number)
		if err != nil || strings.Trim(rest, "x") != ".\n" || len(rest) < usual+2 {
			t.Fatalf("line %q: %v", s, err)
		}
		list = append(list, n)
	}
	return list
}

// inOrder wants the numbers 0 to n-1.
func inOrder(t *testing.T, text string, n int) {
	t.Helper()
	list := numbers(t, text)
	if len(list) != n {
		t.Fatalf("%d lines, want %d", len(list), n)
	}
	for i, index := range list {
		if i != index {
			t.Fatalf("line %d has number %d", i, index)
		}
	}
}

func TestFlushByAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect})
		stop := run(t, w)
		for round := range 3 {
			time.Sleep(time.Hour) // an idle log sleeps as well
			numbered(w, 2*round, 1)
			time.Sleep(collect - 1)
			numbered(w, 2*round+1, 1)
			synctest.Wait()
			inOrder(t, out.text(), 2*round)
			time.Sleep(time.Nanosecond)
			synctest.Wait()
			inOrder(t, out.text(), 2*round+2)
		}
		if out.n != 3 {
			t.Errorf("%d writes", out.n)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestFlushFullBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect})
		stop := run(t, w)
		begun, n := time.Now(), 0
		for round := range 5 {
			before := len(out.text())
			for len(out.text()) == before {
				numbered(w, n, 1)
				n++
				synctest.Wait() // and no time passes
			}
			// The buffer that is full, and the line that did not fit.
			if wrote := len(out.text()) - before; wrote <= bufferSize || wrote > bufferSize+500 {
				t.Errorf("round %d: a write after %d bytes", round, wrote)
			}
			inOrder(t, out.text(), n)
		}
		if time.Since(begun) > 0 {
			t.Errorf("it took %v", time.Since(begun))
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

// A line longer than a buffer goes the same way.
func TestLongLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect})
		stop := run(t, w)
		want := 0
		for i := range 10 {
			size := usual
			if i%3 == 1 {
				size = 2 * bufferSize
			}
			w.Write(line(i, size))
			want++
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		inOrder(t, out.text(), want)
		if w.held != 0 {
			t.Errorf("%d bytes held at the end", w.held)
		}
	})
}

// An output that hangs costs lines and a bounded amount of memory, never a request; when
// it goes on, what was held comes whole and in order.
func TestSlowOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{hang: make(chan struct{})}
		var told bytes.Buffer
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect, Log: slog.New(slog.NewTextHandler(&told, nil))})
		stop := run(t, w)
		const size, n = 6000, 3 * maxBufferedBytes / 6000
		for i := range n {
			w.Write(line(i, size))
		}
		if w.held > maxBufferedBytes {
			t.Errorf("%d bytes held", w.held)
		}
		dropped := int(w.Dropped())
		if dropped == 0 || dropped > n*9/10 {
			t.Errorf("%d of %d dropped", dropped, n)
		}
		time.Sleep(dropReportInterval)
		synctest.Wait()
		if want := fmt.Sprintf(`level=WARN msg="test log lines dropped" output=writer lines=%d total=%d`, dropped, dropped); !strings.Contains(told.String(), want) {
			t.Errorf("told %q, want %q", told.String(), want)
		}
		close(out.hang)
		synctest.Wait()
		inOrder(t, out.text(), n-dropped)
		numbered(w, n-dropped, 5)
		if err := stop(); err != nil {
			t.Error(err)
		}
		inOrder(t, out.text(), n-dropped+5)
		if w.held != 0 || len(w.spare) > maxSpareBuffers {
			t.Errorf("%d bytes held at the end, %d buffers spare", w.held, len(w.spare))
		}
		if strings.Count(told.String(), "dropped") != 1 {
			t.Errorf("told %q", told.String())
		}
	})
}

// The end of Run waits for a reader that is slow, not for one that is stopped.
func TestEndWithStuckOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{hang: make(chan struct{})}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect})
		stop := run(t, w)
		numbered(w, 0, 3)
		begun := time.Now()
		err := stop()
		if took := time.Since(begun); err == nil || took != finalFlushTimeout {
			t.Errorf("Run ended after %v with %v", took, err)
		}
		numbered(w, 3, 2)
		if w.Dropped() != 2 {
			t.Errorf("%d dropped after the end", w.Dropped())
		}
		close(out.hang) // the write that hangs goes on
		synctest.Wait()
		inOrder(t, out.text(), 3)
	})
}

func TestEndFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect})
		numbered(w, 0, 500) // before Run
		stop := run(t, w)
		numbered(w, 500, 500)
		if err := stop(); err != nil {
			t.Error(err)
		}
		inOrder(t, out.text(), 1000)
		numbered(w, 1000, 3)
		if w.Dropped() != 3 {
			t.Errorf("%d dropped after the end", w.Dropped())
		}
	})
}

func TestWriteError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := true
		var told bytes.Buffer
		// Each attempt takes 10 bytes and fails: lines are cut anywhere.
		out := &sink{most: 10}
		out.fail = func() error {
			if broken {
				return errFull
			}
			return nil
		}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect, Log: slog.New(slog.NewTextHandler(&told, nil))})
		stop := run(t, w)
		for range 2 {
			numbered(w, 0, 5)
			time.Sleep(5 * retryAfter)
			synctest.Wait()
			if out.n != 5 || out.got.Len() != 50 {
				t.Errorf("%d attempts brought %d bytes", out.n, out.got.Len())
			}
			out.mu.Lock()
			broken = false
			out.mu.Unlock()
			time.Sleep(retryAfter)
			synctest.Wait()
			inOrder(t, out.text(), 5)
			out.mu.Lock()
			broken, out.n = true, 0
			out.got.Reset()
			out.mu.Unlock()
		}
		if n := strings.Count(told.String(), `level=ERROR msg="test log write failed"`); n != 2 {
			t.Errorf("told %d times:\n%s", n, told.String())
		}
		if n := strings.Count(told.String(), `level=INFO msg="test log writes resumed"`); n != 2 {
			t.Errorf("told %d times:\n%s", n, told.String())
		}
		// Broken to the end: the lines count as dropped, and Run ends at once.
		out.most = 0
		numbered(w, 5, 7)
		begun := time.Now()
		if err := stop(); err != nil || time.Since(begun) > 0 {
			t.Errorf("Run ended after %v with %v", time.Since(begun), err)
		}
		if w.Dropped() != 7 {
			t.Errorf("%d dropped", w.Dropped())
		}
	})
}

// An output that claims to have taken all, but did not, is tried again.
func TestShortWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{most: 100}
		n := 0
		out.fail = func() error { n++; return nil }
		w := open(t, Config{Writer: shortOnce{out}, Collect: collect})
		stop := run(t, w)
		numbered(w, 0, 2)
		time.Sleep(2 * retryAfter)
		if err := stop(); err != nil {
			t.Error(err)
		}
		inOrder(t, out.text(), 2)
	})
}

// shortOnce leaves out the end of the first write.
type shortOnce struct{ *sink }

func (s shortOnce) Write(b []byte) (int, error) {
	if s.sink.n == 0 {
		b = b[:len(b)/3]
	}
	return s.sink.Write(b)
}

// In parts, no write is larger than what a pipe keeps together, but for one long line,
// and each ends with a line.
func TestParts(t *testing.T) {
	w := open(t, Config{Writer: io.Discard})
	w.inParts = true
	for i := range 50 {
		size := usual
		if i == 20 {
			size = 2 * atomicSize
		}
		w.Write(line(i, size))
	}
	b := w.takeBuffer(false)
	text := ""
	for rest := b; len(rest) > 0; {
		p := w.nextChunk(rest)
		if len(p) > atomicSize && countLines(p) != 1 || p[len(p)-1] != '\n' {
			t.Fatalf("a part of %d bytes with %d lines", len(p), countLines(p))
		}
		text, rest = text+string(p), rest[len(p):]
	}
	if text != string(b) {
		t.Error("the parts are not the whole")
	}
	w.inParts = false
	if p := w.nextChunk(b); len(p) != len(b) {
		t.Errorf("a file gets %d of %d bytes", len(p), len(b))
	}
	if sharesPipe(io.Discard) {
		t.Error("a writer of ours is taken for standard output")
	}
}

// Lines of many goroutines do not mix.
func TestTogether(t *testing.T) {
	out := &sink{}
	w := open(t, Config{Writer: out, Collect: collect})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	const writers, each = 8, 500
	var all sync.WaitGroup
	for g := range writers {
		all.Go(func() { numbered(w, g*each, each) })
	}
	all.Wait()
	cancel()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	list := numbers(t, out.text())
	last := [writers]int{}
	for _, i := range list {
		if i%each != last[i/each] {
			t.Fatalf("goroutine %d: line %d after %d lines", i/each, i%each, last[i/each])
		}
		last[i/each]++
	}
	if len(list) != writers*each || w.Dropped() != 0 {
		t.Errorf("%d lines, %d dropped", len(list), w.Dropped())
	}
}

// The line about dropped ones stands where they are missing.
func TestGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{hang: make(chan struct{})}
		w := open(t, Config{Writer: out, Dropped: func(lines, total uint64) []byte { return fmt.Appendf(nil, "gap %d %d\n", lines, total) }})
		stop := run(t, w)
		const n = 2 * maxBufferedBytes / usual
		numbered(w, 0, n)
		dropped := int(w.Dropped())
		if dropped == 0 || dropped > n*2/3 {
			t.Fatalf("%d of %d dropped", dropped, n)
		}
		close(out.hang)
		synctest.Wait()
		numbered(w, n, 3)
		if err := stop(); err != nil {
			t.Error(err)
		}
		before, after, ok := strings.Cut(out.text(), fmt.Sprintf("gap %d %d\n", dropped, dropped))
		if !ok {
			t.Fatal("no line about the gap")
		}
		inOrder(t, before, n-dropped)
		if list := numbers(t, after); !slices.Equal(list, []int{n, n + 1, n + 2}) {
			t.Errorf("after the gap: %v", list)
		}
	})
}

// With Patience a line is written when Write returns. An output that hangs is waited for once.
func TestPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{}
		w := open(t, Config{Writer: out, Patience: time.Second})
		stop := run(t, w)
		for round := range 2 {
			for i := range 10 {
				numbered(w, 20*round+i, 1)
				if list := numbers(t, out.text()); len(list) != 20*round+i+1 {
					t.Fatalf("%d lines after line %d", len(list), 20*round+i)
				}
			}
			out.hang = make(chan struct{})
			began := time.Now()
			numbered(w, 20*round+10, 10)
			if took := time.Since(began); took != time.Second {
				t.Errorf("it took %v to log while the output hung", took)
			}
			close(out.hang)
			w.Flush(time.Second)
			inOrder(t, out.text(), 20*round+20)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}
