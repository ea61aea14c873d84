package agent

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/mcmp/client"
)

// A fixture connects an agent to scripted replicas and a scripted application, over an in-memory
// network and in virtual time. It records what they receive, and what the agent logs.
type fixture struct {
	*testing.T
	cfg      Config
	network  *memnet.Process
	replicas []*replica
	app      *server
	stops    chan os.Signal
	tasks    sync.WaitGroup

	mu     sync.Mutex
	began  time.Time // the times of events and log lines count from here
	events []event
	logged []logLine
}

// An event is a request to a server, or a signal to the command.
type event struct {
	at     time.Duration
	server *server
	name   string // the method of an MCMP message, the path of a page, or the signal
	target string
	body   string
}

type logLine struct {
	at   time.Duration
	text string
}

// withFixture runs test in virtual time.
func withFixture(t *testing.T, replicas int, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, network: memnet.New(0).Process("10.0.0.1"), began: time.Now(), stops: make(chan os.Signal, 3)}
		f.cfg = Config{
			Credentials: func() (string, *tls.Config, error) { return "", nil, nil },
			Dial:        f.dial,
			Name:        "w1", Scheme: "http", Host: "127.0.0.1", Port: 8080,
			Contexts: []string{"/shop"}, Aliases: []string{"localhost"},
			Ready: "/shop/ready", Load: "70",
			CheckInterval: 2 * time.Second, StatusInterval: 10 * time.Second, StopTimeout: time.Minute,
			Stops: f.stops,
			Log:   slog.New(slog.NewTextHandler(f, nil)),
		}
		t.Cleanup(func() {
			f.tasks.Wait()
			f.network.Kill()
			time.Sleep(time.Minute) // net/http lingers before it closes some connections
		})
		f.app = f.listen("127.0.0.1:8080", func(r *http.Request) string { return r.URL.Path }, reply(""))
		for i := range replicas {
			address := "127.0.0.1:" + strconv.Itoa(6661+i)
			r := new(replica)
			r.server = f.listen(address, func(r *http.Request) string { return r.Method }, r.accept)
			f.replicas = append(f.replicas, r)
			f.cfg.Replicas = append(f.cfg.Replicas, "http://"+address)
		}
		test(f)
	})
}

// runCase runs a subtest with withFixture.
func runCase(t *testing.T, name string, replicas int, test func(f *fixture)) {
	t.Run(name, func(t *testing.T) { withFixture(t, replicas, test) })
}

func (f *fixture) dial(ctx context.Context, _, address string) (net.Conn, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return f.network.Dial(ctx, address)
}

// Write records a line of the agent's log.
func (f *fixture) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.logged = append(f.logged, logLine{time.Since(f.began), string(line)})
	return len(line), nil
}

func (f *fixture) record(e event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	e.at = time.Since(f.began)
	f.events = append(f.events, e)
}

// pass advances the time, and waits until the agent has done everything that is due.
func (f *fixture) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// forget discards the events and the log so far, and counts the time from now.
func (f *fixture) forget() {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.began, f.events, f.logged = time.Now(), nil, nil
}

// eventsNamed returns the events with one of the names.
func (f *fixture) eventsNamed(names ...string) []event {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(f.events), func(e event) bool { return !slices.Contains(names, e.name) })
}

// wantTimes checks when an event has happened. want is a list such as "0s 1.5s".
func (f *fixture) wantTimes(name, want string) {
	f.Helper()
	var times []string
	for _, e := range f.eventsNamed(name) {
		times = append(times, e.at.String())
	}
	if got := strings.Join(times, " "); got != want {
		f.Errorf("%s at %q, want %q", name, got, want)
	}
}

// wantBodies checks the bodies of all requests with a name.
func (f *fixture) wantBodies(name string, want ...string) {
	f.Helper()
	var got []string
	for _, e := range f.eventsNamed(name) {
		got = append(got, e.body)
	}
	if !slices.Equal(got, want) {
		f.Errorf("%s with %q, want %q", name, got, want)
	}
}

