//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// client is one connection of an epollLoad. It has at most one request in flight.
type client struct {
	number   int // index in epollLoad.clients
	fd       int // socket descriptor, or -1 if not connected
	request  []byte
	sent     int       // bytes of request written so far
	due      time.Time // when the request was due; latency is measured from here
	busy     bool
	writing  bool // the socket is also registered for EPOLLOUT
	response responseChecker
	echoed   int // for WebSocket, bytes of the echoed frame received so far
}

// epollLoad generates load from one thread with one epoll set, so that no goroutine scheduling or
// runtime timers distort the measured latencies.
type epollLoad struct {
	*Job
	to      unix.SockaddrInet4
	epoll   int
	clients []*client
	// free holds the clients without a request in flight, longest waiting first. It is used only at
	// a fixed request rate.
	free    []*client
	buffer  []byte
	want    []byte
	frame   []byte // for WebSocket, the expected echo
	sending bool   // false once the load has ended and only waits for the last responses
	binds   uint32

	responses int
	start     time.Time
	sent      int // at a fixed rate, the number of requests sent since start
	latencies []int64
	counting  bool
}

func loadRaw(j *Job) (Result, error) {
	runtime.LockOSThread()
	// Disable timer slack, which would let waits end up to 50 µs late.
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0); err != nil {
		return Result{}, fmt.Errorf("timer slack: %w", err)
	}
	l := &epollLoad{Job: j, buffer: make([]byte, 256<<10), want: wantBody(j.Path)}
	to, err := netip.ParseAddrPort(j.Address)
	if err != nil {
		return Result{}, err
	}
	l.to = unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()}
	if l.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return Result{}, fmt.Errorf("epoll: %w", err)
	}
	defer func() {
		for _, c := range l.clients {
			if c.fd >= 0 {
				unix.Close(c.fd)
			}
		}
		unix.Close(l.epoll)
	}()
	l.latencies = make([]int64, 0, int(float64(j.Rate)*j.Measure.Seconds()*1.1)+1)
	if err := l.connectAll(); err != nil {
		return Result{}, err
	}
	return l.run()
}

// connectAll connects all clients.
func (l *epollLoad) connectAll() error {
	l.sending = true
	for i := range l.Clients {
		c := &client{number: i, fd: -1, request: l.request(i)}
		l.clients = append(l.clients, c)
		if l.Path == pathEcho {
			if err := l.upgradeWebSocket(c); err != nil {
				return fmt.Errorf("upgrade: %w", err)
			}
		}
		if l.Rate > 0 {
			l.free = append(l.free, c)
		}
	}
	return nil
}

// run performs the warm-up and the measurement, and waits for the last responses.
func (l *epollLoad) run() (r Result, err error) {
	l.start = time.Now()
	if l.Rate == 0 {
		for _, c := range l.clients {
			if err := l.sendRequest(c, l.start); err != nil {
				return r, err
			}
		}
	}
	if err := l.runUntil(l.start.Add(l.Warm)); err != nil {
		return r, err
	}
	m, err := l.startMeter()
	if err != nil {
		return r, err
	}
	before := l.responses
	l.counting = true
	if err := l.runUntil(m.start.Add(l.Measure)); err != nil {
		return r, err
	}
	if err := m.stop(&r); err != nil {
		return r, err
	}
	r.Requests = l.responses - before
	l.counting = false
	l.sending = false
	timeout := l.drainTimeout()
	for end := time.Now().Add(timeout); ; {
		left := 0
		for _, c := range l.clients {
			if c.busy {
				left++
			}
		}
		if left == 0 {
			break
		}
		if time.Now().After(end) {
			return r, fmt.Errorf("%d of %d clients: no response for %s", left, l.Clients, timeout)
		}
		if err := l.pollOnce(100 * time.Millisecond); err != nil {
			return r, err
		}
	}
	r.Total = l.responses
	if g := l.clients[0].response.gzip; g != nil {
		r.Compressed = g.size
	}
	r.Latency = quantiles(l.latencies)
	if r.Requests == 0 {
		return r, fmt.Errorf("no responses during the measurement (%d before it, %d after it)", before, l.responses-before)
	}
	return r, nil
}

func (l *epollLoad) runUntil(end time.Time) error {
	for {
		now := time.Now()
		if !now.Before(end) || l.reachedLimit(l.responses) {
			return nil
		}
		wait := end.Sub(now)
		if l.Rate > 0 {
			next, err := l.sendDue(now)
			if err != nil {
				return err
			}
			wait = min(wait, next)
		}
		if err := l.pollOnce(wait); err != nil {
			return err
		}
	}
}

// sendDue sends every request that is due, as long as a free client is available. It returns the
// time until the next request is due.
func (l *epollLoad) sendDue(now time.Time) (time.Duration, error) {
	for len(l.free) > 0 {
		due := l.start.Add(time.Duration(l.sent) * time.Second / time.Duration(l.Rate))
		if due.After(now) {
			return due.Sub(now), nil
		}
		c := l.free[0]
		l.free = l.free[1:]
		l.sent++
		if err := l.sendRequest(c, due); err != nil {
			return 0, err
		}
	}
	return time.Second, nil
}

// pollOnce waits for epoll events, at most for the given duration, and handles them.
func (l *epollLoad) pollOnce(wait time.Duration) error {
	var events [256]unix.EpollEvent
	n, err := epollWait(l.epoll, events[:], wait)
	if err != nil {
		return fmt.Errorf("epoll: %w", err)
	}
	for _, e := range events[:n] {
		c := l.clients[e.Fd]
		if e.Events&unix.EPOLLOUT != 0 && c.sent < len(c.request) {
			if err := l.write(c); err != nil {
				return err
			}
		}
		if e.Events&^unix.EPOLLOUT != 0 {
			if err := l.read(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// sendRequest sends the request of c, connecting first if necessary.
func (l *epollLoad) sendRequest(c *client, due time.Time) error {
	c.due, c.sent, c.busy = due, 0, true
	if l.Gzip && c.response.gzip == nil {
		c.response.gzip = new(gzipChecker)
	}
	want := l.want
	switch {
	case l.Path == pathFiles:
		var path string
		path, want = l.nextFile()
		c.request = l.requestFor(c.number, l.hostFor(c.number), path)
	case l.Path == pathPage:
		index := rand.IntN(len(distinctPages()))
		want = distinctPages()[index]
		c.request = l.requestFor(c.number, l.hostFor(c.number), pageTarget(index))
	case l.Sites > 0:
		c.request = l.requestFor(c.number, fmt.Sprintf("site%d.%s", rand.IntN(l.Sites), siteDomain), l.Path)
	}
	c.response.reset(want)
	c.echoed = 0
	if c.fd < 0 {
		if err := l.connect(c); err != nil {
			return err
		}
		if c.writing {
			return nil // the request is sent once the connection is established
		}
	}
	return l.write(c)
}

func (l *epollLoad) connect(c *client) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("socket: %w", err)
	}
	if err := unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1); err != nil {
		return fmt.Errorf("socket: %w", err)
	}
	if l.NewConn {
		// Use several source addresses, because a single one would run out of ports.
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1); err != nil {
			return fmt.Errorf("socket: %w", err)
		}
		if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: sourceAddress(l.binds)}); err != nil {
			return fmt.Errorf("bind: %w", err)
		}
		l.binds++
	}
	c.fd = fd
	switch err := unix.Connect(fd, &l.to); err {
	case nil:
		return l.setInterest(c, unix.EPOLL_CTL_ADD, false)
	case unix.EINPROGRESS:
		return l.setInterest(c, unix.EPOLL_CTL_ADD, true)
	default:
		return fmt.Errorf("connect %s: %w", l.Address, err)
	}
}

// sourceAddress returns one of 200 loopback addresses.
func sourceAddress(n uint32) [4]byte { return [4]byte{127, 9, 9, byte(1 + n%200)} }

func (l *epollLoad) setInterest(c *client, op int, writing bool) error {
	e := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLRDHUP, Fd: int32(c.number)}
	if writing {
		e.Events |= unix.EPOLLOUT
	}
	c.writing = writing
	if err := unix.EpollCtl(l.epoll, op, c.fd, &e); err != nil {
		return fmt.Errorf("epoll: %w", err)
	}
	return nil
}

