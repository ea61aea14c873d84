package client

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// recorded lists how the worker in each recording differs from the default, which is node1 on
// 127.0.0.1:8180 with the contexts / and /shop on localhost. The quiet field lists the times, in
// seconds, of status periods in which the worker sent nothing because the load balancer was DOWN.
var recorded = map[string]struct {
	change func(*Config)
	quiet  []float64
	until  time.Duration
}{
	"react-hang.txt":         {change: func(c *Config) { c.SocketTimeout = 3 * time.Second }},
	"react-stopreq.txt":      {change: func(c *Config) { c.StopTimeout = 4 * time.Second }},
	"react-stopreqstuck.txt": {change: func(c *Config) { c.StopTimeout = 3 * time.Second }},
	"react-syntax.txt":       {quiet: []float64{2, 3, 4, 5, 6, 7, 8, 9}},
	"react-syntaxconfig.txt": {quiet: []float64{1, 2, 3, 4, 5}},
	"react-syntaxreset.txt":  {quiet: []float64{2, 3, 4}},
	// The alias was configured in mixed case; Tomcat lower-cases it before the client sees it.
	"react-aliascase.txt": {change: func(c *Config) { c.Hosts[0].Aliases = []string{"www.example.com"} }},

	"aliases-startup.txt":       {change: threeNames},
	"aliases-startup-mpc13.txt": {change: threeNames},
	"operations.txt":            {quiet: []float64{20.5, 22.5}},
	"startup-ajp.txt":           {change: func(c *Config) { c.Node.Type, c.Node.Port = "ajp", 8109 }},
	"startup-full-config.txt":   {change: everyOption},
	"startup-no-jvmroute.txt": {change: func(c *Config) {
		c.Node.Route = "a1c14e7b-2db1-3ad8-8f3f-05ea8dd71620" // the route that the recorded worker generated for itself
	}},
	"startup-session-cookie-name.txt": {change: func(c *Config) {
		c.Hosts[0].Contexts = []Context{{Path: "/shop"}} // the only deployed context
	}},
	"two-balancers.txt": {change: func(c *Config) {
		c.Proxies = append(c.Proxies, Proxy{Address: "127.0.0.1:6667"})
	}},
	// The rest of the recording deploys two parallel versions of one path, which Client does not
	// support.
	"deploy-undeploy.txt": {until: 13600 * time.Millisecond},
}

func threeNames(c *Config) { c.Hosts[0].Aliases = []string{"www.example.com", "shop.example.com"} }

func everyOption(c *Config) {
	c.Proxies[0].Prefix = "/mgr"
	c.RegisterDisabled = true
	c.Hosts[0].Contexts = []Context{{Path: "/shop"}} // the root context is excluded
	c.Node = Node{
		Route: "node1", Host: "127.0.0.1", Port: 8180, Type: "http", Domain: "blue", Balancer: "MyBal",
		WithoutSticky: true, StickyForce: true, StickyRemove: true, WaitWorker: new(3), MaxAttempts: new(2),
		FlushPackets: true, FlushWait: new(20), Ping: new(7), Smax: new(5), TTL: new(30), Timeout: new(25),
	}
}

// The Client must send the same bytes as the recorded Java client, in the same order and on the
// same connections, at the recorded times on a fake clock.
func TestClientMatchesRecordedJavaClient(t *testing.T) {
	files, err := filepath.Glob("testdata/traces/*.txt")
	shared, err2 := filepath.Glob("trace/testdata/*.txt") // shared with the tests of package mcmp
	if err := errors.Join(err, err2); err != nil || len(files) == 0 || len(shared) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	files = append(files, shared...)
	for name := range recorded {
		if !slices.ContainsFunc(files, func(file string) bool { return filepath.Base(file) == name }) {
			t.Errorf("%s is in the table but not among the recordings", name)
		}
	}
	react, requests := 0, 0
	for _, file := range files {
		name := filepath.Base(file)
		ok := t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				requests += replay(t, file)
			})
		})
		if ok && strings.HasPrefix(name, "react-") {
			react++
		}
	}
	t.Logf("%d recordings replayed, %d of them react-*, %d requests equal", len(files), react, requests)
}

var loadOf = regexp.MustCompile(`&Load=(-?\d+)$`)

// player drives a worker through a recording.
type player struct {
	standIn *fakeBalancers
	worker  *Client
	load    int
	todo    string // operation that has been requested but not yet started
	running sync.WaitGroup
}

