//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
)

// proxyProcess is a running proxy.
type proxyProcess struct {
	peer         *peer
	process      *localcluster.Process
	setup        setup
	cookies      []string // a session cookie for each worker, in this proxy's format
	end          context.CancelFunc
	ended        sync.WaitGroup
	failed       error    // the registrar's error; read it only after ended.Wait has returned
	wantLogLines int      // number of requests that the access log must contain
	sink         *logSink // nil unless setup.LogServer is set
	logLine      int      // average length of an access log line; set by stop
}

// startProxy starts p. It returns once p routes to all workers and has passed the checks that apply
// to every proxy.
func (b *bench) startProxy(ctx context.Context, p *peer, s setup, cpus string) (_ *proxyProcess, err error) {
	s.Dir = filepath.Join(b.dir, p.name+p.instance+".run")
	if err := os.RemoveAll(s.Dir); err != nil {
		return nil, err
	}
	if err := os.Mkdir(s.Dir, 0o755); err != nil {
		return nil, err
	}
	if b.user != nil {
		if err := os.Chown(s.Dir, int(b.user.Uid), int(b.user.Gid)); err != nil {
			return nil, err
		}
	}
	for _, port := range []*int{&s.Port, &s.PortTLS, &s.PortMCMP, &s.PortAdmin, &s.PortProfile} {
		if *port, err = localcluster.FreePort(0); err != nil {
			return nil, err
		}
	}
	s.Register = p.register
	var sink *logSink
	// At a fixed rate, HAProxy would send each line separately, which costs more than writing it.
	if p.name == "haproxy" && !s.FixedRate {
		if sink, err = startLogSink(s.Dir + "/access.log"); err != nil {
			return nil, err
		}
		s.LogServer = sink.listener.Addr().String()
	}
	if err := p.writeConfig(&s); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: configuration: %w", p.name, err), sink.stop())
	}
	env := []string{"PROFILE=" + loopbackAddress(s.PortProfile)} // used only by a quorate built for profiling
	if cpus != "" {
		env = append(env, "GOMAXPROCS=1")
	}
	r := &proxyProcess{peer: p, setup: s, sink: sink}
	r.process, err = startProcess(s.Dir, b.user, env, onCPUs(cpus, slices.Concat(p.wrapper, []string{b.programs[p.name]}, p.args(&s))...))
	if err != nil {
		return nil, errors.Join(err, sink.stop())
	}
	background, cancel := context.WithCancel(context.WithoutCancel(ctx))
	r.end = cancel
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s: %w\n%s", p.name, err, r.process.Said(20))
			r.stop()
		}
	}()
	ctx, stop := context.WithTimeout(ctx, 3*time.Minute)
	defer stop()
	if err := r.awaitListener(ctx, s.Port); err != nil {
		return nil, err
	}
	if p.register && !s.TCP {
		if err := r.awaitListener(ctx, s.PortMCMP); err != nil {
			return nil, err
		}
		kind := "http"
		if s.Packet > 0 {
			kind = "ajp"
		} else if s.WorkerTLS {
			kind = "https"
		}
		// A proxy that has just started may reject registrations, so retry as a worker would.
		reg, err := registerWorkers(ctx, loopbackAddress(s.PortMCMP), kind, s.Groups, s.Zoned)
		for err != nil {
			if syncutil.Sleep(ctx, 200*time.Millisecond) != nil {
				return nil, err
			}
			reg, err = registerWorkers(ctx, loopbackAddress(s.PortMCMP), kind, s.Groups, s.Zoned)
		}
		r.ended.Go(func() { r.failed = reg.run(background, s.Groups) })
	}
	if s.Algorithm != "" {
		return r, nil
	}
	return r, r.checkBehavior(ctx)
}

// address returns the address of the proxy's HTTP listener.
func (r *proxyProcess) address() string { return loopbackAddress(r.setup.Port) }

// awaitListener waits until port accepts connections.
func (r *proxyProcess) awaitListener(ctx context.Context, port int) error {
	return r.process.Await(ctx, "a listener on "+loopbackAddress(port), func() error {
		c, err := net.DialTimeout("tcp", loopbackAddress(port), time.Second)
		if err != nil {
			return err
		}
		return c.Close()
	})
}

// stop stops the proxy. It returns an error if the registrar failed or the access log is
// incomplete.
func (r *proxyProcess) stop() error {
	r.end()
	r.ended.Wait()
	_ = r.process.Stop(30 * time.Second) // ignore the exit code, which differs between proxies
	sink := r.sink
	r.sink = nil // stop can be called again
	if err := errors.Join(r.failed, sink.stop()); err != nil {
		return fmt.Errorf("%s: %w", r.peer.name, err)
	}
	if r.peer.name == floor || r.wantLogLines == 0 {
		return nil
	}
	name := r.setup.Dir + "/access.log"
	if r.peer.name == "haproxy" && r.setup.LogServer == "" {
		name = filepath.Join(r.setup.Dir, outputLog)
	}
	fields := requestFields
	if r.setup.TCP {
		fields = connectionFields
	}
	log, err := summarizeLog(name, fields)
	if err != nil {
		return fmt.Errorf("%s: access log: %w", r.peer.name, err)
	}
	if log.lines < r.peer.minLogLines(r.wantLogLines) {
		return fmt.Errorf("%s: %d lines in the access log after %d requests", r.peer.name, log.lines, r.wantLogLines)
	}
	r.logLine = log.bytes / log.lines
	return nil
}

