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

// lazyConn is a connection that is registered with the runtime's poller only when
// an operation would block. Many clients send a single request, which has already arrived when the
// connection is accepted, and the response fits in the socket buffer. Such connections never need
// the poller or wake the runtime's monitor thread.
type lazyConn struct {
	remote, local netip.AddrPort

	mu           sync.Mutex
	fd           uintptr
	calls        int // running calls that bypass the poller; fd stays open until they finish
	closed       bool
	resetOnClose bool     // SO_LINGER is 0, so Close sends RST
	file         *os.File // nil until fd is registered with the poller
	polled       syscall.RawConn
	watched      atomic.Bool // true once the polled field is set; polled can then be read without mu
	readUntil    time.Time
	writeUntil   time.Time
}

// beginDirect reports whether the caller can use fd directly, bypassing the poller. If so, the
// caller must call endDirect afterwards.
func (a *lazyConn) beginDirect(deadline *time.Time) (bool, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return false, net.ErrClosed
	}
	if a.file != nil {
		return false, nil
	}
	hasExpired := deadline != nil && !deadline.IsZero() && time.Until(*deadline) <= 0
	if hasExpired {
		return false, nil
	}
	a.calls++
	return true, nil
}

func (a *lazyConn) endDirect() {
	a.mu.Lock()
	a.calls--
	last := a.closed && a.calls == 0
	a.mu.Unlock()
	if last {
		_ = a.closeFD() // Close has already returned, so the error cannot be reported
	}
}

// closeFD closes the descriptor. It needs no lock, because the fields of lazyConn no longer change
// after Close has been called.
func (a *lazyConn) closeFD() error {
	if a.file != nil {
		if !a.resetOnClose {
			// Do the expensive part of closing, the TCP shutdown, in a raw system call. The regular
			// system call in os.File.Close would involve the Go scheduler.
			unix.RawSyscall(unix.SYS_SHUTDOWN, a.fd, unix.SHUT_RDWR, 0)
		}
		return a.file.Close()
	}
	if _, _, e := unix.RawSyscall(unix.SYS_CLOSE, a.fd, 0, 0); e != 0 {
		return e
	}
	return nil
}

// registerWithPoller registers fd with the runtime's poller, if that has not been done yet, and
// applies the stored deadlines.
func (a *lazyConn) registerWithPoller() (*os.File, error) {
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
	return a.file, err // os.ErrNoDeadline if the kernel's limit on epoll watches is reached
}

// Read implements io.Reader. Conn reads requests through SyscallConn instead.
func (a *lazyConn) Read(b []byte) (int, error) {
	f, err := a.registerWithPoller()
	if err != nil {
		return 0, err
	}
	return f.Read(b)
}

// Write implements io.Writer. Conn does not use it, and writes through SyscallConn instead.
func (a *lazyConn) Write(b []byte) (int, error) {
	f, err := a.registerWithPoller()
	if err != nil {
		return 0, err
	}
	return f.Write(b)
}

// ReadFrom implements io.ReaderFrom.
func (a *lazyConn) ReadFrom(r io.Reader) (int64, error) {
	f, err := a.registerWithPoller()
	if err != nil {
		return 0, err
	}
	return f.ReadFrom(r)
}

// Close closes the connection and unblocks pending calls. If direct calls are in progress, the last
// of them closes the descriptor, so that its number cannot be reused while they run.
func (a *lazyConn) Close() error {
	a.mu.Lock()
	closed, calls := a.closed, a.calls
	a.closed = true
	a.mu.Unlock()
	switch {
	case closed:
		return net.ErrClosed
	case calls == 0:
		return a.closeFD()
	case a.file != nil:
		// The callback of a running direct call may itself be blocked in the poller, reading or
		// writing this connection. An expired deadline wakes that read or write.
		return a.file.SetDeadline(expiredDeadline)
	}
	return nil
}

// CloseWrite sends FIN.
func (a *lazyConn) CloseWrite() error {
	if free, _ := a.beginDirect(nil); free { // controlFD would allocate
		defer a.endDirect()
		return shutdownWrite(int(a.fd))
	}
	return a.controlFD(shutdownWrite)
}

func shutdownWrite(fd int) error {
	if _, _, e := unix.RawSyscall(unix.SYS_SHUTDOWN, uintptr(fd), unix.SHUT_WR, 0); e != 0 { // see socketIO
		return e
	}
	return nil
}

