// Package logwriter writes lines asynchronously to a file, a pipe or a terminal, so that a slow,
// failing or blocked output does not block the caller.
//
//	Write ──► 64 KiB buffer ──► queue ──► Run ──► file, pipe or terminal
//	          (at most 4 MiB are queued; further lines are dropped and counted)
//
// Lines keep their order and are never interleaved, even if standard output and standard error
// share a pipe. A failed write resumes at the byte where it stopped; it is retried every second,
// and immediately after Reopen.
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

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/oserr"
)

const (
	bufferSize       = 64 << 10 // a longer line gets a buffer of its own
	maxBufferedBytes = 4 << 20  // total capacity of the buffers in use

	// batchBuffers is the number of full buffers that ends the wait for Config.Collect. A write wakes the runtime's
	// monitor thread, which then polls about 60 times. That costs several times as much as writing one buffer.
	batchBuffers    = 8
	maxSpareBuffers = batchBuffers + 2 // empty buffers kept for reuse

	reopenTimeout = 2 * time.Second // how long Reopen waits for the new file
)

// Config configures a Writer.
type Config struct {
	Name   string    // name of the log in messages, such as "access log"
	Output string    // "stdout", "stderr", or a file to append to (created with mode 0640)
	Writer io.Writer // if set, overrides Output; never closed or reopened

	Collect time.Duration // how long to wait for more lines before writing; 0 disables batching

	// Patience is how long Write waits for its line to be written, so that a crash immediately
	// afterwards does not lose it. After one timeout, Write stops waiting until the backlog has
	// been written.
	Patience time.Duration

	Log *slog.Logger // receives output errors; default: discard
	// Dropped, if set, returns a marker line to write where lines were dropped.
	Dropped func(lines, total uint64) []byte
}

// A Writer accepts lines from any goroutine and writes them in Run.
type Writer struct {
	cfg     Config
	name    string // name of the output in messages
	path    string // file to reopen; empty for other outputs
	inParts bool   // stdout and stderr share a pipe, so write in chunks small enough to be atomic

	dropped atomic.Uint64

	mu            sync.Mutex
	open          []byte        // the buffer being filled
	full          [][]byte      // buffers waiting to be written, oldest first
	spare         [][]byte      // empty buffers for reuse
	held          int           // total capacity of the current buffer, the queued buffers and the one being written
	idle          chan struct{} // closed once all queued lines are written; nil if none are queued
	late          bool          // a Write timed out, so later calls do not wait until the queue has drained
	reportedDrops uint64        // dropped lines already covered by a Config.Dropped marker
	next          *os.File      // opened by Reopen, not in use yet
	ended         bool          // Run is exiting, so further lines are dropped

	firstLine chan struct{} // signals that the current buffer is no longer empty
	batchFull chan struct{} // signals that a batch of full buffers is queued
	reopened  chan struct{} // signals that Reopen has opened a new file

	// The remaining fields are accessed only by writeLoop.
	out       io.Writer
	async     *asyncWriter // nil until the first write to out
	broken    bool         // the last write failed
	abandoned bool         // an abandoned write still references the current buffer
}

// Open opens the output.
func Open(c Config) (*Writer, error) {
	w := &Writer{
		cfg: c, name: cmp.Or(c.Output, "writer"), out: c.Writer,
		firstLine: make(chan struct{}, 1), batchFull: make(chan struct{}, 1), reopened: make(chan struct{}, 1),
	}
	w.cfg.Log = cmp.Or(w.cfg.Log, slog.New(slog.DiscardHandler))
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

// openOutput opens the log file. If the file exists but the file system is read-only, the disk has
// probably failed since the last run. That is not an error, because the replica must still serve
// traffic. If the file does not exist either, the path is assumed to be wrong and an error is
// returned.
func openOutput(c Config) (io.Writer, error) {
	f, err := openFile(c.Output)
	if err == nil {
		return f, nil
	}
	if _, missing := os.Stat(c.Output); missing != nil || !oserr.Is(err, syscall.EROFS) {
		return nil, err
	}
	fmt.Fprintf(os.Stderr, "warning: the %s cannot be written: %v\n", c.Name, err)
	return unopenedFile(c.Output), nil
}

// unopenedFile is the path of a log file that could not be opened. Each Write tries to open the
// file again.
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
	return fsutil.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
}

// sharesPipe reports whether w is standard output or standard error and the two streams go to the
// same pipe or socket, as under systemd or after 2>&1.
func sharesPipe(w io.Writer) bool {
	if w != os.Stdout && w != os.Stderr {
		return false
	}
	a, errA := os.Stdout.Stat()
	b, errB := os.Stderr.Stat()
	return errA == nil && errB == nil && os.SameFile(a, b) && a.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0
}

