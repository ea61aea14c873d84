//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	relayBufferSize = 256 << 10
	// spliceThreshold is the read size from which splice(2) is cheaper than copying.
	spliceThreshold = 32 << 10
)

// closeSuffix ends the requests of a load that uses a new connection for every request.
var closeSuffix = []byte("Connection: close\r\n\r\n")

// floorMain runs the floor: a relay that makes only the system calls that no proxy can avoid. It
// pairs each client connection with a worker connection, and does not parse, log or set timers.
// args are the listen address followed by the workers' addresses.
func floorMain(args []string) int {
	var addresses []unix.SockaddrInet4
	for _, arg := range args {
		a, err := netip.ParseAddrPort(arg)
		if err != nil || !a.Addr().Is4() || len(args) < 2 {
			fmt.Fprintf(os.Stderr, "floor: want a listen address and worker addresses (IPv4), got %q\n", args)
			return 2
		}
		addresses = append(addresses, unix.SockaddrInet4{Port: int(a.Port()), Addr: a.Addr().As4()})
	}
	failed := make(chan error)
	for range runtime.GOMAXPROCS(0) {
		go func() { failed <- runRelay(addresses[0], addresses[1:]) }()
	}
	fmt.Fprintln(os.Stderr, "floor:", <-failed)
	return 1
}

// relay is one epoll loop of the floor. Its sockets are blocking, because the benchmark's clients
// and workers always read what they are sent.
type relay struct {
	epoll, listener int
	pipe            [2]int
	workers         []unix.SockaddrInet4
	dials           int
	pool            []int         // idle worker connections
	sockets         []relaySocket // indexed by descriptor
	buffer          []byte
}

type relaySocket struct {
	open      bool
	peer      int  // the paired descriptor, or 0 for a pooled worker connection
	closePeer bool // close the client after relaying the next response
	splice    bool // the socket delivers large bodies
}

func runRelay(address unix.SockaddrInet4, workers []unix.SockaddrInet4) (err error) {
	r := &relay{workers: append([]unix.SockaddrInet4(nil), workers...), buffer: make([]byte, relayBufferSize)}
	if r.epoll, err = unix.EpollCreate1(0); err != nil {
		return err
	}
	if r.listener, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK, 0); err != nil {
		return err
	}
	err = errors.Join(
		unix.SetsockoptInt(r.listener, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), // a free port can have connections in TIME_WAIT
		unix.SetsockoptInt(r.listener, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1),
		unix.SetsockoptInt(r.listener, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1),
		unix.SetsockoptInt(r.listener, unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT, 1),
		unix.Bind(r.listener, &address),
		unix.Listen(r.listener, 4096),
		r.watch(r.listener),
		unix.Pipe(r.pipe[:]))
	if err != nil {
		return err
	}
	if _, err := unix.FcntlInt(uintptr(r.pipe[0]), unix.F_SETPIPE_SZ, relayBufferSize); err != nil {
		return fmt.Errorf("pipe size: %w", err)
	}
	events := make([]unix.EpollEvent, 256)
	for {
		// A raw system call keeps the Go scheduler out of the measurement.
		n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(r.epoll), uintptr(unsafe.Pointer(&events[0])), uintptr(len(events)), ^uintptr(0), 0, 0)
		if errno == unix.EINTR {
			continue
		}
		if errno != 0 {
			return fmt.Errorf("epoll: %w", errno)
		}
		for _, e := range events[:n] {
			if fd := int(e.Fd); fd != r.listener {
				r.forward(fd)
			} else if err := r.accept(); err != nil {
				return err
			}
		}
	}
}

func (r *relay) watch(fd int) error {
	return unix.EpollCtl(r.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)})
}