// SetLinger behaves like net.TCPConn.SetLinger.
func (a *lazyConn) SetLinger(seconds int) error {
	a.mu.Lock()
	if !a.closed {
		a.resetOnClose = seconds == 0
	}
	a.mu.Unlock()
	l := unix.Linger{Linger: int32(max(0, seconds))}
	if seconds >= 0 {
		l.Onoff = 1
	}
	return a.controlFD(func(fd int) error { return unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &l) })
}

// SetKeepAlive behaves like net.TCPConn.SetKeepAlive.
func (a *lazyConn) SetKeepAlive(on bool) error {
	value := 0
	if on {
		value = 1
	}
	return a.controlFD(func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, value) })
}

// SetKeepAliveConfig behaves like net.TCPConn.SetKeepAliveConfig, for a configuration without defaults.
func (a *lazyConn) SetKeepAliveConfig(cfg net.KeepAliveConfig) error {
	return errors.Join(a.SetKeepAlive(cfg.Enable), a.controlFD(func(fd int) error {
		return errors.Join(
			setOption(uintptr(fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, int32(cfg.Idle/time.Second)),
			setOption(uintptr(fd), unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, int32(cfg.Interval/time.Second)),
			setOption(uintptr(fd), unix.IPPROTO_TCP, unix.TCP_KEEPCNT, int32(cfg.Count)),
		)
	}))
}

func (a *lazyConn) controlFD(do func(fd int) error) error { return rawControl((*lazyRawConn)(a), do) }

// rawControl is like c.Control, for a function that returns an error.
func rawControl(c syscall.RawConn, do func(fd int) error) error {
	var err error
	if failed := c.Control(func(fd uintptr) { err = do(int(fd)) }); failed != nil {
		return failed
	}
	return err
}

func (a *lazyConn) addrs() (local, remote netip.AddrPort) { return a.local, a.remote }

func (a *lazyConn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(a.local) }
func (a *lazyConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(a.remote) }

func (a *lazyConn) SetReadDeadline(t time.Time) error {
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

func (a *lazyConn) SetWriteDeadline(t time.Time) error {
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

func (a *lazyConn) SetDeadline(t time.Time) error {
	if err := a.SetReadDeadline(t); err != nil {
		return err
	}
	return a.SetWriteDeadline(t)
}

func (a *lazyConn) SyscallConn() (syscall.RawConn, error) { return (*lazyRawConn)(a), nil }

// lazyRawConn implements syscall.RawConn for a lazyConn.
type lazyRawConn lazyConn

func (r *lazyRawConn) Read(do func(uintptr) bool) error {
	a := (*lazyConn)(r)
	if !a.watched.Load() {
		if done, err := a.tryDirect(&a.readUntil, do); done || err != nil {
			return err
		}
	}
	return toNetError(a.polled.Read(do))
}

func (r *lazyRawConn) Write(do func(uintptr) bool) error {
	a := (*lazyConn)(r)
	if !a.watched.Load() {
		if done, err := a.tryDirect(&a.writeUntil, do); done || err != nil {
			return err
		}
	}
	return toNetError(a.polled.Write(do))
}

// toNetError converts the error of a poller wait to os.ErrDeadlineExceeded or net.ErrClosed, as
// package net would report it.
func toNetError(err error) error {
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return unwrapDeadline(err)
	}
	return net.ErrClosed
}

// tryDirect runs the given callback without the poller, if possible, and reports whether the
// operation completed. If it did not, fd has been registered with the poller when tryDirect
// returns.
func (a *lazyConn) tryDirect(deadline *time.Time, do func(uintptr) bool) (done bool, err error) {
	free, err := a.beginDirect(deadline)
	if err != nil {
		return false, err
	}
	if free {
		done = do(a.fd)
		a.endDirect()
	}
	if !done {
		_, err = a.registerWithPoller()
	}
	return done, err
}

func (r *lazyRawConn) Control(do func(uintptr)) error {
	a := (*lazyConn)(r)
	free, err := a.beginDirect(nil)
	if err != nil {
		return err
	}
	if !free {
		return toNetError(a.polled.Control(do))
	}
	defer a.endDirect()
	do(a.fd)
	return nil
}
