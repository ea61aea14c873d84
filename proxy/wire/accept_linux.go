package wire

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Acceptor accepts client connections with accept4(2). Package net would make five more system
// calls per connection, three of which also wake the runtime's monitor thread. See lazyConn.
type Acceptor struct {
	net.Listener          // the wrapped listener; its Accept is used only if it is not a TCP listener
	file         *os.File // the listening socket; nil if it is not TCP
	raw          syscall.RawConn
	acceptFunc   func(uintptr) bool
	local        netip.AddrPort // the listener's address; invalid if it is bound to a wildcard address
	deferSeconds int            // TCP_DEFER_ACCEPT; see Hurry
	isInheriting bool           // a connection has inherited the listener's options, so all later ones have too

	acceptedConn *lazyConn // result of acceptFunc
	err          error     // error of acceptFunc
	address      socketAddress
}

// NewAcceptor returns an Acceptor for l, for use by one goroutine. Closing the Acceptor also closes
// l.
func NewAcceptor(l net.Listener) (*Acceptor, error) { return newAcceptor(l, 1) }

// NewEagerAcceptor is like NewAcceptor, but accepts a connection without waiting for its first data.
func NewEagerAcceptor(l net.Listener) (*Acceptor, error) { return newAcceptor(l, 0) }

func newAcceptor(l net.Listener, deferSeconds int) (*Acceptor, error) {
	tcp, ok := l.(*net.TCPListener)
	if !ok {
		return &Acceptor{Listener: l}, nil
	}
	file, err := tcp.File()
	if err != nil {
		return nil, fmt.Errorf("accept on %s: %w", l.Addr(), err)
	}
	a := &Acceptor{Listener: l, file: file, deferSeconds: deferSeconds}
	if err = file.SetDeadline(time.Time{}); err == nil { // fails if the poller could not register the listener
		a.raw, err = file.SyscallConn()
	}
	if err == nil {
		err = rawControl(a.raw, a.setInheritedOptions)
	}
	if err != nil {
		file.Close()
		return nil, fmt.Errorf("accept on %s: %w", l.Addr(), err)
	}
	a.acceptFunc = a.accept4
	if here := tcp.Addr().(*net.TCPAddr).AddrPort(); !here.Addr().IsUnspecified() {
		a.local = here
	}
	return a, nil
}

// setInheritedOptions sets socket options on the listener, from which accepted connections inherit
// them. Package net sets the same options, except TCP_DEFER_ACCEPT, on each connection separately.
func (a *Acceptor) setInheritedOptions(listener int) error {
	set := func(option, value int) error { return unix.SetsockoptInt(listener, unix.IPPROTO_TCP, option, value) }
	// Ignore errors: some kernels reject these options for multipath TCP, and connections also work
	// without them.
	_ = set(unix.TCP_KEEPIDLE, 15) // seconds; no effect until SetKeepAlive is called
	_ = set(unix.TCP_KEEPINTVL, 15)
	_ = set(unix.TCP_DEFER_ACCEPT, a.deferSeconds)
	return set(unix.TCP_NODELAY, 1)
}

// Hurry disables TCP_DEFER_ACCEPT. Call it shortly before closing the listener.
//
// With that option, the kernel withholds a connection until the client sends data or a second has
// passed. The request is therefore already readable when the connection is accepted, and no
// goroutine has to wait for it. After Hurry, new connections can be accepted immediately. The
// result reports whether the kernel may still be withholding older connections whose clients have
// sent nothing.
func (a *Acceptor) Hurry() (silent bool) {
	if a.file == nil {
		return false
	}
	_ = rawControl(a.raw, func(fd int) error { return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT, 0) })
	port := a.Addr().(*net.TCPAddr).Port
	released := time.Now().Add(MaxDeferral)
	return hasHalfOpenConn("/proc/self/net/tcp", port, released) || hasHalfOpenConn("/proc/self/net/tcp6", port, released)
}