func replay(t *testing.T, file string) (requests int) {
	tr := readTrace(t, file)
	special := recorded[filepath.Base(file)]
	p := &player{standIn: newFakeBalancers(t, tr, special.until)}
	start := func(port int) {
		c := Config{
			Proxies: []Proxy{{Address: "127.0.0.1:6666"}},
			Node:    Node{Route: "node1", Host: "127.0.0.1", Port: port, Type: "http"},
			Hosts:   []Host{{Name: "localhost", Contexts: []Context{{Path: "/"}, {Path: "/shop"}}}},
			Load:    func() int { return p.load },
			Dial:    p.standIn.dial,
		}
		if special.change != nil {
			special.change(&c)
		}
		var err error
		if p.worker, err = New(c); err != nil {
			t.Fatal(err)
		}
	}
	start(8180)
	ctx, cancel := context.WithCancel(t.Context())
	begin := time.Now()
	quiet := special.quiet
	due := 0 // number of steps expected so far
	for i, s := range p.standIn.steps {
		for len(quiet) > 0 && seconds(quiet[0]) < s.at {
			time.Sleep(time.Until(begin.Add(seconds(quiet[0]))))
			p.worker.Cycle(ctx)
			quiet = quiet[1:]
		}
		time.Sleep(time.Until(begin.Add(s.at)))
		synctest.Wait()
		switch {
		case s.note == "":
			if due++; p.standIn.count() < due {
				p.next(ctx, i)
				synctest.Wait()
			}
		case strings.HasPrefix(s.note, "worker: kill"):
			p.worker.Close()
		case strings.HasPrefix(s.note, "worker: started again"):
			port := 8180
			if strings.Contains(s.note, "connector port 8181") {
				port = 8181
			}
			start(port)
		default:
			p.noted(s.note)
		}
	}
	synctest.Wait()
	cancel()
	p.running.Wait()
	p.worker.Close()
	synctest.Wait()

	var want []string
	for _, s := range p.standIn.steps {
		if s.note == "" {
			want = append(want, s.what)
		}
	}
	got := p.standIn.seen
	for i := range max(len(want), len(got)) {
		switch {
		case i >= len(got):
			t.Fatalf("missing %s", want[i])
		case i >= len(want):
			t.Fatalf("not recorded: %s", got[i])
		case got[i] != want[i]:
			t.Fatalf("step %d\n got %s\nwant %s", i, got[i], want[i])
		}
		if strings.Contains(got[i], " > ") {
			requests++
		}
	}
	return requests
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// noted performs the operation that a note in the recording describes. An operation that sends
// messages is deferred until the time at which the recorded worker started it.
func (p *player) noted(note string) {
	switch note {
	case "operator: refresh":
		p.worker.Refresh()
	case "operator: reset":
		p.worker.Reset()
	case "worker: orderly stop (SIGTERM)":
		p.todo = "shutdown"
	default:
		if operation, ok := strings.CutPrefix(note, "operator: "); ok {
			p.todo = operation
		}
	}
}

// next makes the worker perform step i. It starts the pending operation if that operation matches
// the step. Otherwise it finishes a request if a stop is waiting for one, or else runs a status
// period.
func (p *player) next(ctx context.Context, i int) {
	request := p.standIn.steps[i].request
	method, _, _ := strings.Cut(request, " ")
	words := strings.Fields(p.todo)
	begin := func(f func()) { p.running.Go(f) }
	if method == "STOP-APP" {
		p.worker.RequestFinished("/shop")
		return
	}
	if len(words) == 0 || !startsWithMethod(words[0], method) {
		for _, s := range p.standIn.steps[i:] {
			if m := loadOf.FindStringSubmatch(s.request); m != nil {
				p.load, _ = strconv.Atoi(m[1])
				break
			}
		}
		begin(func() { p.worker.Cycle(ctx) })
		return
	}
	w := p.worker
	p.todo = ""
	args := append(words[1:], "", "", "")
	switch words[0] {
	case "info":
		begin(func() { w.Info(ctx) })
	case "dump":
		begin(func() { w.Dump(ctx) })
	case "ping":
		port, _ := strconv.Atoi(args[2])
		switch {
		case args[0] == "":
			begin(func() { w.Ping(ctx) })
		case port == 0:
			begin(func() { w.PingNode(ctx, args[0]) })
		default:
			begin(func() { w.PingAddress(ctx, args[0], args[1], port) })
		}
	case "enable":
		begin(func() { w.Enable(ctx) })
	case "disable":
		begin(func() { w.Disable(ctx) })
	case "stop":
		begin(func() { w.Stop(ctx) })
	case "enablectx":
		begin(func() { w.EnableContext(ctx, args[0], args[1]) })
	case "disablectx":
		begin(func() { w.DisableContext(ctx, args[0], args[1]) })
	case "stopctxmb":
		begin(func() { w.DrainContext(ctx, args[0], args[1]) })
	case "stopctx":
		begin(func() { w.StopContext(ctx, "", args[0]) })
	case "startctx":
		begin(func() { w.Deploy(ctx, "", args[0]) })
	case "reload":
		begin(func() {
			w.StopContext(ctx, "", args[0])
			w.Deploy(ctx, "", args[0])
		})
	case "deploy":
		begin(func() { w.Deploy(ctx, "", pathOf(args[0])) })
	case "undeploy":
		// Tomcat stops the context immediately and removes it half a second later.
		if method == "DISABLE-APP" {
			p.todo = "undeploy " + args[0]
			begin(func() { w.StopContext(ctx, "", pathOf(args[0])) })
		} else {
			begin(func() { w.Undeploy(ctx, "", pathOf(args[0])) })
		}
	case "shutdown":
		begin(func() { w.Shutdown(ctx) })
	}
}

// startsWithMethod reports whether the first message of an operation has the given method.
func startsWithMethod(operation, method string) bool {
	switch operation {
	case "info", "dump", "ping":
		return method == strings.ToUpper(operation)
	case "enable", "enablectx", "deploy", "startctx":
		return method == "ENABLE-APP"
	case "undeploy":
		return method == "DISABLE-APP" || method == "REMOVE-APP"
	default:
		return method == "DISABLE-APP"
	}
}

// pathOf converts the file name of a Tomcat application to its context path.
func pathOf(name string) string {
	name, _, _ = strings.Cut(name, "##")
	return "/" + strings.ReplaceAll(name, "#", "/")
}
