package wire

import (
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// pipe splices data from a client connection to a worker connection inside the kernel. Package net
// can splice only from its own connection types, which excludes lazyConn.
type pipe struct {
	ends    [2]int // read end, write end
	maxFill int    // maximum number of bytes that the next onRead moves into the pipe
	filled  int    // bytes currently in the pipe
	err     error

	fill, drain func(uintptr) bool // onRead and onWrite, stored once to avoid allocating a closure per call
}

// pipeSize is the requested pipe capacity. The kernel may grant less.
const pipeSize = 1 << 20

// pipes recycles pipe structs. A pooled struct holds no open descriptors.
var pipes = sync.Pool{New: func() any {
	p := new(pipe)
	p.fill, p.drain = p.onRead, p.onWrite
	return p
}}

// openPipe returns an open pipe, or nil if none can be created.
func openPipe() *pipe {
	p := pipes.Get().(*pipe)
	if unix.Pipe2(p.ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK) != nil {
		pipes.Put(p)
		return nil
	}
	_, _ = unix.FcntlInt(uintptr(p.ends[0]), unix.F_SETPIPE_SZ, pipeSize) // best effort: a pipe of the default size also works
	return p
}

// close closes the pipe, discarding its contents, and returns p to the pool.
func (p *pipe) close() {
	_ = unix.Close(p.ends[0]) // there is no way to handle an error here
	_ = unix.Close(p.ends[1])
	p.filled, p.err = 0, nil
	pipes.Put(p)
}

// onRead fills the empty pipe. It runs inside the poller's read operation on the client connection.
func (p *pipe) onRead(fd uintptr) bool {
	p.filled, p.err = splice(int(fd), p.ends[1], p.maxFill)
	return p.err != syscall.EAGAIN
}

// onWrite drains the pipe. It runs inside the poller's write operation on the worker connection.
func (p *pipe) onWrite(fd uintptr) bool {
	for p.filled > 0 {
		n, err := splice(p.ends[0], int(fd), p.filled)
		p.filled -= n
		if p.err = err; err != nil {
			return err != syscall.EAGAIN
		}
	}
	return true
}

// splice calls splice(2) without blocking, and retries on EINTR.
func splice(from, to, most int) (int, error) {
	for {
		n, err := unix.Splice(from, nil, to, nil, most, unix.SPLICE_F_MOVE|unix.SPLICE_F_NONBLOCK)
		if err != unix.EINTR {
			return int(max(n, 0)), err
		}
	}
}

// move transfers n bytes between two connections, or fewer if the source reaches EOF.
func (p *pipe) move(to, from *Conn, n int64) (moved int64, err error) {
	for moved < n {
		p.maxFill = int(min(n-moved, pipeSize))
		if err = from.raw.Read(p.fill); err == nil {
			err = p.err
		}
		if err != nil || p.filled == 0 {
			return moved, err
		}
		k := p.filled
		if err = to.raw.Write(p.drain); err == nil {
			err = p.err
		}
		moved += int64(k - p.filled)
		if err != nil {
			return moved, err
		}
	}
	return moved, nil
}
