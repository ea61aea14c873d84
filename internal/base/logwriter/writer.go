// Package logwriter writes lines to a file, a pipe or a terminal. The output may be slow, fail or
// hang: whoever logs goes on.
//
//	Write ──► buffer of 64 KiB ──► queue ──► Run ──► file, pipe, terminal
//	          (at most 4 MiB wait; over it lines are dropped, counted)
//
// Lines keep their order and are written whole, also where standard output and standard error
// are one pipe. A write that ends in an error is tried again each second, and at once after
// Reopen, from the byte where it stopped.
package logwriter

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	bufferSize = 64 << 10 // of one buffer; a longer line gets one of its own
	mostHeld   = 4 << 20  // bytes of the buffers that wait
	mostSpare  = 4        // buffers kept for later when nothing waits

	openWithin = 2 * time.Second // how long Reopen waits for the new file
)

// Config says where lines go and when.
type Config struct {
	Name   string    // of the log, in messages: "access log"
	Output string    // "stdout", "stderr", or the path of a file, which is made (0640) and appended to
	Writer io.Writer // if it is there: instead of Output; never closed or reopened

	Collect time.Duration // lines wait so long for others to be written with; 0: not at all

	// Patience is how long Write waits until its line is written, so that a crash right after
	// it loses nothing. If that is too short once, Write returns at once until no line waits any more.
	Patience time.Duration

	Log *slog.Logger // told when the output does not work; default: discard
	// Dropped makes the line that stands where lines are missing. Nil: there is none.
	Dropped func(lines, total uint64) []byte
}

// Writer takes lines from any goroutine and writes them in Run.
type Writer struct {
	c       Config
	name    string // of the output, in messages
	path    string // of a file that can be opened again; "" for none
	inParts bool   // standard error may write between two parts of a large write

	dropped atomic.Uint64

	mu    sync.Mutex
	open  []byte        // being filled
	full  [][]byte      // wait to be written, oldest first
	spare [][]byte      // empty
	held  int           // bytes of open, full, and the one being written
	idle  chan struct{} // closed as soon as no line waits; nil: none does
	late  bool          // a line was not written within Patience, and lines still wait
	told  uint64        // dropped lines that Config.Dropped has told of
	next  *os.File      // opened by Reopen, not in use yet
	ended bool          // Run took the last line

	begun    chan struct{} // open was empty and has a line
	turned   chan struct{} // full has one more
	reopened chan struct{} // next was set

	// What follows belongs to the goroutine that writes.
	out    io.Writer
	hand   *hand // nil until the first write to out
	broken bool  // the last write ended in an error
	left   bool  // a write that hangs still reads the buffer under way
}

// Open opens the output.
func Open(c Config) (*Writer, error) {
	w := &Writer{
		c: c, name: cmp.Or(c.Output, "writer"), out: c.Writer,
		begun: make(chan struct{}, 1), turned: make(chan struct{}, 1), reopened: make(chan struct{}, 1),
	}
	if w.c.Log == nil {
		w.c.Log = slog.New(slog.DiscardHandler)
	}
	switch {
	case c.Writer != nil:
	case c.Output == "stdout":
		w.out = os.Stdout
	case c.Output == "stderr":
		w.out = os.Stderr
	default:
		out, err := openOutput(c)
		if err != nil {
			return nil, err
		}
		w.out, w.path = out, c.Output
	}
	w.inParts = sharesPipe(w.out)
	return w, nil
}

// openOutput opens the log file. An existing file on a read-only file system is not an error: the disk
// has failed since the last run, which must not keep a replica from serving. A file that does not
// exist there indicates a wrong path.
func openOutput(c Config) (io.Writer, error) {
	f, err := openFile(c.Output)
	if err == nil {
		return f, nil
	}
	if _, missing := os.Stat(c.Output); missing != nil || !errors.Is(err, syscall.EROFS) {
		return nil, err
	}
	fmt.Fprintf(os.Stderr, "warning: the %s cannot be written: %v\n", c.Name, err)
	return unopenedFile(c.Output), nil
}

// unopenedFile is the path of a log file that could not be opened. Each write tries again.
type unopenedFile string

func (path unopenedFile) Write(b []byte) (int, error) {
	f, err := openFile(string(path))
	if err != nil {
		return 0, err
	}
	n, err := f.Write(b)
	return n, errors.Join(err, f.Close())
}

func openFile(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
}

// sharesPipe reports whether w is standard output or error and both are one pipe or
// socket, as under systemd or after 2>&1.
func sharesPipe(w io.Writer) bool {
	if w != os.Stdout && w != os.Stderr {
		return false
	}
	a, errA := os.Stdout.Stat()
	b, errB := os.Stderr.Stat()
	return errA == nil && errB == nil && os.SameFile(a, b) && a.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0
}

// Output is where the lines went at first. Only its kind is of interest: whether it is a terminal.
func (w *Writer) Output() io.Writer { return w.out }

