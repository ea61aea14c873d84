package wire

import (
	"cmp"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// maxSplices limits the number of pipes in use. By default, all pipes of a Unix user share 64 MiB.
	// Beyond that, new pipes shrink to 8 KiB, and splicing is slower than copying.
	maxSplices = 32
	// pipeSize is the requested capacity of a pipe. The kernel may grant less.
	pipeSize = 1 << 20
)

var (
	// splices counts the pipes in use. It is global because the kernel limits pipe memory per user.
	splices atomic.Int32
	// pipes holds empty pipes. A pipe that the pool drops is closed by its cleanup function.
	pipes sync.Pool
)

// A Pipe moves data from one connection to another inside the kernel, with splice(2).
type Pipe struct {
	from, to *Conn
	ends     [2]int // read end, write end
	filled   int    // bytes in the pipe
	cleanup  runtime.Cleanup

	// Arguments and results of the callbacks, which are bound once to avoid allocating closures.
	most, added     int
	err             error
	onRead, onWrite func(uintptr) bool
	onTryRead       func(uintptr)
}

// OpenPipe returns an empty Pipe, or nil if the caller must copy the data instead: with TLS, on systems
// other than Linux, or if too many pipes are in use.
func OpenPipe(from, to *Conn) *Pipe {
	if from.tls != nil || to.tls != nil {
		return nil
	}
	if splices.Add(1) > maxSplices {
		splices.Add(-1)
		return nil
	}
	p, ok := pipes.Get().(*Pipe)
	if !ok {
		p = new(Pipe)
		if unix.Pipe2(p.ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK) != nil {
			splices.Add(-1)
			return nil
		}
		_, _ = unix.FcntlInt(uintptr(p.ends[0]), unix.F_SETPIPE_SZ, pipeSize) // a pipe of the default size also works
		p.cleanup = runtime.AddCleanup(p, closeEnds, p.ends)
		p.onRead = p.spliceIn
		p.onWrite = p.spliceOut
		p.onTryRead = func(fd uintptr) { p.spliceIn(fd) }
	}
	p.from, p.to = from, to
	return p
}

// AwaitPipe is like OpenPipe followed by Fill, but holds no pipe while it waits. Both results are nil if the
// caller must copy the data instead.
func AwaitPipe(from, to *Conn, n int64) (p *Pipe, err error) {
	waitErr := from.raw.Read(func(fd uintptr) (done bool) {
		p = OpenPipe(from, to)
		if p == nil {
			return true
		}
		p.most = int(min(n, MaxPipeFill))
		done = p.spliceIn(fd)
		if done {
			err = p.fillError()
		}
		if !done || err != nil {
			p.Close()
			p = nil
		}
		return done
	})
	return p, cmp.Or(unwrapDeadline(waitErr), err)
}

func closeEnds(ends [2]int) {
	_ = unix.Close(ends[0]) // there is no way to handle an error here
	_ = unix.Close(ends[1])
}

// Close releases p and discards its contents.
func (p *Pipe) Close() {
	p.from, p.to = nil, nil
	p.err = nil
	if p.filled == 0 {
		pipes.Put(p)
	} else {
		p.cleanup.Stop()
		closeEnds(p.ends)
	}
	splices.Add(-1)
}

// Len returns the number of bytes in p.
func (p *Pipe) Len() int { return p.filled }

// TryFill adds up to n bytes that have already arrived, and returns their number. It does not block
// or report errors. The next read detects a closed connection, and reports even a reset as EOF.
func (p *Pipe) TryFill(n int64) int {
	p.most, p.added = int(min(n, MaxPipeFill)), 0
	_ = p.from.raw.Control(p.onTryRead)
	return p.added
}

// Fill waits for data like Conn.Read, and adds up to n bytes. p must be empty, because splice(2) returns
// the same error for a full pipe as for an empty socket.
func (p *Pipe) Fill(n int64) error {
	p.most = int(min(n, MaxPipeFill))
	if err := p.from.raw.Read(p.onRead); err != nil {
		return unwrapDeadline(err)
	}
	return p.fillError()
}

// fillError returns the result of a call of spliceIn that is done.
func (p *Pipe) fillError() error {
	switch {
	case p.err != nil:
		return p.from.wrapError("read from", p.err)
	case p.added == 0:
		return io.EOF
	}
	return nil
}

func (p *Pipe) spliceIn(fd uintptr) (done bool) {
	p.added, p.err = splice(fd, uintptr(p.ends[1]), p.most)
	p.filled += p.added
	p.from.bytesRead.Add(uint64(p.added))
	return p.err != syscall.EAGAIN
}

// Drain writes the contents of p. It times out like Conn.Write.
func (p *Pipe) Drain() error {
	if p.filled == 0 {
		return nil
	}
	return p.to.runWrite(p.onWrite)
}

func (p *Pipe) spliceOut(fd uintptr) (done bool) {
	for p.filled > 0 {
		n, err := splice(uintptr(p.ends[0]), fd, p.filled)
		if n == 0 {
			return p.to.writeStopped(err)
		}
		p.filled -= n
		p.to.writeAdvanced(n)
	}
	return true
}

// splice calls splice(2) without blocking. The call copies nothing, so it is short enough to bypass the
// scheduler; see socketIO.
func splice(from, to uintptr, most int) (int, error) {
	for {
		n, _, e := syscall.RawSyscall6(unix.SYS_SPLICE, from, 0, to, 0, uintptr(most), unix.SPLICE_F_MOVE|unix.SPLICE_F_NONBLOCK)
		if e != unix.EINTR {
			return syscallResult(n, e)
		}
	}
}
