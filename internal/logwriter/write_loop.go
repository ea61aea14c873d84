package logwriter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

const (
	retryAfter         = time.Second
	dropReportInterval = time.Minute     // interval between warnings about dropped lines
	finalFlushTimeout  = 5 * time.Second // time allowed for writing the remaining lines at shutdown
	abandonWriteAfter  = time.Second     // grace period for a blocked write to the old file after Reopen
	atomicSize         = 4096            // PIPE_BUF: pipe writes up to this size are atomic
)

// Run writes lines until ctx is done, then flushes the remaining lines and closes the file. A
// blocked output, such as a pipe whose reader is stopped, delays the return by at most 5 seconds.
// The blocked write is then abandoned, and the error reports how much was lost.
func (w *Writer) Run(ctx context.Context) error {
	done := make(chan error, 1)
	go func() { done <- w.writeLoop(ctx.Done()) }()
	// Report drops from this goroutine, because writeLoop may be blocked in a write.
	told := uint64(0)
	for syncutil.Sleep(ctx, dropReportInterval) == nil {
		told = w.logDropped(told)
	}
	late := time.NewTimer(finalFlushTimeout)
	defer late.Stop()
	select {
	case err := <-done:
		w.logDropped(told)
		return err
	case <-late.C:
	}
	w.logDropped(told)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
	return fmt.Errorf("%s to %s: the output was blocked for %v: up to %d bytes are lost", w.cfg.Name, w.name, finalFlushTimeout, w.held)
}

func (w *Writer) logDropped(told uint64) uint64 {
	n := w.Dropped()
	if n > told {
		w.cfg.Log.Warn(w.cfg.Name+" lines dropped", "output", w.name, "lines", n-told, "total", n)
	}
	return n
}

// writeLoop writes buffered lines until stop is closed. Only one goroutine runs it.
func (w *Writer) writeLoop(stop <-chan struct{}) error {
	age := time.NewTimer(w.cfg.Collect) // reused, so that a batch allocates nothing
	for ending := false; !ending; {
		select {
		case <-w.firstLine:
			ending = w.waitForBatch(age, stop)
		case <-w.batchFull:
		case <-w.reopened:
		case <-stop:
			ending = true
		}
		w.switchFile()
		for b := w.takeBuffer(ending); b != nil; b = w.takeBuffer(ending) {
			w.writeBuffer(b, stop)
			w.releaseBuffer(b)
		}
	}
	w.switchFile() // pick up a file from a late Reopen, so that it is also closed
	w.stopAsyncWriter()
	return w.closeOutput(w.out)
}

// waitForBatch waits up to Config.Collect for more lines to accumulate. It reports whether the stop
// channel was closed.
func (w *Writer) waitForBatch(age *time.Timer, stop <-chan struct{}) bool {
	if w.cfg.Collect == 0 {
		return false
	}
	age.Reset(w.cfg.Collect)
	select {
	case <-age.C:
	case <-w.batchFull:
	case <-w.reopened:
	case <-stop:
		return true
	}
	return false
}

// writeBuffer writes b, retrying after errors. Once the stop channel is closed it makes one last
// attempt, and counts the lines that were not completely written as dropped.
func (w *Writer) writeBuffer(b []byte, stop <-chan struct{}) {
	last := false
	for done := 0; done < len(b); {
		if w.switchFile() {
			// If the old file received part of a line, write the whole line to the new file.
			done = bytes.LastIndexByte(b[:done], '\n') + 1
		}
		n, err := w.tryWrite(w.nextChunk(b[done:]))
		if errors.Is(err, errAbandoned) {
			continue
		}
		done += n
		w.logErrorChange(err)
		if err != nil {
			if last {
				w.dropped.Add(countLines(b[done:]))
				return
			}
			last = !w.waitBeforeRetry(stop)
		}
	}
}

func countLines(b []byte) uint64 { return uint64(bytes.Count(b, []byte{'\n'})) }

