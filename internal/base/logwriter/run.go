package logwriter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

const (
	retryAfter = time.Second
	tellAfter  = time.Minute     // between two messages about dropped lines
	lastFlush  = 5 * time.Second // for all that waits when Run ends
	leaveAfter = time.Second     // what a write to the old file still gets after Reopen
	atomicSize = 4096            // PIPE_BUF: a write of that size is not torn
)

// Run writes until ctx ends and then what still waits, and closes the file. An output
// that takes nothing any more, say a pipe whose reader was stopped, holds it up for 5 s
// at most; the write it hangs in is then left to the end of the process. The error says
// what could not be written at the end.
func (w *Writer) Run(ctx context.Context) error {
	done := make(chan error, 1)
	go func() { done <- w.write(ctx.Done()) }()
	// The writer may hang in a write, so it is not the one that tells of the drops.
	minute := time.NewTicker(tellAfter)
	defer minute.Stop()
	told := uint64(0)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-minute.C:
			told = w.tellDropped(told)
		}
	}
	late := time.NewTimer(lastFlush)
	defer late.Stop()
	select {
	case err := <-done:
		w.tellDropped(told)
		return err
	case <-late.C:
	}
	w.tellDropped(told)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
	return fmt.Errorf("%s to %s: the output was blocked for %v: up to %d bytes are lost", w.c.Name, w.name, lastFlush, w.held)
}

func (w *Writer) tellDropped(told uint64) uint64 {
	n := w.Dropped()
	if n > told {
		w.c.Log.Warn(w.c.Name+" lines dropped", "output", w.name, "lines", n-told, "total", n)
	}
	return n
}

// write is the one goroutine that writes.
func (w *Writer) write(stop <-chan struct{}) error {
	for ending := false; !ending; {
		select {
		case <-w.begun:
			ending = w.collect(stop)
		case <-w.turned:
		case <-w.reopened:
		case <-stop:
			ending = true
		}
		w.swap()
		for b := w.take(ending); b != nil; b = w.take(ending) {
			w.put(b, stop)
			w.giveBack(b)
		}
	}
	w.swap() // a Reopen that came before the last line was taken
	w.letGo()
	return w.close(w.out)
}

// collect is the time in which others may join the first line. True: stop.
func (w *Writer) collect(stop <-chan struct{}) bool {
	if w.c.Collect == 0 {
		return false
	}
	age := time.NewTimer(w.c.Collect)
	defer age.Stop()
	select {
	case <-age.C:
	case <-w.turned:
	case <-w.reopened:
	case <-stop:
		return true
	}
	return false
}

// put writes a buffer, as long as it takes, or until stop: then it tries once more, and
// the lines that were not written whole count as dropped.
func (w *Writer) put(b []byte, stop <-chan struct{}) {
	last := false
	for done := 0; done < len(b); {
		if w.swap() {
			// The rest of a line that the old file has in part means nothing in the
			// new one: it gets the whole line.
			done = bytes.LastIndexByte(b[:done], '\n') + 1
		}
		n, err := w.try(w.part(b[done:]))
		if errors.Is(err, errLeft) {
			continue
		}
		done += n
		w.tell(err)
		if err != nil {
			if last {
				w.dropped.Add(countLines(b[done:]))
				return
			}
			last = !w.wait(stop)
		}
	}
}

func countLines(b []byte) uint64 { return uint64(bytes.Count(b, []byte{'\n'})) }

// part is what of b one write takes: all of it or, where somebody else's write could
// come between, lines that fit what the system keeps together.
func (w *Writer) part(b []byte) []byte {
	if !w.inParts || len(b) <= atomicSize {
		return b
	}
	if end := bytes.LastIndexByte(b[:atomicSize], '\n'); end >= 0 {
		return b[:end+1]
	}
	return b[:bytes.IndexByte(b, '\n')+1]
}

// errLeft says that a write hangs in a file that is no longer the one to write to.
var errLeft = errors.New("blocked write abandoned")

// hand writes in a goroutine of its own, because a write may hang. It is kept from one write to the next.
type hand struct {
	work chan []byte
	done chan written
}

// written is how a write ended.
type written struct {
	n   int
	err error
}

func newHand(out io.Writer) *hand {
	h := &hand{work: make(chan []byte), done: make(chan written, 1)}
	go func() {
		for b := range h.work {
			n, err := out.Write(b)
			if err == nil && n < len(b) {
				err = io.ErrShortWrite
			}
			h.done <- written{n, err}
		}
	}()
	return h
}

// letGo ends the hand, as soon as the write has ended that it may hang in.
func (w *Writer) letGo() {
	if w.hand != nil {
		close(w.hand.work)
		w.hand = nil
	}
}

// try writes b. If that hangs and Reopen has opened another file, it returns errLeft: the new
// file gets these lines, and the old one may get them, too.
func (w *Writer) try(b []byte) (int, error) {
	if w.hand == nil {
		w.hand = newHand(w.out)
	}
	w.hand.work <- b
	var late <-chan time.Time
	for {
		select {
		case r := <-w.hand.done:
			if late != nil {
				notify(w.reopened) // nobody has gone over to the new file yet
			}
			return r.n, r.err
		case <-w.reopened:
			if late == nil && w.hasNext() {
				late = time.After(leaveAfter)
			}
		case <-late:
			w.left = true
			w.letGo()
			return 0, errLeft
		}
	}
}

// hasNext says whether there is a file of Reopen to go over to.
func (w *Writer) hasNext() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.next != nil
}

// tell logs the first of some errors, and their end.
func (w *Writer) tell(err error) {
	if (err != nil) == w.broken {
		return
	}
	w.broken = err != nil
	if w.broken {
		w.c.Log.Error(w.c.Name+" write failed", "output", w.name, "error", err)
	} else {
		w.c.Log.Info(w.c.Name+" writes resumed", "output", w.name, "dropped", w.Dropped())
	}
}

// wait is the time between two attempts; false: stop.
func (w *Writer) wait(stop <-chan struct{}) bool {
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

// swap goes over to the file of Reopen, if there is one.
func (w *Writer) swap() bool {
	w.mu.Lock()
	f := w.next
	w.next = nil
	w.mu.Unlock()
	if f == nil {
		return false
	}
	go func(old io.Writer) { // its disk may hang
		if err := w.close(old); err != nil {
			w.c.Log.Warn(w.c.Name+" close failed", "output", w.name, "error", err)
		}
	}(w.out)
	w.letGo()
	w.out = f
	return true
}

// close closes a file of ours.
func (w *Writer) close(out io.Writer) error {
	f, ok := out.(*os.File)
	if w.path == "" || !ok {
		return nil
	}
	if err := f.Close(); err != nil {
		return fmt.Errorf("close %s: %w", w.c.Name, err)
	}
	return nil
}