// Output returns the underlying output. Use it only to check whether that is a terminal.
func (w *Writer) Output() io.Writer { return w.out }

// Write queues one or more newline-terminated lines. It never returns an error: if the buffers are
// full or Run has returned, the lines are dropped. In steady state it allocates only when the queue
// was empty.
func (w *Writer) Write(lines []byte) (int, error) {
	w.mu.Lock()
	begun, complete := w.appendLocked(lines)
	idle := w.idle
	if w.late || w.ended {
		idle = nil
	}
	w.mu.Unlock()
	if complete {
		notify(w.batchFull)
	}
	if begun {
		notify(w.firstLine)
	}
	if w.cfg.Patience > 0 && !closedWithin(idle, w.cfg.Patience) {
		w.mu.Lock()
		w.late = w.idle != nil
		w.mu.Unlock()
	}
	return len(lines), nil
}

// Flush waits until all queued lines are written, but no longer than limit.
func (w *Writer) Flush(limit time.Duration) {
	w.mu.Lock()
	idle := w.idle
	w.mu.Unlock()
	closedWithin(idle, limit)
}

// closedWithin reports whether c is closed within limit. A nil channel is treated as closed.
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

// Dropped returns the number of lines that have been dropped.
func (w *Writer) Dropped() uint64 { return w.dropped.Load() }

// appendLocked adds lines to the current buffer. The first result reports whether that buffer was
// empty, and the second whether a batch is complete. w.mu must be held.
func (w *Writer) appendLocked(lines []byte) (begun, complete bool) {
	noRoom := len(w.open)+len(lines) > cap(w.open)
	complete = noRoom && len(w.open) > 0 && w.held >= batchBuffers*bufferSize
	if w.ended || (noRoom && !w.rotateBuffer(len(lines))) {
		w.dropped.Add(countLines(lines))
		return false, false
	}
	begun = len(w.open) == 0
	w.open = append(w.open, lines...)
	if w.idle == nil {
		w.idle = make(chan struct{})
	}
	return begun, complete
}

// rotateBuffer queues the open buffer and starts a new one with space for n bytes. It returns false
// if that would exceed maxBufferedBytes. w.mu must be held.
func (w *Writer) rotateBuffer(n int) bool {
	size := max(n, bufferSize)
	if w.held+size > maxBufferedBytes {
		return false
	}
	if len(w.open) > 0 {
		w.full = append(w.full, w.open)
	} else {
		w.recycleBuffer(w.open)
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

// takeBuffer removes and returns the oldest non-empty buffer, or nil if there is none. If there is
// none and the last argument is true, it also sets w.ended, so that later lines are dropped.
func (w *Writer) takeBuffer(last bool) (b []byte) {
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

// releaseBuffer releases a buffer returned by takeBuffer.
func (w *Writer) releaseBuffer(b []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.abandoned {
		w.held -= cap(b)
		w.abandoned = false
	} else {
		w.recycleBuffer(b)
	}
	// Space is available again, so mark the position at which lines were dropped.
	if total := w.dropped.Load(); total > w.reportedDrops && w.cfg.Dropped != nil && !w.broken {
		w.appendLocked(w.cfg.Dropped(total-w.reportedDrops, total))
		w.reportedDrops = total
	}
	if len(w.full) == 0 && len(w.open) == 0 && w.idle != nil {
		close(w.idle)
		w.idle, w.late = nil, false
	}
}

func (w *Writer) recycleBuffer(b []byte) {
	w.held -= cap(b)
	if cap(b) == bufferSize && len(w.spare) < maxSpareBuffers {
		w.spare = append(w.spare, b[:0])
	}
}

// Reopen reopens the log file after it has been rotated, typically on SIGUSR1 from logrotate. Run
// switches to the new file at a line boundary. After an error, the old file stays in use. If
// opening blocks, Reopen returns an error after 2 seconds, and the file is used once it is open.
// Reopen does nothing for outputs other than files.
func (w *Writer) Reopen() error {
	if w.path == "" {
		return nil
	}
	done := make(chan error, 1)
	go func() { done <- w.openNext() }()
	late := time.NewTimer(reopenTimeout)
	defer late.Stop()
	select {
	case err := <-done:
		return err
	case <-late.C:
		return fmt.Errorf("reopen %s: %s could not be opened within %s", w.cfg.Name, w.path, reopenTimeout)
	}
}

func (w *Writer) openNext() error {
	f, err := openFile(w.path)
	if err != nil {
		return fmt.Errorf("reopen %s: %w", w.cfg.Name, err)
	}
	w.mu.Lock()
	unused := f // closed below if Run has already ended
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
