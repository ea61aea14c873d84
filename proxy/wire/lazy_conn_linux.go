package wire

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// accepted is a client's connection. The runtime's poller hears of it only when a goroutine has to wait for it.
// Many clients send one request, which is there when they are accepted, and their kernel takes the answer at
// once. For them nothing waits, and no thread of the runtime watches the calls.
type accepted struct {
	remote, local netip.AddrPort

	mu         sync.Mutex
	fd         uintptr
	calls      int // that use fd without the poller now: it stays open for them
	closed     bool
	abrupt     bool     // Close sends RST
	file       *os.File // nil: the poller does not know fd
	polled     syscall.RawConn
	watched    atomic.Bool // polled is there, and needs no lock
	readUntil  time.Time
	writeUntil time.Time
}

// begin says whether a call may use fd without the poller. Then end follows.
func (a *accepted) begin(deadline *time.Time) (bool, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return false, net.ErrClosed
	}
	if a.file != nil || deadline != nil && !deadline.IsZero() && !time.Now().Before(*deadline) {
		return false, nil
	}
	a.calls++
	return true, nil
}

func (a *accepted) end() {
	a.mu.Lock()
	a.calls--
	last := a.closed && a.calls == 0
	a.mu.Unlock()
	if last {
		_ = a.release() // Close has returned
	}
}

// release closes fd. a is closed, so nothing changes any more.
func (a *accepted) release() error {
	if a.file != nil {
		if !a.abrupt {
			// This is most of the work, and the runtime watches what package os does.
			unix.RawSyscall(unix.SYS_SHUTDOWN, a.fd, unix.SHUT_RDWR, 0)
		}
		return a.file.Close()
	}
	if _, _, e := unix.RawSyscall(unix.SYS_CLOSE, a.fd, 0, 0); e != 0 {
		return e
	}
	return nil
}

// poll makes the poller watch fd.
func (a *accepted) poll() (*os.File, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return nil, net.ErrClosed
	}
	if a.file != nil {
		return a.file, nil
	}
	a.file = os.NewFile(a.fd, "connection")
	var err error
	if a.polled, err = a.file.SyscallConn(); err != nil {
		return nil, err
	}
	if err = a.file.SetReadDeadline(a.readUntil); err == nil && !a.writeUntil.IsZero() {
		err = a.file.SetWriteDeadline(a.writeUntil)
	}
	a.watched.Store(err == nil)
	return a.file, err // os.ErrNoDeadline: the kernel does not watch any more descriptors
}

// Read implements io.Reader.
func (a *accepted) Read(b []byte) (int, error) {
	free, err := a.begin(&a.readUntil)
	if err != nil {
		return 0, err
	}
	if free {
		n, err := read(a.fd, b)
		a.end()
		switch {
		case err == nil && n == 0 && len(b) > 0:
			return 0, io.EOF
		case err != syscall.EAGAIN:
			return n, err
		}
	}
	f, err := a.poll()
	if err != nil {
		return 0, err
	}
	return f.Read(b)
}

// Write implements io.Writer. A Conn writes by SyscallConn.
func (a *accepted) Write(b []byte) (int, error) {
	f, err := a.poll()
	if err != nil {
		return 0, err
	}
	return f.Write(b)
}

// ReadFrom implements io.ReaderFrom, by splice if r is a connection to a worker.
func (a *accepted) ReadFrom(r io.Reader) (int64, error) {
	f, err := a.poll()
	if err != nil {
		return 0, err
	}
	return f.ReadFrom(r)
}

// Close wakes all who wait.
func (a *accepted) Close() error {
	a.mu.Lock()
	closed, calls := a.closed, a.calls
	a.closed = true
	a.mu.Unlock()
	switch {
	case closed:
		return net.ErrClosed
	case calls == 0:
		return a.release()
	case a.file != nil:
		return a.file.SetDeadline(past) // one may wait inside a call that began without the poller
	}
	return nil
}

// CloseWrite sends FIN.
func (a *accepted) CloseWrite() error {
	return a.set(func(fd int) error { return unix.Shutdown(fd, unix.SHUT_WR) })
}

// SetLinger is that of net.TCPConn.
func (a *accepted) SetLinger(seconds int) error {
	a.mu.Lock()
	if !a.closed {
		a.abrupt = seconds == 0
	}
	a.mu.Unlock()
	l := unix.Linger{Linger: int32(max(0, seconds))}
	if seconds >= 0 {
		l.Onoff = 1
	}
	return a.set(func(fd int) error { return unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &l) })
}

// SetKeepAlive is that of net.TCPConn.
func (a *accepted) SetKeepAlive(on bool) error {
	value := 0
	if on {
		value = 1
	}
	return a.set(func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, value) })
}

func (a *accepted) set(do func(fd int) error) error { return control((*acceptedRaw)(a), do) }

// control is Control for a call that may fail.
func control(c syscall.RawConn, do func(fd int) error) error {
	var err error
	if failed := c.Control(func(fd uintptr) { err = do(int(fd)) }); failed != nil {
		return failed
	}
	return err
}

func (a *accepted) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(a.local) }
func (a *accepted) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(a.remote) }

func (a *accepted) SetReadDeadline(t time.Time) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.readUntil = t
	switch {
	case a.closed:
		return net.ErrClosed
	case a.file != nil:
		return a.file.SetReadDeadline(t)
	}
	return nil
}

func (a *accepted) SetWriteDeadline(t time.Time) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.writeUntil = t
	switch {
	case a.closed:
		return net.ErrClosed
	case a.file != nil:
		return a.file.SetWriteDeadline(t)
	}
	return nil
}

func (a *accepted) SetDeadline(t time.Time) error {
	if err := a.SetReadDeadline(t); err != nil {
		return err
	}
	return a.SetWriteDeadline(t)
}

func (a *accepted) SyscallConn() (syscall.RawConn, error) { return (*acceptedRaw)(a), nil }

// acceptedRaw is the syscall.RawConn of accepted.
type acceptedRaw accepted

func (r *acceptedRaw) Read(do func(uintptr) bool) error {
	a := (*accepted)(r)
	if !a.watched.Load() {
		if done, err := a.at(&a.readUntil, do); done || err != nil {
			return err
		}
	}
	return waited(a.polled.Read(do))
}

func (r *acceptedRaw) Write(do func(uintptr) bool) error {
	a := (*accepted)(r)
	if !a.watched.Load() {
		if done, err := a.at(&a.writeUntil, do); done || err != nil {
			return err
		}
	}
	return waited(a.polled.Write(do))
}

// waited is what package net says when a wait fails: the deadline is over, or the connection was closed.
func waited(err error) error {
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return bare(err)
	}
	return net.ErrClosed
}

// at does it at once if that is possible. Otherwise the poller knows fd then.
func (a *accepted) at(deadline *time.Time, do func(uintptr) bool) (done bool, err error) {
	free, err := a.begin(deadline)
	if err != nil {
		return false, err
	}
	if free {
		done = do(a.fd)
		a.end()
	}
	if !done {
		_, err = a.poll()
	}
	return done, err
}

func (r *acceptedRaw) Control(do func(uintptr)) error {
	a := (*accepted)(r)
	free, err := a.begin(nil)
	if err != nil {
		return err
	}
	if !free {
		return waited(a.polled.Control(do))
	}
	defer a.end()
	do(a.fd)
	return nil
}
