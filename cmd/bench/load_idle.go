//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// loadIdle opens j.Idle connections and sends one request on each. After j.Hold it measures the
// proxy's memory, and then verifies that every connection still works.
func loadIdle(j *Job) (r Result, err error) {
	if r.Before, err = treeRSS(j.PID); err != nil {
		return r, err
	}
	conns := make([]idleConn, j.Idle)
	defer func() {
		for _, c := range conns {
			if c.Conn != nil {
				c.Close()
			}
		}
	}()
	var conf *tls.Config
	switch j.Kind {
	case "idletls":
		conf = clientTLS(j.CA, "http/1.1")
	case "idleh2":
		conf = clientTLS(j.CA, "h2")
	}
	err = forEachConn(j, func(i int, a *responseChecker, buffer []byte) error {
		if err := conns[i].open(j, i, conf); err != nil {
			return err
		}
		return conns[i].roundTrip(j, i, a, buffer)
	})
	if err != nil {
		return r, fmt.Errorf("opening: %w", err)
	}
	m, err := startMeter(j.PID)
	if err != nil {
		return r, err
	}
	time.Sleep(j.Hold)
	if err := m.stop(&r); err != nil {
		return r, err
	}
	err = forEachConn(j, func(i int, a *responseChecker, buffer []byte) error {
		return conns[i].roundTrip(j, i, a, buffer)
	})
	if err != nil {
		return r, fmt.Errorf("after being idle for %s: %w", j.Hold, err)
	}
	r.Requests, r.Total = j.Idle, 2*j.Idle
	return r, nil
}

// idleConn is a connection that stays idle while the proxy's memory is measured.
type idleConn struct {
	net.Conn
	h2 *h2Client // nil for HTTP/1.1
}

// open connects to the proxy, with TLS unless conf is nil.
func (c *idleConn) open(j *Job, i int, conf *tls.Config) (err error) {
	if conf == nil {
		c.Conn, err = net.DialTimeout("tcp", j.Address, closeWait)
		return err
	}
	conn, err := dialTLS(context.Background(), j.Address, uint32(i), conf)
	if err != nil {
		return err
	}
	c.Conn = conn
	if j.Kind == "idleh2" {
		c.h2, err = newH2Client(conn, j, i, 1, 1<<10) // a small buffer, because there are thousands of connections
	}
	return err
}

// roundTrip sends a request and checks the response.
func (c *idleConn) roundTrip(j *Job, i int, a *responseChecker, buffer []byte) error {
	if c.h2 == nil {
		return roundTrip(c, j.request(i), a, buffer)
	}
	if err := c.SetDeadline(time.Now().Add(2 * closeWait)); err != nil {
		return err
	}
	return c.h2.runRequests(func() bool { return false })
}

// forEachConn runs the do callback for every connection, with j.Clients calls running concurrently.
func forEachConn(j *Job, do func(i int, a *responseChecker, buffer []byte) error) error {
	want := wantBody(j.Path)
	numbers := make(chan int, j.Idle)
	for i := range j.Idle {
		numbers <- i
	}
	close(numbers)
	failed := make(chan error, j.Clients)
	var group sync.WaitGroup
	for range j.Clients {
		group.Go(func() {
			a, buffer := new(responseChecker), make([]byte, 64<<10)
			for i := range numbers {
				a.reset(want)
				if err := do(i, a, buffer); err != nil {
					failed <- fmt.Errorf("connection %d: %w", i, err)
					return
				}
			}
		})
	}
	group.Wait()
	if n := len(failed); n > 0 {
		return fmt.Errorf("%d clients failed; first error: %w", n, <-failed)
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