// Write takes one line or more, each with its newline, or drops them: nothing is free to hold them, or Run has
// ended. It never fails. Once its buffers are there it allocates only when no line waited before.
func (w *Writer) Write(lines []byte) (int, error) {
	w.mu.Lock()
	begun, turned := w.add(lines)
	idle := w.idle
	if w.late || w.ended {
		idle = nil
	}
	w.mu.Unlock()
	if turned {
		notify(w.turned)
	}
	if begun {
		notify(w.begun)
	}
	if w.c.Patience > 0 && !closedWithin(idle, w.c.Patience) {
		w.mu.Lock()
		w.late = w.idle != nil
		w.mu.Unlock()
	}
	return len(lines), nil
}

// Flush waits until no line waits any more, for the limit at most.
func (w *Writer) Flush(limit time.Duration) {
	w.mu.Lock()
	idle := w.idle
	w.mu.Unlock()
	closedWithin(idle, limit)
}

// closedWithin waits until c is closed. A nil channel counts as closed.
func closedWithin(c <-chan struct{}, limit time.Duration) bool {
	if c == nil {
		return true
	}
	late := time.NewTimer(limit)
	defer late.Stop()
	select {
	case <-c:
		return true
	case <-late.C:
		return false
	}
}

// Dropped is how many lines were not written and never will be.
func (w *Writer) Dropped() uint64 { return w.dropped.Load() }

// add puts lines into the buffer. It reports what Run needs to hear of. w.mu is held.
func (w *Writer) add(lines []byte) (begun, turned bool) {
	noRoom := len(w.open)+len(lines) > cap(w.open)
	turned = noRoom && len(w.open) > 0
	if w.ended || noRoom && !w.turn(len(lines)) {
		w.dropped.Add(countLines(lines))
		return false, false
	}
	begun = len(w.open) == 0
	w.open = append(w.open, lines...)
	if w.idle == nil {
		w.idle = make(chan struct{})
	}
	return begun, turned
}

// turn queues the open buffer and opens another with room for n bytes; false: no more
// may be held. w.mu is held.
func (w *Writer) turn(n int) bool {
	size := max(n, bufferSize)
	if w.held+size > mostHeld {
		return false
	}
	if len(w.open) > 0 {
		w.full = append(w.full, w.open)
	} else {
		w.recycle(w.open)
	}
	w.open = nil
	if last := len(w.spare) - 1; last >= 0 && size == bufferSize {
		w.open, w.spare = w.spare[last], w.spare[:last]
	} else {
		w.open = make([]byte, 0, size)
	}
	w.held += cap(w.open)
	return true
}

// take returns the oldest buffer with lines, or nil. If there is none and last is true, the log
// ends: later lines are dropped.
func (w *Writer) take(last bool) (b []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case len(w.full) > 0:
		b = w.full[0]
		copy(w.full, w.full[1:])
		w.full[len(w.full)-1] = nil
		w.full = w.full[:len(w.full)-1]
	case len(w.open) > 0:
		b, w.open = w.open, nil
	case last:
		w.ended = true
	}
	return b
}

// giveBack is the end of a buffer that take gave.
func (w *Writer) giveBack(b []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left {
		w.held -= cap(b)
		w.left = false
	} else {
		w.recycle(b)
	}
	// There is room again, so here is the gap.
	if total := w.dropped.Load(); total > w.told && w.c.Dropped != nil && !w.broken {
		w.add(w.c.Dropped(total-w.told, total))
		w.told = total
	}
	if len(w.full) == 0 && len(w.open) == 0 && w.idle != nil {
		close(w.idle)
		w.idle, w.late = nil, false
	}
}

func (w *Writer) recycle(b []byte) {
	w.held -= cap(b)
	if cap(b) == bufferSize && len(w.spare) < mostSpare {
		w.spare = append(w.spare, b[:0])
	}
}

// Reopen opens the file anew, for whoever has moved the old one away: logrotate and
// SIGUSR1. Run goes over to it between two lines. On an error the old file stays in use. Other
// outputs have nothing to reopen. If the disk of the new file hangs, Reopen returns an error after 2 s,
// and the file is used once it is open.
func (w *Writer) Reopen() error {
	if w.path == "" {
		return nil
	}
	done := make(chan error, 1)
	go func() { done <- w.reopen() }()
	late := time.NewTimer(openWithin)
	defer late.Stop()
	select {
	case err := <-done:
		return err
	case <-late.C:
		return fmt.Errorf("reopen %s: %s could not be opened within %s", w.c.Name, w.path, openWithin)
	}
}

func (w *Writer) reopen() error {
	f, err := openFile(w.path)
	if err != nil {
		return fmt.Errorf("reopen %s: %w", w.c.Name, err)
	}
	w.mu.Lock()
	unused := f // after the end there is nothing to write
	if !w.ended {
		unused, w.next = w.next, f
	}
	w.mu.Unlock()
	if unused != nil {
		unused.Close()
	}
	notify(w.reopened)
	return nil
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