// hasHalfOpenConn reports whether a /proc/net/tcp table lists a connection to port in the state
// SYN_RECV (see proc_net_tcp.rst in the kernel documentation). Connections withheld by
// TCP_DEFER_ACCEPT are in that state. Reading the table of a busy host can take many seconds, so the
// search ends at the time at which the kernel has released them anyway.
func hasHalfOpenConn(table string, port int, released time.Time) bool {
	f, err := os.Open(table)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist) || !strings.HasSuffix(table, "6") // the tcp6 table is absent without IPv6
	}
	defer f.Close()
	local := fmt.Sprintf(":%04X", port)
	for lines := bufio.NewScanner(f); time.Now().Before(released) && lines.Scan(); {
		if v := strings.Fields(lines.Text()); len(v) > 3 && v[3] == "03" && strings.HasSuffix(v[1], local) {
			return true
		}
	}
	return false
}

// AcceptTCP waits for the next connection and returns it.
func (a *Acceptor) AcceptTCP() (Socket, error) {
	if a.file == nil {
		return acceptFrom(a.Listener)
	}
	err := toNetError(a.raw.Read(a.acceptFunc))
	found, failed := a.acceptedConn, a.err
	a.acceptedConn, a.err = nil, nil
	switch {
	case err != nil:
		return nil, err
	case failed != nil:
		return nil, fmt.Errorf("accept on %s: %w", a.Addr(), failed)
	}
	return found, nil
}

// SetDeadline sets the deadline for AcceptTCP.
func (a *Acceptor) SetDeadline(t time.Time) error {
	if a.file != nil {
		return a.file.SetDeadline(t)
	}
	return setDeadline(a.Listener, t)
}

// Queued reports, without blocking, whether a connection is waiting in the accept queue.
func (a *Acceptor) Queued() bool { return a.file != nil && hasQueuedConn(a.raw) }

// Shorten reduces the listen backlog to one connection. While the queue is full, the kernel drops
// further SYNs, and their clients retransmit after a second instead of being reset when the
// listener closes.
func (a *Acceptor) Shorten() {
	if a.file != nil {
		_ = rawControl(a.raw, func(fd int) error { return unix.Listen(fd, 0) }) // best effort: if it fails, a few more clients are reset
	}
}

// Abandoned reports whether the listener passed to NewAcceptor has been closed without going
// through Acceptor.Close. That does not unblock AcceptTCP, which uses a duplicate of the
// descriptor.
func (a *Acceptor) Abandoned() bool {
	if a.file == nil {
		return false
	}
	raw, err := a.Listener.(*net.TCPListener).SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// Close closes the listener and unblocks AcceptTCP.
func (a *Acceptor) Close() error {
	err := a.Listener.Close()
	if a.file != nil {
		err = errors.Join(err, a.file.Close())
	}
	return err
}

func (a *Acceptor) accept4(listener uintptr) bool {
	a.address.size = unix.SizeofSockaddrAny
	fd, _, e := unix.RawSyscall6(unix.SYS_ACCEPT4, listener, uintptr(unsafe.Pointer(&a.address.raw)),
		uintptr(unsafe.Pointer(&a.address.size)), unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0)
	switch {
	case e == unix.EAGAIN:
		return false
	case e != 0:
		a.err = e
		return true
	}
	if !a.isInheriting {
		a.ensureOptions(int(fd))
	}
	a.acceptedConn = &lazyConn{fd: fd, remote: a.address.decode(), local: a.local}
	if !a.local.IsValid() {
		a.acceptedConn.local = a.address.ofSocket(fd)
	}
	return true
}

// ensureOptions sets the listener's options on a connection that was established before the listener had them.
func (a *Acceptor) ensureOptions(conn int) {
	noDelay, err := unix.GetsockoptInt(conn, unix.IPPROTO_TCP, unix.TCP_NODELAY)
	a.isInheriting = err == nil && noDelay != 0
	if !a.isInheriting {
		_ = a.setInheritedOptions(conn) // the connection also works without them
	}
}