// wantLog checks when a line with the text was logged. want is a list such as "0s 1.5s".
func (f *fixture) wantLog(text, want string) {
	f.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	var times []string
	for _, line := range f.logged {
		if strings.Contains(line.text, text) {
			times = append(times, line.at.String())
		}
	}
	if got := strings.Join(times, " "); got != want {
		f.Errorf("%q was logged at %q, want %q; the log is %v", text, got, want, f.logged)
	}
}

func (f *fixture) wantNoWarning() {
	f.Helper()
	f.wantLog("level=WARN", "")
}

// connect returns an agent that has contacted the replicas, and does nothing else by itself.
func (f *fixture) connect() *agent {
	a := newAgent(f.cfg, f.dial)
	a.registration = newRegistration(f.Context(), &a.Config, &f.tasks)
	synctest.Wait()
	return a
}

// register returns an agent that has registered its worker, and does nothing else by itself.
func (f *fixture) register() *agent {
	f.Helper()
	a := f.connect()
	f.wantSync(a, enableApp, outcome{accepted: true, confirmed: true})
	f.forget()
	return a
}

// wantSync sends one round of messages, and checks its outcome.
func (f *fixture) wantSync(a *agent, method string, want outcome) {
	f.Helper()
	got := a.sync(f.Context(), method, 70)
	if got != want {
		f.Errorf("%s: got %+v, want %+v", method, got, want)
	}
}

// A server responds to each request as the test has scripted it for the request's name.
type server struct {
	f *fixture

	mu       sync.Mutex
	scripts  map[string][]http.HandlerFunc
	defaults map[string]http.HandlerFunc
}

// anyRequest is the name that stands for all requests without a response of their own.
const anyRequest = "*"

func (f *fixture) listen(address string, nameOf func(*http.Request) string, usual http.HandlerFunc) *server {
	s := &server{f: f, scripts: map[string][]http.HandlerFunc{}, defaults: map[string]http.HandlerFunc{}}
	listener, err := f.network.Listen(address)
	if err != nil {
		f.Fatal(err)
	}
	web := &http.Server{Protocols: new(http.Protocols)}
	web.Protocols.SetHTTP1(true)
	web.Protocols.SetUnencryptedHTTP2(true)
	web.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Form, _ = url.ParseQuery(string(body))
		f.record(event{server: s, name: nameOf(r), target: r.RequestURI, body: string(body)})
		respond := s.responseTo(nameOf(r))
		if respond == nil {
			respond = usual
		}
		respond(w, r)
	})
	go web.Serve(listener)
	return s
}

// script sets the responses to the next requests with a name. nil is the usual response.
func (s *server) script(name string, responses ...http.HandlerFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scripts[name] = responses
}

// always sets the response to the requests for which the script has none left.
func (s *server) always(name string, response http.HandlerFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.defaults[name] = response
}

func (s *server) responseTo(name string) http.HandlerFunc {
	s.mu.Lock()
	defer s.mu.Unlock()
	if script := s.scripts[name]; len(script) > 0 {
		s.scripts[name] = script[1:]
		return script[0]
	}
	if response := s.defaults[name]; response != nil {
		return response
	}
	return s.defaults[anyRequest]
}

// wantReceived checks the names of the requests to s, which are separated by spaces.
func (s *server) wantReceived(want string) {
	s.f.Helper()
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	var names []string
	for _, e := range s.f.events {
		if e.server == s {
			names = append(names, e.name)
		}
	}
	if got := strings.Join(names, " "); got != want {
		s.f.Errorf("received %q, want %q", got, want)
	}
}

func reply(body string) http.HandlerFunc { return replyWith(http.StatusOK, body) }

func replyWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// reject responds with an MCMP error.
func reject(message string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Mess", message)
		w.WriteHeader(http.StatusInternalServerError)
	}
}