func (l *epollLoad) write(c *client) error {
	for c.sent < len(c.request) {
		n, errno := rawWrite(c.fd, c.request[c.sent:])
		switch errno {
		case 0:
			c.sent += n
		case unix.EINTR:
		case unix.EAGAIN:
			if c.writing {
				return nil
			}
			return l.setInterest(c, unix.EPOLL_CTL_MOD, true)
		default:
			return fmt.Errorf("write: %w", errno)
		}
	}
	if c.writing {
		return l.setInterest(c, unix.EPOLL_CTL_MOD, false)
	}
	return nil
}

func (l *epollLoad) read(c *client) error {
	for {
		n, errno := rawRead(c.fd, l.buffer)
		switch {
		case errno == unix.EINTR:
			continue
		case errno == unix.EAGAIN:
			return nil
		case errno != 0:
			return fmt.Errorf("read after %d bytes of the body: %w", c.response.got, errno)
		case n == 0:
			return l.handleEOF(c)
		}
		if !c.busy {
			return fmt.Errorf("unsolicited data: %q", truncate(l.buffer[:n]))
		}
		done, err := l.consume(c, l.buffer[:n])
		if err != nil {
			return err
		}
		if done && !c.response.close && !l.NewConn {
			return l.finishRequest(c)
		}
		if n < len(l.buffer) {
			return nil
		}
	}
}

// consume checks data received on c, and reports whether the response is complete.
func (l *epollLoad) consume(c *client, b []byte) (done bool, err error) {
	if c.sent < len(c.request) {
		return false, fmt.Errorf("response arrived before the request was sent: %q", truncate(b))
	}
	if l.Path != pathEcho {
		return c.response.feed(b)
	}
	if len(b) > len(l.frame)-c.echoed || !bytes.Equal(b, l.frame[c.echoed:c.echoed+len(b)]) {
		return false, fmt.Errorf("wrong frame: %q", truncate(b))
	}
	c.echoed += len(b)
	return c.echoed == len(l.frame), nil
}

// handleEOF handles a connection that the proxy closed, which is allowed only after a complete
// response.
func (l *epollLoad) handleEOF(c *client) error {
	if c.busy && (!c.response.inBody || c.response.got < len(c.response.want) || l.Path == pathEcho) {
		return fmt.Errorf("closed after %d bytes of the body (response started: %t)", c.response.got, c.response.hasStarted())
	}
	if !c.busy {
		return errors.New("connection closed while idle")
	}
	if err := unix.Close(c.fd); err != nil {
		return err
	}
	c.fd = -1
	return l.finishRequest(c)
}

// finishRequest handles a complete and correct response on c.
func (l *epollLoad) finishRequest(c *client) error {
	c.busy = false
	l.responses++
	switch {
	case !l.sending:
		return nil
	case l.Rate == 0:
		return l.sendRequest(c, time.Time{})
	}
	if l.counting {
		l.latencies = append(l.latencies, time.Since(c.due).Nanoseconds())
	}
	l.free = append(l.free, c)
	_, err := l.sendDue(time.Now())
	return err
}

func epollWait(fd int, events []unix.EpollEvent, wait time.Duration) (int, error) {
	ts := unix.NsecToTimespec(max(wait, 0).Nanoseconds())
	n, _, errno := unix.Syscall6(unix.SYS_EPOLL_PWAIT2, uintptr(fd), uintptr(unsafe.Pointer(&events[0])),
		uintptr(len(events)), uintptr(unsafe.Pointer(&ts)), 0, 0)
	if errno == unix.EINTR {
		return 0, nil
	}
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// rawRead and rawWrite use raw system calls, which is safe because the sockets are non-blocking.
func rawRead(fd int, b []byte) (int, unix.Errno) {
	n, _, errno := unix.RawSyscall(unix.SYS_READ, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
	return int(n), errno
}

func rawWrite(fd int, b []byte) (int, unix.Errno) {
	n, _, errno := unix.RawSyscall(unix.SYS_WRITE, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
	return int(n), errno
}