// accept accepts a client and forwards its first request, which TCP_DEFER_ACCEPT has waited for.
func (r *relay) accept() error {
	fd, _, errno := unix.RawSyscall6(unix.SYS_ACCEPT4, uintptr(r.listener), 0, 0, 0, 0, 0)
	if errno == unix.EAGAIN || errno == unix.ECONNABORTED {
		return nil
	}
	if errno != 0 {
		return fmt.Errorf("accept: %w", errno)
	}
	client := int(fd)
	worker, err := r.workerConnection()
	if err != nil {
		return fmt.Errorf("connect to a worker: %w", err)
	}
	for len(r.sockets) <= max(client, worker) {
		r.sockets = append(r.sockets, relaySocket{})
	}
	n, _ := socketCall(unix.SYS_RECVFROM, client, r.buffer, unix.MSG_DONTWAIT)
	// Dropping "Connection: close" keeps the worker connection open for the next client.
	request, closing := bytes.CutSuffix(r.buffer[:max(n, 0)], closeSuffix)
	r.sockets[client] = relaySocket{open: true, peer: worker}
	r.sockets[worker] = relaySocket{open: true, peer: client, closePeer: closing}
	if closing {
		request = append(request, "\r\n"...)
	} else if err := r.watch(client); err != nil {
		return err
	}
	if !sendAll(worker, request, 0) {
		r.closePair(client)
	}
	return nil
}

// workerConnection returns a pooled connection, or a new one to the next worker.
func (r *relay) workerConnection() (int, error) {
	for len(r.pool) > 0 {
		fd := r.pool[len(r.pool)-1]
		r.pool = r.pool[:len(r.pool)-1]
		if s := r.sockets[fd]; s.open && s.peer == 0 {
			return fd, nil
		}
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err != nil {
		return 0, err
	}
	r.dials++
	return fd, errors.Join(
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1),
		unix.Connect(fd, &r.workers[r.dials%len(r.workers)]),
		r.watch(fd))
}

// forward moves the data that has arrived on fd to its peer, with one read and one write.
func (r *relay) forward(fd int) {
	s := &r.sockets[fd]
	if !s.open {
		return // closed earlier in this batch of events
	}
	if s.splice {
		if !r.spliceTo(s.peer, fd) {
			r.closePair(fd)
		}
		return
	}
	n, errno := socketCall(unix.SYS_RECVFROM, fd, r.buffer, unix.MSG_DONTWAIT)
	switch {
	case errno == unix.EAGAIN: // the event was for an earlier socket with this descriptor
	case n <= 0 || s.peer == 0:
		r.closePair(fd)
	case s.closePeer:
		// The response is small enough for one read. MSG_MORE lets the FIN share its segment.
		sendAll(s.peer, r.buffer[:n], unix.MSG_MORE)
		r.close(s.peer)
		*s = relaySocket{open: true}
		r.pool = append(r.pool, fd)
	case sendAll(s.peer, r.buffer[:n], 0):
		s.splice = n >= spliceThreshold
	default:
		r.closePair(fd)
	}
}

// spliceTo moves data between two sockets without copying it, and reports whether both are still
// usable.
func (r *relay) spliceTo(to, from int) bool {
	pending := splice(r.pipe[1], from, relayBufferSize)
	if pending <= 0 {
		return false
	}
	for pending > 0 {
		n := splice(to, r.pipe[0], pending)
		if n <= 0 {
			unix.Read(r.pipe[0], r.buffer) // empty the pipe for the other connections
			return false
		}
		pending -= n
	}
	return true
}

func (r *relay) closePair(fd int) {
	if peer := r.sockets[fd].peer; peer != 0 {
		r.close(peer)
	}
	r.close(fd)
}

func (r *relay) close(fd int) {
	unix.RawSyscall(unix.SYS_CLOSE, uintptr(fd), 0, 0)
	r.sockets[fd] = relaySocket{}
}

// sendAll reports whether all of b was sent.
func sendAll(fd int, b []byte, flags uintptr) bool {
	for len(b) > 0 {
		n, errno := socketCall(unix.SYS_SENDTO, fd, b, flags|unix.MSG_NOSIGNAL)
		if errno != 0 {
			return false
		}
		b = b[n:]
	}
	return true
}

// socketCall calls recvfrom(2) or sendto(2), which are cheaper than read(2) and write(2).
func socketCall(call uintptr, fd int, b []byte, flags uintptr) (int, unix.Errno) {
	n, _, errno := unix.RawSyscall6(call, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), flags, 0, 0)
	return int(n), errno
}

// splice returns the number of bytes moved, or -1.
func splice(to, from, limit int) int {
	n, _, _ := unix.RawSyscall6(unix.SYS_SPLICE, uintptr(from), 0, uintptr(to), 0, uintptr(limit), 0)
	return int(n)
}