func disconnect(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func inFlight(requests int) http.HandlerFunc {
	return reply(fmt.Sprintf("Type=STOP-APP-RSP&Requests=%d\n", requests))
}

func idleFor(d time.Duration) http.HandlerFunc {
	return reply(fmt.Sprintf("Type=DISABLE-APP-RSP&Idle=%d\n", d.Milliseconds()))
}

// listing responds to INFO with the worker w1.
func listing(host, port string, vhosts ...client.InfoVHost) http.HandlerFunc {
	fields := []client.InfoField{{Key: "Host", Value: host}, {Key: "Port", Value: port}}
	node := client.InfoNode{ID: "1", Name: "w1", Fields: fields, VHosts: vhosts}
	return reply(client.Info{Nodes: []client.InfoNode{node}}.String())
}

var (
	noLeader     = reject("no leader")
	nameTaken    = reject("MEM: Worker with the same JVMRoute already exists")
	addressTaken = reject("MEM: Worker with the same address already exists")
	notOK        = reply("Type=STATUS-RSP&State=NOTOK\n")
)

// A replica is a server whose usual response accepts an MCMP message.
type replica struct {
	*server
	config url.Values // the last CONFIG; guarded by server.mu
}

func (r *replica) accept(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch req.Method {
	case "PING":
		io.WriteString(w, "Type=PING-RSP&State=OK\n")
	case "CONFIG":
		r.config = req.Form
	case "INFO":
		listing(r.config.Get("Host"), r.config.Get("Port"))(w, req)
	case "STATUS":
		io.WriteString(w, "Type=STATUS-RSP&State=OK\n")
	case stopApp:
		inFlight(0)(w, req)
	}
}

// A command stands in for the processes of Config.Command.
type command struct {
	*process
	f *fixture

	ignoresTerm  bool
	othersRemain time.Duration // how long other processes outlive the command
	cpuTime      func() (time.Duration, error)

	exitOnce sync.Once
	exitedAt time.Time
}

func (f *fixture) newCommand() *command {
	c := &command{f: f}
	c.process = &process{groupControl: c, exited: make(chan struct{})}
	f.cfg.Command = []string{"shop"}
	return c
}

func (c *command) exit(status int) {
	c.exitOnce.Do(func() {
		c.status, c.exitedAt = status, time.Now()
		close(c.exited)
	})
}

func (c *command) terminateAll() {
	c.f.record(event{name: "SIGTERM"})
	if !c.ignoresTerm {
		c.exit(143)
	}
}

func (c *command) killAll() {
	c.f.record(event{name: "SIGKILL"})
	c.exit(137)
}

func (c *command) hasMembers() bool { return time.Since(c.exitedAt) < c.othersRemain }

func (c *command) cpuUse() (time.Duration, float64, error) {
	used, err := c.cpuTime()
	return used, 2, err
}

// A running is an agent that runs by itself.
type running struct {
	f      *fixture
	cancel context.CancelFunc
	done   chan struct{}
	status int
}

// launch runs an agent with a command, which can be nil.
func (f *fixture) launch(c *command) *running {
	ctx, cancel := context.WithCancel(f.Context())
	r := &running{f: f, cancel: cancel, done: make(chan struct{})}
	child := cmp.Or(c, new(command)).process
	f.tasks.Go(func() {
		defer close(r.done)
		r.status = newAgent(f.cfg, f.dial).run(ctx, child)
	})
	return r
}

// start launches an agent, and forgets its first second. Its next report is then due after 9 s.
func (f *fixture) start(c *command) *running {
	r := f.launch(c)
	f.pass(time.Second)
	f.forget()
	return r
}

func (f *fixture) signal() {
	f.stops <- os.Interrupt
	synctest.Wait()
}

// wantExit waits until the agent has ended, and checks its exit status.
func (r *running) wantExit(status int) {
	r.f.Helper()
	select {
	case <-r.done:
	case <-time.After(10 * time.Minute):
		r.f.Fatal("the agent is still running")
	}
	if r.status != status {
		r.f.Errorf("exit status %d, want %d", r.status, status)
	}
}