// nextChunk returns the prefix of b to pass to one write. If another writer shares the pipe, that
// is as many whole lines as can be written atomically; otherwise it is all of b.
func (w *Writer) nextChunk(b []byte) []byte {
	if !w.inParts || len(b) <= atomicSize {
		return b
	}
	if end := bytes.LastIndexByte(b[:atomicSize], '\n'); end >= 0 {
		return b[:end+1]
	}
	return b[:bytes.IndexByte(b, '\n')+1]
}

// errAbandoned means that a write is blocked on a file that Reopen has since replaced.
var errAbandoned = errors.New("blocked write abandoned")

// An asyncWriter performs writes on a separate goroutine, so that a blocked write can be abandoned.
// It is reused for consecutive writes.
type asyncWriter struct {
	work chan []byte
	done chan writeResult
}

type writeResult struct {
	n   int
	err error
}

func newAsyncWriter(out io.Writer) *asyncWriter {
	h := &asyncWriter{work: make(chan []byte), done: make(chan writeResult, 1)}
	go func() {
		for b := range h.work {
			n, err := out.Write(b)
			if err == nil && n < len(b) {
				err = io.ErrShortWrite
			}
			h.done <- writeResult{n, err}
		}
	}()
	return h
}

// stopAsyncWriter makes the asyncWriter's goroutine exit once its current write has returned.
func (w *Writer) stopAsyncWriter() {
	if w.async != nil {
		close(w.async.work)
		w.async = nil
	}
}

// tryWrite writes b. If the write blocks and Reopen has opened a new file, it returns errAbandoned.
// The lines then go to the new file, and may also appear in the old one.
func (w *Writer) tryWrite(b []byte) (int, error) {
	if w.async == nil {
		w.async = newAsyncWriter(w.out)
	}
	w.async.work <- b
	var late <-chan time.Time
	for {
		select {
		case r := <-w.async.done:
			if late != nil {
				notify(w.reopened) // restore the signal: the switch to the new file is still pending
			}
			return r.n, r.err
		case <-w.reopened:
			if late == nil && w.hasNext() {
				late = time.After(abandonWriteAfter)
			}
		case <-late:
			w.abandoned = true
			w.stopAsyncWriter()
			return 0, errAbandoned
		}
	}
}

// hasNext reports whether Reopen has opened a file that is not in use yet.
func (w *Writer) hasNext() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.next != nil
}

// logErrorChange logs a message when writes start to fail, and another when they succeed again.
func (w *Writer) logErrorChange(err error) {
	if (err != nil) == w.broken {
		return
	}
	w.broken = err != nil
	if w.broken {
		w.cfg.Log.Error(w.cfg.Name+" write failed", "output", w.name, "error", err)
	} else {
		w.cfg.Log.Info(w.cfg.Name+" writes resumed", "output", w.name, "dropped", w.Dropped())
	}
}

// waitBeforeRetry waits before the next write attempt. It returns false if stop was closed.
func (w *Writer) waitBeforeRetry(stop <-chan struct{}) bool {
	t := time.NewTimer(retryAfter)
	defer t.Stop()
	select {
	case <-t.C:
	case <-w.reopened:
	case <-stop:
		return false
	}
	return true
}

// switchFile switches to the file opened by Reopen, and reports whether there was one.
func (w *Writer) switchFile() bool {
	w.mu.Lock()
	f := w.next
	w.next = nil
	w.mu.Unlock()
	if f == nil {
		return false
	}
	go func(old io.Writer) { // closing can block on a hung disk
		if err := w.closeOutput(old); err != nil {
			w.cfg.Log.Warn(w.cfg.Name+" close failed", "output", w.name, "error", err)
		}
	}(w.out)
	w.stopAsyncWriter()
	w.out = f
	return true
}

// closeOutput closes out if it is a file that the Writer opened.
func (w *Writer) closeOutput(out io.Writer) error {
	f, ok := out.(*os.File)
	if w.path == "" || !ok {
		return nil
	}
	if err := f.Close(); err != nil {
		return fmt.Errorf("close %s: %w", w.cfg.Name, err)
	}
	return nil
}
