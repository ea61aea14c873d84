//go:build unix

package pace

import (
	"cmp"
	"os"
	"runtime"
	"sync"
)

// A pipe makes its reader ready through the runtime's network poller.
type pipe struct{ reader, writer *os.File }

// pipes holds the idle pipes. The garbage collector closes those that the pool drops.
var pipes sync.Pool

// Yield returns after the scheduler has polled the network, and so has found the goroutines
// whose data has arrived. runtime.Gosched does not ensure that: the scheduler polls only if nothing
// is runnable, which the yielding goroutine still is. This function waits for a byte in a pipe instead.
func Yield() {
	p, ok := pipes.Get().(*pipe)
	if !ok {
		reader, writer, err := os.Pipe()
		if err != nil { // out of file descriptors
			runtime.Gosched()
			return
		}
		p = &pipe{reader, writer}
	}
	if p.passByte() != nil {
		p.reader.Close()
		p.writer.Close()
		return
	}
	pipes.Put(p)
}

// passByte writes a byte only after the reader has begun to wait, and then reads it.
func (p *pipe) passByte() error {
	raw, err := p.reader.SyscallConn()
	if err != nil {
		return err
	}
	var b [1]byte
	var writeErr error
	isWritten := false
	err = raw.Read(func(uintptr) (done bool) {
		if isWritten {
			return true
		}
		_, writeErr = p.writer.Write(b[:])
		isWritten = true
		return writeErr != nil
	})
	if err != nil || writeErr != nil {
		return cmp.Or(err, writeErr)
	}
	_, err = p.reader.Read(b[:])
	return err
}
