//go:build (e2e || check) && linux

package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// A server is an application that listens on QUORATE_AGENT_PORT and has the page /shop/visit.
type server struct {
	ready   string
	command []string
}

var goServer = server{"/shop/ready", []string{os.Args[0], "shop"}}

// A worker is a server under an agent.
type worker struct {
	*localcluster.Process
	server
	c             *e2ekit.Cluster
	name, address string
	flags         []string
	prefix        []string // a command that runs the agent
}

const withCookie = "shared.applications[0].context=/shop shared.applications[0].affinity_cookie=ROUTEID"

// startCluster starts replicas with the settings, which are separated by spaces.
func startCluster(t *testing.T, replicas int, settings string) *e2ekit.Cluster {
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: replicas, Set: strings.Fields(settings)})
	c.StartAll()
	return c
}

func (s server) worker(c *e2ekit.Cluster, name string, flags ...string) *worker {
	return &worker{server: s, c: c, name: name, address: e2ekit.FreeAddress(c.T), flags: flags}
}

// start starts the agent with a new log.
func (w *worker) start() *worker {
	w.c.T.Helper()
	_, mcmp := w.c.Addresses()
	args := slices.Concat(w.prefix, []string{e2ekit.Binary, "agent", "--ready", w.ready}, w.flags, []string{"--"}, w.command)
	cmd := exec.Command(args[0], args[1:]...)
	_, port, _ := net.SplitHostPort(w.address)
	cmd.Env = append(os.Environ(), "QUORATE_AGENT_MCMP="+strings.Join(mcmp, ","), "QUORATE_AGENT_NAME="+w.name, "QUORATE_AGENT_CONTEXT=/shop",
		"QUORATE_AGENT_PORT="+port, "SERVER_PORT="+port, "QUARKUS_HTTP_PORT="+port)
	p, err := localcluster.Start(cmd, filepath.Join(w.c.T.TempDir(), "log"))
	w.c.Must(err)
	w.c.T.Cleanup(func() {
		if w.c.T.Failed() {
			w.c.T.Logf("%s:\n%s", w.name, p.Said(15))
		}
		w.c.Must(p.Kill()) // the application then receives SIGTERM
	})
	w.Process = p
	return w
}

// up starts the agent, and waits until all replicas use the worker.
func (w *worker) up() *worker {
	w.c.T.Helper()
	w.start().awaitRegistration()
	return w
}

func (w *worker) awaitRegistration() {
	w.c.T.Helper()
	w.awaitLog("msg=registered")
	w.c.AwaitWorkersUp(w.name)
}

// awaitPort waits until the application accepts connections, which precedes its registration.
func (w *worker) awaitPort() {
	w.c.T.Helper()
	e2ekit.WaitFor(w.c.T, e2ekit.Timeout, w.name+" to listen", func() error {
		conn, err := net.Dial("tcp", w.address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// stop sends SIGTERM and returns the agent's exit status.
func (w *worker) stop() int {
	w.c.T.Helper()
	w.c.Must(w.Signal(syscall.SIGTERM))
	return w.wait()
}

func (w *worker) wait() int {
	w.c.T.Helper()
	select {
	case <-w.Ended():
	case <-time.After(e2ekit.Timeout):
		w.c.T.Fatalf("%s is still running", w.name)
	}
	return w.State().ExitCode()
}

func (w *worker) awaitLog(text string) {
	w.c.T.Helper()
	await(w.c.T, w.name+" to log "+text, func() bool { return strings.Contains(w.Said(1000), text) })
}

// page requests a page of the application directly, and returns "" if that fails.
func (w *worker) page(name string) string {
	text, _ := fetch(newClient(), "GET", "http://"+w.address+"/shop/"+name)
	return text
}

// awaitView waits until every running replica describes the worker as "LOAD PATH=STATUS...", and
// returns how long that took. The description of an unknown worker is empty.
func (w *worker) awaitView(want string) time.Duration {
	w.c.T.Helper()
	began := time.Now()
	e2ekit.WaitFor(w.c.T, e2ekit.Timeout, w.name+" to be "+want, func() error {
		for _, r := range w.c.Running() {
			x, err := r.Worker(context.Background(), w.name)
			got := ""
			if x != nil && x.Status != "removed" {
				got = strconv.Itoa(x.Load)
				for _, c := range x.Contexts {
					got += " " + c.Path + "=" + c.Status
				}
			}
			if err != nil || got != want {
				return fmt.Errorf("%s has %q, %v", r.Name, got, err)
			}
		}
		return nil
	})
	return time.Since(began).Round(10 * time.Millisecond)
}

func await(t testing.TB, what string, condition func() bool) {
	t.Helper()
	e2ekit.WaitFor(t, e2ekit.Timeout, what, func() error {
		if !condition() {
			return errors.New("not yet")
		}
		return nil
	})
}

// newClient returns a client with its own cookies.
func newClient() *http.Client {
	jar, _ := cookiejar.New(nil)
	return &http.Client{Jar: jar, Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
}

func fetch(client *http.Client, method, url string) (string, error) {
	req, _ := http.NewRequest(method, url, strings.NewReader("item=1"))
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("status %d: %s", resp.StatusCode, body)
	}
	return string(body), err
}

// visit posts through a replica, and returns the worker and the number of requests in its session.
func visit(client *http.Client, r *localcluster.Replica) (name string, visits int, err error) {
	text, err := fetch(client, "POST", "http://"+r.Traffic+"/shop/visit")
	if err == nil {
		_, err = fmt.Sscan(text, &name, &visits)
	}
	return name, visits, err
}

// newSessions starts n sessions, and counts them by worker. The failures count under "".
func newSessions(c *e2ekit.Cluster, n int) map[string]int {
	counts, running := map[string]int{}, c.Running()
	for i := range n {
		name, _, _ := visit(newClient(), running[i%len(running)])
		counts[name]++
	}
	return counts
}

// testRollingRestarts restarts two workers in turn, while clients post through all replicas. No
// request may fail, and the worker with --idle may lose no session.
//
// The clients run at full speed while a worker stops and while it registers. Until the new process
// listens, they start only ten sessions per second, because they would otherwise starve a starting JVM.
func testRollingRestarts(t *testing.T, s server, rounds int) {
	c := startCluster(t, 3, withCookie)
	workers := []*worker{s.worker(c, "patient", "--idle", "1s").up(), s.worker(c, "hasty").up()}
	var sessions, moved atomic.Int64
	var starting atomic.Bool
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	runSession := func(client *loadgen.Client) {
		defer sessions.Add(1)
		if starting.Load() {
			<-pace.C
		}
		client.EndSession()
		owner := ""
		for i := range 9 {
			var name string
			var visits int
			parse := func(r loadgen.Record) error {
				_, err := fmt.Sscan(r.Body, &name, &visits)
				return err
			}
			client.NextTarget()
			r := client.Send(loadgen.Request{Method: http.MethodPost, Host: client.Target(), Path: "/shop/visit", Body: "item=1", Check: parse})
			if !r.IsServed() {
				return
			}
			owner = cmp.Or(owner, name)
			if name != owner || visits != i+1 {
				moved.Add(1)
				if owner == "patient" {
					t.Errorf("request %d of a session on %s was number %d on %s", i+1, owner, visits, name)
				}
				return
			}
		}
	}
	traffic, _ := c.Addresses()
	load := loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 6, Sessions: true, Fresh: true, Visit: runSession})
	defer load.Stop() // before the ticker stops
	for range rounds {
		for _, w := range workers {
			before := sessions.Load()
			load.WaitUntil("more sessions", func(loadgen.Records) bool { return sessions.Load() >= before+12 })
			if status := w.stop(); status != 143 || !strings.Contains(w.Said(1000), "msg=unregistered") {
				t.Errorf("%s exited with %d", w.name, status)
			}
			starting.Store(true)
			w.start().awaitPort()
			starting.Store(false)
			w.awaitRegistration()
		}
	}
	requests := load.Stop()
	if moved.Load() == 0 {
		t.Error("the worker without --idle lost no session, so the restarts interrupted none")
	}
	t.Logf("figure: %d rolling restarts, %d requests, %d failed; %d sessions, %d moved", rounds, len(requests), len(requests.Failed()), sessions.Load(), moved.Load())
}
