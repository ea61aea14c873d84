//go:build linux

package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// statusPeriod is the interval at which a mod_cluster worker reports its load factor.
const statusPeriod = 10 * time.Second

// registrar sends the MCMP messages of all workers over one connection.
type registrar struct {
	conn net.Conn
	in   *bufio.Reader
}

// registerWorkers registers all workers and their contexts with the proxy at address, and reports
// them as idle. kind is "http", "https" or "ajp". If zoned is true, every second worker is in the
// zone dc2. The caller must run the returned registrar.
func registerWorkers(ctx context.Context, address, kind string, groups []group, zoned bool) (*registrar, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	r := &registrar{conn: conn, in: bufio.NewReader(conn)}
	for _, g := range groups {
		for i, w := range g.Workers {
			host, port, _ := net.SplitHostPort(w.Address)
			config := fmt.Sprintf("JVMRoute=%s&Balancer=mycluster&Host=%s&Port=%s&StickySessionForce=No&Type=%s", w.Name, host, port, kind)
			if zoned && i%2 == 1 {
				config += "&Zone=dc2"
			}
			err := r.sendMessage("CONFIG", config)
			if err == nil {
				err = r.sendMessage("ENABLE-APP", fmt.Sprintf("JVMRoute=%s&Alias=localhost&Context=%s", w.Name, strings.Join(g.Contexts, ",")))
			}
			if err == nil {
				err = r.sendStatus(w)
			}
			if err != nil {
				conn.Close()
				return nil, fmt.Errorf("registering %s: %w", w.Name, err)
			}
		}
	}
	return r, nil
}

// run periodically reports the load factor of every worker until ctx is done.
func (r *registrar) run(ctx context.Context, groups []group) error {
	// Closing the connection interrupts a wait for a reply.
	stop := context.AfterFunc(ctx, func() { r.conn.Close() })
	defer stop()
	defer r.conn.Close()
	for {
		if syncutil.Sleep(ctx, statusPeriod) != nil {
			return nil
		}
		for _, g := range groups {
			for _, w := range g.Workers {
				if err := r.sendStatus(w); err != nil && ctx.Err() == nil {
					return fmt.Errorf("STATUS of %s: %w", w.Name, err)
				}
			}
		}
	}
}

func (r *registrar) sendStatus(w worker) error {
	return r.sendMessage("STATUS", "JVMRoute="+w.Name+"&Load=100")
}

// sendMessage sends one MCMP message and returns an error unless the reply has status 200.
func (r *registrar) sendMessage(command, body string) error {
	if err := r.conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		return err
	}
	_, err := fmt.Fprintf(r.conn, "%s / HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\nUser-Agent: ClusterListener/1.0\r\nConnection: Keep-Alive\r\n\r\n%s",
		command, r.conn.RemoteAddr(), len(body), body)
	if err != nil {
		return fmt.Errorf("%s: %w", command, err)
	}
	resp, err := http.ReadResponse(r.in, nil)
	if err != nil {
		return fmt.Errorf("%s: %w", command, err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return fmt.Errorf("%s: %w", command, err)
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: unexpected response %s %q", command, resp.Status, resp.Header.Get("Mess"))
	}
	return nil
}
