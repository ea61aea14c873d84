//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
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

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
)

// running is one proxy that takes requests.
type running struct {
	peer    *peer
	process *localcluster.Process
	setup   setup
	cookies []string // one for each worker, as this proxy wants them
	end     context.CancelFunc
	ended   sync.WaitGroup
	failed  error // of the registrar; read after ended
	asked   int   // requests it must have logged
}

// start starts p. It returns when p serves all workers and has passed the checks that every peer
// must pass.
func (b *bench) start(ctx context.Context, p *peer, s setup, cpus string) (_ *running, err error) {
	s.Dir = filepath.Join(b.dir, p.name+".run")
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
	if err := p.write(&s); err != nil {
		return nil, fmt.Errorf("%s: configuration: %w", p.name, err)
	}
	env := []string{"PROFILE=" + address(s.PortProfile)} // only a quorate that is built for profiles looks at it
	if cpus != "" {
		env = append(env, "GOMAXPROCS=1")
	}
	r := &running{peer: p, setup: s}
	r.process, err = startProcess(s.Dir, b.user, env, onCPUs(cpus, append([]string{b.programs[p.name]}, p.args(&s)...)...))
	if err != nil {
		return nil, err
	}
	background, cancel := context.WithCancel(context.WithoutCancel(ctx))
	r.end = cancel
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s: %w\n%s", p.name, err, r.process.Said(20))
			r.stop()
		}
	}()
	ctx, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	if err := r.await(ctx, s.Port); err != nil {
		return nil, err
	}
	if p.register {
		if err := r.await(ctx, s.PortMCMP); err != nil {
			return nil, err
		}
		kind := "http"
		if s.Packet > 0 {
			kind = "ajp"
		}
		// A balancer that has just started may refuse a worker, which tries again.
		reg, err := register(ctx, address(s.PortMCMP), kind, s.Groups)
		for err != nil {
			if syncutil.Sleep(ctx, 200*time.Millisecond) != nil {
				return nil, err
			}
			reg, err = register(ctx, address(s.PortMCMP), kind, s.Groups)
		}
		r.ended.Go(func() { r.failed = reg.run(background, s.Groups) })
	}
	return r, r.check(ctx)
}

// await waits until something accepts connections on port.
func (r *running) await(ctx context.Context, port int) error {
	return r.process.Await(ctx, "a listener on "+address(port), func() error {
		c, err := net.DialTimeout("tcp", address(port), time.Second)
		if err != nil {
			return err
		}
		return c.Close()
	})
}

// stop ends the proxy and returns what is wrong with its access log.
func (r *running) stop() error {
	r.end()
	r.ended.Wait()
	_ = r.process.Stop(5 * time.Second) // proxies have exit codes of their own
	if r.failed != nil {
		return fmt.Errorf("%s: %w", r.peer.name, r.failed)
	}
	if r.peer.bare || r.asked == 0 {
		return nil
	}
	name := r.setup.Dir + "/access.log"
	if r.peer.name == "haproxy" {
		name = filepath.Join(r.setup.Dir, outputLog)
	}
	lines, err := countLines(name)
	if err != nil {
		return fmt.Errorf("%s: access log: %w", r.peer.name, err)
	}
	if lines < r.asked {
		return fmt.Errorf("%s: %d lines in the access log after %d requests", r.peer.name, lines, r.asked)
	}
	return nil
}

func countLines(name string) (n int, err error) {
	f, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	b := make([]byte, 1<<20)
	for {
		k, err := f.Read(b)
		n += bytes.Count(b[:k], []byte("\n"))
		if err == io.EOF {
			return n, nil
		}
		if err != nil {
			return n, err
		}
	}
}

// check checks that the proxy answers correctly, runs as an ordinary user, tells workers the
// client's address, and keeps a session at its worker. It collects a session of each worker.
func (r *running) check(ctx context.Context) error {
	err := r.process.Await(ctx, "a correct response to a GET request", func() error {
		_, body, err := get(ctx, r.setup.Port, pathKB, "")
		if err == nil && !bytes.Equal(body, wantBody(pathKB)) {
			err = fmt.Errorf("unexpected response %q", cut(body))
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
	_, head, err := get(ctx, r.setup.Port, pathHead, "")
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
	if r.peer.bare {
		return nil
	}
	sessions := make(map[string]string)
	for range 400 {
		resp, name, err := get(ctx, r.setup.Port, pathLogin, "")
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
			resp, _, err := get(ctx, r.setup.Port, pathKB, cookie)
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

// checkRules checks that every rule of a host is in force.
func (r *running) checkRules(ctx context.Context, host string) error {
	sent := http.Header{"X-Tenant": {"another"}, "X-Debug": {"1"}}
	resp, head, err := ask(ctx, r.setup.Port, host, "/shop/head", sent)
	if err != nil {
		return err
	}
	arrived, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(head)))
	if err != nil {
		return fmt.Errorf("unexpected response %s %q", resp.Status, cut(head))
	}
	got := fmt.Sprint(arrived.URL, arrived.Header["X-Tenant"], arrived.Header["X-Debug"],
		resp.Header["Strict-Transport-Security"], resp.Header["X-Frame-Options"], resp.Header["X-Worker"])
	if want := fmt.Sprintf("%s [%s] [] [max-age=31536000] [DENY] []", pathHead, host); got != want {
		return fmt.Errorf("got %s, want %s", got, want)
	}
	if resp, _, err = ask(ctx, r.setup.Port, host, "/shop/admin/head", nil); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusForbidden {
		return fmt.Errorf("path restricted to other networks: unexpected response %s", resp.Status)
	}
	if resp, _, err = ask(ctx, r.setup.Port, host, "/old/1k", nil); err != nil {
		return err
	}
	if to := resp.Header.Get("Location"); resp.StatusCode != http.StatusMovedPermanently || !strings.HasSuffix(to, pathShopKB) {
		return fmt.Errorf("redirected path: unexpected response %s, Location %q", resp.Status, to)
	}
	return nil
}

// get asks localhost for a page. The answer must be 200.
func get(ctx context.Context, port int, path, cookie string) (*http.Response, []byte, error) {
	head := make(http.Header)
	if cookie != "" {
		head.Set("Cookie", cookie)
	}
	resp, body, err := ask(ctx, port, "localhost", path, head)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: unexpected response %s %q", path, resp.Status, cut(body))
	}
	return resp, body, err
}

// ask sends one request on a new connection.
func ask(ctx context.Context, port int, host, path string, head http.Header) (*http.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address(port)+path, nil)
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

// checkResumption checks that a second connection resumes the TLS session of the first.
func (r *running) checkResumption(ctx context.Context, ca []byte) error {
	conf := clientTLS(ca, "http/1.1")
	conf.ClientSessionCache = tls.NewLRUClientSessionCache(4)
	job := Job{Method: "GET", Path: pathKB, NewConn: true}
	for n := range 2 {
		conn, err := dialTLS(ctx, address(r.setup.PortTLS), 0, conf)
		if err != nil {
			return fmt.Errorf("%s: %w", r.peer.name, err)
		}
		var a answer
		a.reset(wantBody(pathKB))
		err = exchange(conn, job.request(1), &a, make([]byte, 4096))
		resumed := conn.ConnectionState().DidResume
		conn.Close()
		if err != nil {
			return fmt.Errorf("%s: %w", r.peer.name, err)
		}
		if n == 1 && !resumed {
			return fmt.Errorf("%s: a TLS session was not resumed", r.peer.name)
		}
	}
	return nil
}

func address(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }
