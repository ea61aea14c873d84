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

// A sink is an output that can fail, block or accept only part of a write.
type sink struct {
	mu    sync.Mutex
	got   bytes.Buffer
	n     int           // number of writes
	fail  func() error  // called before each write
	limit int           // bytes accepted by a failing write; 0 means no limit
	hang  chan struct{} // writes block until it is closed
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
			if s.limit > 0 && len(b) > s.limit {
				s.got.Write(b[:s.limit])
				return s.limit, err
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

func (s *sink) size() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.got.Len()
}

// startWriter runs w inside a synctest bubble. The returned function stops the Writer and returns
// the error from Run.
func startWriter(t *testing.T, w *Writer) (stop func() error) {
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

// makeLine returns a numbered line with size bytes of padding.
func makeLine(number, size int) []byte {
	return fmt.Appendf(nil, "%d %s.\n", number, strings.Repeat("x", size))
}

const usual = 400

// writeNumbered writes n lines with consecutive numbers, starting at the given number.
func writeNumbered(w *Writer, first, n int) {
	for i := range n {
		w.Write(makeLine(first+i, usual))
	}
}

// parseNumbers returns the numbers of the lines in text, and fails if a line is incomplete.
func parseNumbers(t *testing.T, text string) (list []int) {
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

// checkSequence checks that text consists of the lines numbered 0 to n-1.
func checkSequence(t *testing.T, text string, n int) {
	t.Helper()
	list := parseNumbers(t, text)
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
		stop := startWriter(t, w)
		for round := range 3 {
			time.Sleep(time.Hour) // idle time must not shorten the next batch
			writeNumbered(w, 2*round, 1)
			time.Sleep(collect - 1)
			writeNumbered(w, 2*round+1, 1)
			synctest.Wait()
			checkSequence(t, out.text(), 2*round)
			time.Sleep(time.Nanosecond)
			synctest.Wait()
			checkSequence(t, out.text(), 2*round+2)
		}
		if out.n != 3 {
			t.Errorf("%d writes", out.n)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestFullBatchIsWrittenWithoutDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect})
		stop := startWriter(t, w)
		begun, n := time.Now(), 0
		for round := range 5 {
			before := out.size()
			for out.size() == before {
				writeNumbered(w, n, 1)
				n++
				synctest.Wait() // let the Writer run without advancing the fake clock
			}
			// Expect the full buffers, each of which can lack part of a line, and the line that did not fit.
			if wrote := out.size() - before; wrote <= batchBuffers*(bufferSize-500) || wrote > batchBuffers*bufferSize+500 {
				t.Errorf("round %d: a write after %d bytes", round, wrote)
			}
			checkSequence(t, out.text(), n)
		}
		if time.Since(begun) > 0 {
			t.Errorf("it took %v", time.Since(begun))
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestLineLongerThanBufferIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect})
		stop := startWriter(t, w)
		want := 0
		for i := range 10 {
			size := usual
			if i%3 == 1 {
				size = 2 * bufferSize
			}
			w.Write(makeLine(i, size))
			want++
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		checkSequence(t, out.text(), want)
		if w.held != 0 {
			t.Errorf("%d bytes held at the end", w.held)
		}
	})
}

// A blocked output causes dropped lines and bounded memory use, but never blocks the caller. When
// it recovers, the buffered lines are written intact and in order.
func TestSlowOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{hang: make(chan struct{})}
		var told bytes.Buffer
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect, Log: slog.New(slog.NewTextHandler(&told, nil))})
		stop := startWriter(t, w)
		const size, n = 6000, 3 * maxBufferedBytes / 6000
		for i := range n {
			w.Write(makeLine(i, size))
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
		checkSequence(t, out.text(), n-dropped)
		writeNumbered(w, n-dropped, 5)
		if err := stop(); err != nil {
			t.Error(err)
		}
		checkSequence(t, out.text(), n-dropped+5)
		if w.held != 0 || len(w.spare) > maxSpareBuffers {
			t.Errorf("%d bytes held at the end, %d buffers spare", w.held, len(w.spare))
		}
		if strings.Count(told.String(), "dropped") != 1 {
			t.Errorf("told %q", told.String())
		}
	})
}

// On shutdown, Run waits for a slow output but gives up on a blocked one.
func TestEndWithStuckOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{hang: make(chan struct{})}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect})
		stop := startWriter(t, w)
		writeNumbered(w, 0, 3)
		begun := time.Now()
		err := stop()
		if took := time.Since(begun); err == nil || took != finalFlushTimeout {
			t.Errorf("Run ended after %v with %v", took, err)
		}
		writeNumbered(w, 3, 2)
		if w.Dropped() != 2 {
			t.Errorf("%d dropped after the end", w.Dropped())
		}
		close(out.hang) // let the blocked write complete
		synctest.Wait()
		checkSequence(t, out.text(), 3)
	})
}

func TestEndFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect})
		writeNumbered(w, 0, 500) // lines queued before Run starts must also be written
		stop := startWriter(t, w)
		writeNumbered(w, 500, 500)
		if err := stop(); err != nil {
			t.Error(err)
		}
		checkSequence(t, out.text(), 1000)
		writeNumbered(w, 1000, 3)
		if w.Dropped() != 3 {
			t.Errorf("%d dropped after the end", w.Dropped())
		}
	})
}

func TestWriteError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := true
		var told bytes.Buffer
		// Each attempt writes 10 bytes and then fails, so lines are split at arbitrary points.
		out := &sink{limit: 10}
		out.fail = func() error {
			if broken {
				return errFull
			}
			return nil
		}
		w := open(t, Config{Name: "test log", Writer: out, Collect: collect, Log: slog.New(slog.NewTextHandler(&told, nil))})
		stop := startWriter(t, w)
		for range 2 {
			writeNumbered(w, 0, 5)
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
			checkSequence(t, out.text(), 5)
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
		// If the output still fails at shutdown, the lines are dropped and Run returns immediately.
		out.limit = 0
		writeNumbered(w, 5, 7)
		begun := time.Now()
		if err := stop(); err != nil || time.Since(begun) > 0 {
			t.Errorf("Run ended after %v with %v", time.Since(begun), err)
		}
		if w.Dropped() != 7 {
			t.Errorf("%d dropped", w.Dropped())
		}
	})
}

// A short write without an error is also retried.
func TestShortWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{limit: 100}
		n := 0
		out.fail = func() error { n++; return nil }
		w := open(t, Config{Writer: shortOnce{out}, Collect: collect})
		stop := startWriter(t, w)
		writeNumbered(w, 0, 2)
		time.Sleep(2 * retryAfter)
		if err := stop(); err != nil {
			t.Error(err)
		}
		checkSequence(t, out.text(), 2)
	})
}

// shortOnce is an output whose first Write accepts only a third of the data, without returning an
// error.
type shortOnce struct{ *sink }

func (s shortOnce) Write(b []byte) (int, error) {
	if s.sink.n == 0 {
		b = b[:len(b)/3]
	}
	return s.sink.Write(b)
}

// On a shared pipe, every write ends at a line boundary and is at most PIPE_BUF bytes, unless it is
// a single longer line.
func TestChunksAreAtomic(t *testing.T) {
	w := open(t, Config{Writer: io.Discard})
	w.inParts = true
	for i := range 50 {
		size := usual
		if i == 20 {
			size = 2 * atomicSize
		}
		w.Write(makeLine(i, size))
	}
	b := w.takeBuffer(false)
	text := ""
	for rest := b; len(rest) > 0; {
		p := w.nextChunk(rest)
		if (len(p) > atomicSize && countLines(p) != 1) || p[len(p)-1] != '\n' {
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

func TestConcurrentLinesDoNotInterleave(t *testing.T) {
	out := &sink{}
	w := open(t, Config{Writer: out, Collect: collect})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	const writers, each = 8, 500
	var all sync.WaitGroup
	for g := range writers {
		all.Go(func() { writeNumbered(w, g*each, each) })
	}
	all.Wait()
	cancel()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	list := parseNumbers(t, out.text())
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

// The marker for dropped lines appears where those lines are missing.
func TestDropMarkerAppearsAtGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{hang: make(chan struct{})}
		w := open(t, Config{Writer: out, Dropped: func(lines, total uint64) []byte { return fmt.Appendf(nil, "gap %d %d\n", lines, total) }})
		stop := startWriter(t, w)
		const n = 2 * maxBufferedBytes / usual
		writeNumbered(w, 0, n)
		dropped := int(w.Dropped())
		if dropped == 0 || dropped > n*2/3 {
			t.Fatalf("%d of %d dropped", dropped, n)
		}
		close(out.hang)
		synctest.Wait()
		writeNumbered(w, n, 3)
		if err := stop(); err != nil {
			t.Error(err)
		}
		before, after, ok := strings.Cut(out.text(), fmt.Sprintf("gap %d %d\n", dropped, dropped))
		if !ok {
			t.Fatal("no line about the gap")
		}
		checkSequence(t, before, n-dropped)
		if list := parseNumbers(t, after); !slices.Equal(list, []int{n, n + 1, n + 2}) {
			t.Errorf("after the gap: %v", list)
		}
	})
}

// With Config.Patience set, Write returns only after its line has been written. A blocked output
// delays only the first Write.
func TestWriteWaitsWithPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &sink{}
		w := open(t, Config{Writer: out, Patience: time.Second})
		stop := startWriter(t, w)
		for round := range 2 {
			for i := range 10 {
				writeNumbered(w, 20*round+i, 1)
				if list := parseNumbers(t, out.text()); len(list) != 20*round+i+1 {
					t.Fatalf("%d lines after line %d", len(list), 20*round+i)
				}
			}
			out.hang = make(chan struct{})
			began := time.Now()
			writeNumbered(w, 20*round+10, 10)
			if took := time.Since(began); took != time.Second {
				t.Errorf("it took %v to log while the output hung", took)
			}
			close(out.hang)
			w.Flush(time.Second)
			checkSequence(t, out.text(), 20*round+20)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}