// checkBehavior verifies that the proxy responds correctly, runs unprivileged, forwards the
// client's address and keeps sessions sticky. It collects a session cookie for each worker.
func (r *proxyProcess) checkBehavior(ctx context.Context) error {
	err := r.process.Await(ctx, "a correct response to a GET request", func() error {
		_, body, err := getOK(ctx, r.address(), pathKB, "")
		if err == nil && !bytes.Equal(body, wantBody(pathKB)) {
			err = fmt.Errorf("unexpected response %q", truncate(body))
		}
		return err
	})
	if err != nil {
		return err
	}
	if os.Geteuid() == 0 {
		if err := checkUsers(r.process.PID()); err != nil {
			return err
		}
	}
	if r.peer.name == floor || r.setup.TCP {
		return nil
	}
	_, head, err := getOK(ctx, r.address(), pathHead, "")
	if err != nil {
		return err
	}
	line := "x-forwarded-for"
	if r.setup.Packet > 0 {
		line = ajpClient
	}
	if n := strings.Count(strings.ToLower(string(head)), "\r\n"+line+": 127.0.0.1\r\n"); n != 1 {
		return fmt.Errorf("found %d occurrences of %s: %q", n, line, head)
	}
	for _, host := range r.setup.Hosts {
		if err := r.checkRules(ctx, host); err != nil {
			return fmt.Errorf("rules of %s: %w", host, err)
		}
	}
	sessions := make(map[string]string)
	for range 400 {
		resp, name, err := getOK(ctx, r.address(), pathLogin, "")
		if err != nil {
			return err
		}
		var pairs []string
		for _, c := range resp.Cookies() {
			pairs = append(pairs, c.Name+"="+c.Value)
		}
		sessions[string(name)] = strings.Join(pairs, "; ")
		if len(sessions) == len(r.setup.Groups[0].Workers) {
			break
		}
	}
	if len(sessions) < len(r.setup.Groups[0].Workers) {
		return fmt.Errorf("400 new sessions reached only %d workers", len(sessions))
	}
	for name, cookie := range sessions {
		r.cookies = append(r.cookies, cookie)
		for range 5 {
			resp, _, err := getOK(ctx, r.address(), pathKB, cookie)
			if err != nil {
				return err
			}
			if got := resp.Header.Get("X-Worker"); got != name {
				return fmt.Errorf("a session of %s went to %s, cookie %s", name, got, cookie)
			}
		}
	}
	slices.Sort(r.cookies)
	return nil
}

// checkRules verifies that every rule of a virtual host takes effect.
func (r *proxyProcess) checkRules(ctx context.Context, host string) error {
	sent := http.Header{"X-Tenant": {"another"}, "X-Debug": {"1"}}
	resp, head, err := doRequest(ctx, r.address(), host, "/shop/head", sent)
	if err != nil {
		return err
	}
	arrived, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(head)))
	if err != nil {
		return fmt.Errorf("unexpected response %s %q", resp.Status, truncate(head))
	}
	got := fmt.Sprint(arrived.URL, arrived.Header["X-Tenant"], arrived.Header["X-Debug"],
		resp.Header["Strict-Transport-Security"], resp.Header["X-Frame-Options"], resp.Header["X-Worker"])
	if want := fmt.Sprintf("%s [%s] [] [max-age=31536000] [DENY] []", pathHead, host); got != want {
		return fmt.Errorf("got %s, want %s", got, want)
	}
	if resp, _, err = doRequest(ctx, r.address(), host, "/shop/admin/head", nil); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusForbidden {
		return fmt.Errorf("path restricted to other networks: unexpected response %s", resp.Status)
	}
	if resp, _, err = doRequest(ctx, r.address(), host, "/old/1k", nil); err != nil {
		return err
	}
	if to := resp.Header.Get("Location"); resp.StatusCode != http.StatusMovedPermanently || !strings.HasSuffix(to, pathShopKB) {
		return fmt.Errorf("redirected path: unexpected response %s, Location %q", resp.Status, to)
	}
	return nil
}

// getOK sends a GET request for localhost and returns an error unless the status is 200.
func getOK(ctx context.Context, address, path, cookie string) (*http.Response, []byte, error) {
	head := make(http.Header)
	if cookie != "" {
		head.Set("Cookie", cookie)
	}
	resp, body, err := doRequest(ctx, address, "localhost", path, head)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: unexpected response %s %q", path, resp.Status, truncate(body))
	}
	return resp, body, err
}

// doRequest sends one request on a new connection.
func doRequest(ctx context.Context, address, host, path string, head http.Header) (*http.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second) // valgrind first translates the code of a request
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return nil, nil, err
	}
	req.Host, req.Close = host, true
	if head != nil {
		req.Header = head
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}

// checkTLS verifies that the proxy negotiates the same parameters as all others, and that a second
// connection resumes the TLS session of the first.
func (r *proxyProcess) checkTLS(ctx context.Context, ca []byte) error {
	conf := clientTLS(ca, "http/1.1")
	conf.ClientSessionCache = tls.NewLRUClientSessionCache(4)
	job := Job{Method: "GET", Path: pathKB, NewConn: true}
	for n := range 2 {
		conn, err := dialTLS(ctx, loopbackAddress(r.setup.PortTLS), 0, conf)
		if err != nil {
			return fmt.Errorf("%s: %w", r.peer.name, err)
		}
		var a responseChecker
		a.reset(wantBody(pathKB))
		err = roundTrip(conn, job.request(1), &a, make([]byte, 4096))
		state := conn.ConnectionState()
		conn.Close()
		if err == nil {
			err = checkNegotiated(state)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", r.peer.name, err)
		}
		if n == 1 && !state.DidResume {
			return fmt.Errorf("%s: a TLS session was not resumed", r.peer.name)
		}
	}
	return nil
}

func loopbackAddress(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }
