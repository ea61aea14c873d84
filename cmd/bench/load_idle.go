//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// disconnectShare is the inverse of the fraction of streams that the disconnect test closes.
const disconnectShare = 20

// loadIdle measures what j.Idle idle connections cost. It warms the proxy up, opens the connections,
// waits for j.Warm, and measures CPU time for j.Measure and then memory. Afterwards it measures how
// long disconnects take to reach the workers, and verifies that all other connections still work.
func loadIdle(j *Job) (r Result, err error) {
	warmUp, err := j.openIdle(j.Clients)
	if err == nil {
		err = j.verifyIdle(warmUp)
	}
	closeAll(warmUp)
	if err == nil {
		err = j.awaitStreams(0, streamTimeout)
	}
	if err != nil {
		return r, fmt.Errorf("warm-up: %w", err)
	}
	if r.Before, err = treeRSS(j.PID); err != nil {
		return r, err
	}
	conns, err := j.openIdle(j.Idle)
	defer closeAll(conns)
	if err != nil {
		return r, fmt.Errorf("opening: %w", err)
	}
	time.Sleep(j.Warm)
	m, err := j.startMeter()
	if err != nil {
		return r, err
	}
	time.Sleep(j.Measure)
	if err := m.stop(&r); err != nil {
		return r, err
	}
	r.Requests = j.Idle
	remaining := conns
	if j.isStream() {
		closed := max(1, j.Idle/disconnectShare)
		remaining = conns[closed:]
		start := time.Now()
		closeAll(conns[:closed])
		err := j.awaitStreams(len(remaining), j.drainTimeout())
		if err != nil {
			return r, fmt.Errorf("after %d clients disconnected: %w", closed, err)
		}
		r.Disconnect = time.Since(start)
	} else {
		r.Total = 2 * j.Idle
	}
	if err := j.verifyIdle(remaining); err != nil {
		return r, fmt.Errorf("after being idle: %w", err)
	}
	return r, nil
}

// isStream reports whether each idle connection of the job occupies a worker connection.
func (j *Job) isStream() bool {
	return j.Path == pathEcho || j.Path == pathEvents || j.Path == pathPoll
}

// openIdle opens n connections, and returns when all of them are idle.
func (j *Job) openIdle(n int) ([]idleConn, error) {
	conns := make([]idleConn, n)
	// Open the connections in batches, because a long poll has no response that would pace the client.
	for first := 0; first < n; first += j.Clients {
		batch := conns[first:min(n, first+j.Clients)]
		err := j.forEachConn(batch, func(c *idleConn, i int) error { return c.open(j, first+i) })
		if err == nil {
			err = j.awaitStreams(first+len(batch), streamTimeout)
		}
		if err != nil {
			return conns, err
		}
	}
	return conns, nil
}

// verifyIdle checks that an echo, an event or a response arrives on every connection.
func (j *Job) verifyIdle(conns []idleConn) error {
	if j.isStream() {
		if _, _, err := getOK(context.Background(), j.Worker, pathNotify, ""); err != nil {
			return err
		}
	}
	return j.forEachConn(conns, func(c *idleConn, _ int) error { return c.exchange(j) })
}

// awaitStreams waits until the workers have the given number of open streams.
func (j *Job) awaitStreams(want int, timeout time.Duration) error {
	if !j.isStream() {
		return nil
	}
	for deadline := time.Now().Add(timeout); ; time.Sleep(time.Millisecond) {
		_, body, err := getOK(context.Background(), j.Worker, pathStreams, "")
		if err != nil || string(body) == strconv.Itoa(want) {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the workers have %s open streams after %s, want %d", body, timeout, want)
		}
	}
}

