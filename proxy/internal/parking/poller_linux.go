package parking

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/quorate/quorate/proxy/wire"
	"golang.org/x/sys/unix"
)

// Watches are level-triggered, so an event that precedes the watch is reported too.
const (
	inputEvents      = unix.EPOLLONESHOT | unix.EPOLLIN
	disconnectEvents = unix.EPOLLONESHOT | unix.EPOLLRDHUP // also reported behind unread data
)

// A poller is an epoll descriptor. Its goroutine waits for it through the runtime's poller, and so
// occupies no thread.
type poller struct {
	fd     int
	file   *os.File
	done   chan struct{}
	events [32]unix.EpollEvent

	mu      sync.Mutex
	watches map[int32]*watch // by descriptor
}

// A registration is the state of a watch in the poller.
type registration struct {
	armed   atomic.Bool // the kernel will report the next event
	fd      int32
	events  uint32 // the events for callEpoll to watch; 0 removes the watch
	added   bool
	failed  bool          // the result of callEpoll
	control func(uintptr) // callEpoll, stored to avoid allocating a closure
}

func startPoller() (*poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create an epoll descriptor: %w", err)
	}
	_ = unix.SetNonblock(fd, true) // if this fails, SetDeadline fails too
	p := &poller{fd: fd, file: os.NewFile(uintptr(fd), "epoll"), done: make(chan struct{}), watches: map[int32]*watch{}}
	raw, err := p.file.SyscallConn()
	if err == nil {
		err = p.file.SetDeadline(time.Time{}) // fails if the runtime's poller has not registered the descriptor
	}
	if err != nil {
		p.file.Close()
		return nil, fmt.Errorf("watch an epoll descriptor: %w", err)
	}
	go func() {
		defer close(p.done)
		_ = raw.Read(p.dispatch) // returns when stop closes the file
	}()
	return p, nil
}

func (p *poller) stop() {
	p.file.Close()
	<-p.done
}

// dispatch wakes the jobs that have events. It always returns false, to be called again.
func (p *poller) dispatch(uintptr) bool {
	for {
		n, err := p.takeEvents()
		if err == unix.EINTR {
			continue
		}
		for _, e := range p.events[:max(n, 0)] {
			p.mu.Lock()
			w := p.watches[e.Fd]
			p.mu.Unlock()
			if w != nil {
				w.armed.Store(false)
				w.spot.Wake()
			}
		}
		if n < len(p.events) {
			return false
		}
		runtime.Gosched() // let these jobs run first, so that a broadcast does not start a goroutine for every stream
	}
}

// takeEvents reads the pending events without waiting. It bypasses the scheduler, because a regular system
// call would wake the runtime's monitor thread.
func (p *poller) takeEvents() (int, syscall.Errno) {
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.fd), uintptr(unsafe.Pointer(&p.events[0])), uintptr(len(p.events)), 0, 0, 0)
	return int(n), errno
}

// arm makes the next of the events on c wake the spot of w, and reports whether it succeeded. p can
// be nil.
func (p *poller) arm(w *watch, c *wire.Conn, events uint32) bool {
	if p == nil {
		return false
	}
	if w.armed.Swap(true) {
		return true
	}
	if w.control == nil {
		w.control = w.callEpoll
	}
	w.events = events
	if c.Control(w.control) != nil || w.failed {
		w.armed.Store(false)
		return false
	}
	return true
}

// remove undoes arm.
func (p *poller) remove(w *watch, c *wire.Conn) {
	if w.control == nil {
		return
	}
	if w.added {
		w.events = 0
		_ = c.Control(w.control) // fails if the socket is closed, which has removed the watch
	}
	w.added = false
	w.armed.Store(false)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.watches[w.fd] == w { // after a close, the descriptor can already belong to another watch
		delete(p.watches, w.fd)
	}
}

// keepUntilClosed makes the next call of remove leave the watch in the kernel, which drops it with its socket.
func (r *registration) keepUntilClosed() { r.added = false }

// callEpoll applies w.events to the socket fd.
func (w *watch) callEpoll(fd uintptr) {
	p, op := w.spot.lot.poller, unix.EPOLL_CTL_MOD
	switch {
	case w.events == 0:
		op = unix.EPOLL_CTL_DEL
	case !w.added:
		op, w.fd = unix.EPOLL_CTL_ADD, int32(fd)
		p.mu.Lock()
		p.watches[w.fd] = w
		p.mu.Unlock()
	}
	w.failed = unix.EpollCtl(p.fd, op, int(fd), &unix.EpollEvent{Events: w.events, Fd: w.fd}) != nil
	w.added = w.added || !w.failed
}