// forEachConn calls do for every connection, with j.Clients calls running concurrently.
func (j *Job) forEachConn(conns []idleConn, do func(c *idleConn, i int) error) error {
	failed := make(chan error, j.Clients)
	var group sync.WaitGroup
	for first := range j.Clients {
		group.Go(func() {
			for i := first; i < len(conns); i += j.Clients {
				if err := do(&conns[i], i); err != nil {
					failed <- fmt.Errorf("connection %d: %w", conns[i].number, err)
					return
				}
			}
		})
	}
	group.Wait()
	close(failed)
	return <-failed
}

func closeAll(conns []idleConn) {
	for _, c := range conns {
		if c.Conn != nil {
			c.Close()
		}
	}
}

// idleConn is a connection that stays idle while the proxy is measured.
type idleConn struct {
	net.Conn
	number int
	h2     *h2Client // nil for HTTP/1.1
	body   io.Reader // the response body of an event stream
}

// open connects to the proxy and sends the first request.
func (c *idleConn) open(j *Job, number int) (err error) {
	c.number = number
	if err := c.dial(j); err != nil {
		return err
	}
	if !j.isStream() {
		return c.exchange(j)
	}
	if err := c.SetDeadline(time.Now().Add(streamTimeout)); err != nil {
		return err
	}
	if _, err := c.Write(j.request(number)); err != nil {
		return err
	}
	switch j.Path {
	case pathEcho:
		if _, err = c.readResponse(http.StatusSwitchingProtocols); err == nil {
			err = c.exchange(j)
		}
	case pathEvents:
		if c.body, err = c.readResponse(http.StatusOK); err == nil {
			err = c.exchange(j)
		}
	}
	return err
}

func (c *idleConn) dial(j *Job) (err error) {
	if !j.usesTLS() {
		c.Conn, err = net.DialTimeout("tcp", j.Address, closeWait)
		return err
	}
	protocol := "http/1.1"
	if j.Kind == "h2" {
		protocol = "h2"
	}
	conn, err := dialTLS(context.Background(), j.Address, uint32(c.number), clientTLS(j.CA, protocol))
	if err != nil {
		return err
	}
	c.Conn = conn
	if j.Kind == "h2" {
		c.h2, err = newH2Client(conn, j, c.number, 1, 1<<10) // a small buffer, because there are thousands of connections
	}
	return err
}

// exchange receives and verifies the connection's next echo, event or response.
func (c *idleConn) exchange(j *Job) error {
	if err := c.SetDeadline(time.Now().Add(streamTimeout)); err != nil {
		return err
	}
	switch {
	case j.Path == pathEcho:
		sent, echo := echoFrames()
		if _, err := c.Write(sent); err != nil {
			return err
		}
		return expect(c, string(echo))
	case j.Path == pathEvents:
		return expect(c.body, event)
	case j.Path == pathPoll:
		body, err := c.readResponse(http.StatusOK)
		if err != nil {
			return err
		}
		return expect(body, event)
	case c.h2 != nil:
		return c.h2.runRequests(func() bool { return false })
	}
	return roundTrip(c, j.request(c.number), &responseChecker{want: wantBody(j.Path)}, make([]byte, 2<<10))
}

// readResponse reads the response headers, checks the status and returns the body.
func (c *idleConn) readResponse(status int) (io.Reader, error) {
	resp, err := http.ReadResponse(bufio.NewReaderSize(c, 512), nil)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != status {
		return nil, fmt.Errorf("unexpected response %s", resp.Status)
	}
	return resp.Body, nil
}

// expect returns an error unless the next bytes of r are want.
func expect(r io.Reader, want string) error {
	got := make([]byte, len(want))
	if n, err := io.ReadFull(r, got); err != nil || string(got) != want {
		return errors.Join(fmt.Errorf("received %q, want %q", truncate(got[:n]), truncate([]byte(want))), err)
	}
	return nil
}

// bindLate makes the kernel choose the local port at connect time, when it knows the destination.
// All ports of a source address are then available for each destination.
func bindLate(_, _ string, c syscall.RawConn) (err error) {
	outer := c.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
	})
	return errors.Join(outer, err)
}
