//go:build check

package grpc

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

const (
	silence       = 90 * time.Second
	cleartextH2   = "traffic.listeners[0].protocols=h2,http/1.1"
	statusDetails = "\x08\x09\x12\x11100% sold out \u2639\x1a\x3c" + // a google.rpc.Status with one detail
		"\x0a\x2ftype.googleapis.com/google.protobuf.StringValue\x12\x09\x0a\x07aisle 7"
)

// A grpcCase is a call and a pattern for the client's output.
type grpcCase struct {
	name, method string
	seconds      int // the deadline
	// The script consists of messages to send and of these steps: "<TEXT" waits for that output, "."
	// ends the request, "pause" is silent, "cancel" cancels the call once the server hangs, and
	// "cancelled" waits for the server to notice. ID stands for a unique word.
	script, want string
}

func grpcCases() (quick, silent []grpcCase) {
	const ok, metadata = `.*status OK`, `x-data-bin: AP8KDQ==.*x-text: one.*x-text: two, three.*`
	const expired, cancelled = `(DEADLINE_EXCEEDED|DeadlineExceeded)`, `(CANCELLED|Request metadata)`
	fail, sleep := fmt.Sprintf("fail:%x", statusDetails), fmt.Sprint("sleep:", silence.Milliseconds())
	details := base64.StdEncoding.EncodeToString([]byte(statusDetails))
	failed := `(` + regexp.QuoteMeta(details) + `.*FAILED_PRECONDITION 100% sold out ☹|FailedPrecondition.*100% sold out ☹.*aisle 7)`
	random := make([]byte, 7_500_000)
	rand.Read(random)
	big := base64.StdEncoding.EncodeToString(random)
	echoed := abbreviate(`"` + big + `"`)
	quick = []grpcCase{
		{"unary with metadata", "Unary", 0, "a .", metadata + `"a".*` + metadata + ok},
		{"client streaming", "Upload", 0, "a b c .", `"a\+b\+c"` + ok},
		{"server streaming", "Download", 0, "a;b;c .", `"a".*"b".*"c"` + ok},
		{"bidirectional streaming", "Chat", 0, `a <"a" b <"b" c .`, `"a".*"b".*"c"` + ok},
		{"headers before any message", "Chat", 0, `headers <x-data-bin a .`, `"a"` + ok},
		{"no messages", "Chat", 0, ".", ok},
		{"error without headers", "Unary", 0, fail + " .", failed},
		{"error after messages", "Download", 0, "a;b;" + fail + " .", `"a".*"b".*` + failed},
		{"error during the request", "Chat", 0, `a <"a" ` + fail + " <x-data-bin .", `"a".*` + failed},
		{"unknown method", "Missing", 0, "a .", `(UNIMPLEMENTED|does not include a method)`},
		{"deadline reaches the server", "Unary", 600, "deadline .", `"minutes=10"` + ok},
		{"deadline expires", "Unary", 2, "hang:ID . cancelled", expired},
		{"deadline expires in a stream", "Download", 2, "a;hang:ID . cancelled", `"a".*` + expired},
		{"unary call is cancelled", "Unary", 0, "hang:ID . cancel cancelled", cancelled},
		{"stream is cancelled", "Chat", 0, `a <"a" hang:ID cancel cancelled`, cancelled},
		{"reflection", "reflect", 0, "", `Chat` + ok},
		{"10 MB unary", "Unary", 0, big + " .", echoed + ok},
		{"10 MB in a stream", "Chat", 0, big + " " + big + " .", echoed + ".*" + echoed + ok},
	}
	silent = []grpcCase{
		{"silent in both directions", "Chat", 0, `a <"a" pause b .`, `"a".*"b"` + ok},
		{"silent from the start", "Chat", 0, "pause a .", `"a"` + ok},
		{"silent client", "Upload", 0, "a pause b .", `"a\+b"` + ok},
		{"silent server", "Download", 0, "a;" + sleep + ";b .", `"a".*"b"` + ok},
		{"silent server after its headers", "Download", 0, "headers;" + sleep + ";a .", `"a"` + ok},
		{"silent server within a deadline", "Download", 600, sleep + ";a .", `"a"` + ok},
	}
	return quick, silent
}

// incidental matches the headers that a proxy adds.
var incidental = regexp.MustCompile(`(?m)^(header |trailer )?(date|via|x-request-id): .*\n`)

// run makes the call to w at url, and returns the client's output.
func (tc grpcCase) run(start grpcClient, url string, w *grpcWorker) (string, error) {
	call, id := start(url, tc.method, tc.seconds), rand.Text()
	for step := range strings.FieldsSeq(tc.script) {
		var err error
		switch {
		case step[0] == '<':
			call.await(step[1:])
		case step == ".":
			call.close()
		case step == "pause":
			<-time.After(silence)
		case step == "cancel":
			err = awaitOutput(w.server, "hanging "+id)
			call.cancel()
		case step == "cancelled":
			err = awaitOutput(w.server, "cancelled "+id)
		default:
			call.send(strings.Replace(step, "hang:ID", "hang:"+id, 1))
		}
		if err != nil {
			call.cancel()
			return "", fmt.Errorf("%w; the client printed:\n%s", err, call.await(""))
		}
	}
	output := incidental.ReplaceAllString(call.await(""), "")
	if strings.Contains(output, timedOut) || !regexp.MustCompile("(?s)"+tc.want).MatchString(output) {
		return "", fmt.Errorf("got:\n%swant: %s", output, tc.want)
	}
	if strings.HasPrefix(tc.name, "deadline expires") {
		return "expired", nil // the client and the server race to report it, in different words
	}
	return output, nil
}

// Each client calls each server directly, and then through a replica that has no settings for gRPC.
// It must print the same, whether or not the client and the worker use TLS.
func TestCheckGRPCBehavesAsWithoutProxy(t *testing.T) {
	t.Parallel()
	p := newGRPCPeers(t)
	type path struct {
		name   string
		client grpcClient
		worker *grpcWorker
		urls   []string // of the server, and of the replica's listeners
	}
	var paths []path
	clients := map[string]grpcClient{}
	for name := range p.commands {
		clients[name] = p.startClient(name)
	}
	for _, library := range grpcLibraries {
		for _, scheme := range testenv.IfShort([]string{"https"}, []string{"http", "https"}) {
			secure := e2ekit.FreeAddress(t)
			c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{cleartextH2, "upstream.tls.ca_file=" + p.cert,
				"traffic.listeners[1].address=" + secure, "traffic.listeners[1].tls.cert_file=" + p.cert, "traffic.listeners[1].tls.key_file=" + p.key}})
			c.StartAll()
			w := p.startWorker(c, library, library+"-"+scheme, scheme, e2ekit.FreeAddress(t))
			for name, client := range clients {
				paths = append(paths, path{name + " to " + w.name, client, w, []string{scheme + "://" + w.address, "http://" + c.Replicas[0].Traffic, "https://" + secure}})
			}
		}
	}
	var same tally
	compare := func(tc grpcCase, p path) {
		var outputs [3]string
		var errs [3]error
		var calls sync.WaitGroup
		for i, url := range p.urls {
			calls.Go(func() { outputs[i], errs[i] = tc.run(p.client, url, p.worker) })
		}
		calls.Wait()
		for i, via := range []string{"directly", "through quorate", "through quorate with TLS"} {
			if errs[i] != nil {
				t.Errorf("%s, %s %s: %v", tc.name, p.name, via, errs[i])
			} else if i > 0 && outputs[i] != outputs[0] {
				t.Errorf("%s, %s %s:\n%sdirectly:\n%s", tc.name, p.name, via, outputs[i], outputs[0])
			} else if i > 0 {
				same.add("calls")
			}
		}
	}
	quick, silent := grpcCases()
	if testing.Short() {
		silent = nil
	}
	var background sync.WaitGroup
	for _, p := range paths {
		compare(quick[0], p) // connect before the host is busy
		for _, tc := range silent {
			background.Go(func() { compare(tc, p) })
		}
	}
	for _, p := range paths {
		for _, tc := range quick[1:] {
			compare(tc, p)
		}
	}
	background.Wait()
	t.Logf("figure: %d of %d calls through quorate behave as direct ones: %d cases on %d paths",
		same.get("calls"), 2*len(paths)*(len(quick)+len(silent)), len(quick)+len(silent), len(paths))
}

// A tally counts words. It is safe for concurrent use.
type tally struct {
	mu     sync.Mutex
	counts map[string]int
}

func (c *tally) add(word string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = map[string]int{}
	}
	c.counts[word]++
}

func (c *tally) all() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}

func (c *tally) get(word string) int { return c.all()[word] }

// startThreeWorkers starts w1 to w3, of which w2 uses grpcio. address returns a new address.
func (p *grpcPeers) startThreeWorkers(c *e2ekit.Cluster, address func() string) (workers []*grpcWorker) {
	for i := range 3 {
		workers = append(workers, p.startWorker(c, grpcLibraries[i%2], fmt.Sprint("w", i+1), "http", address()))
	}
	return workers
}

// startGRPCReplica starts a replica with three workers, and returns its URL.
func startGRPCReplica(t *testing.T, set ...string) (p *grpcPeers, workers []*grpcWorker, url string) {
	p = newGRPCPeers(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: append(set, cleartextH2)})
	c.StartAll()
	return p, p.startThreeWorkers(c, func() string { return e2ekit.FreeAddress(t) }), "http://" + c.Replicas[0].Traffic
}

// callInTurn makes n unary calls, and counts their replies. It counts errors as "failed".
func callInTurn(client grpcClient, n int, url, request string) map[string]int {
	counts := map[string]int{}
	for range n {
		reply, err := client.unary(url, request)
		if err != nil {
			reply = "failed"
		}
		counts[reply]++
	}
	return counts
}

func TestCheckGRPCSpreadsOneConnection(t *testing.T) {
	t.Parallel()
	p, workers, url := startGRPCReplica(t)
	c := workers[0].c
	open := func() float64 { return c.Metric(0, "quorate_client_connections", c.Replicas[0].Traffic) }
	for _, library := range grpcLibraries {
		before := open()
		counts := callInTurn(p.startClient(library), 300, url, "name")
		connections := open() - before
		t.Logf("figure: 300 calls of %s on %v connection: %v", library, connections, counts)
		if connections != 1 || counts["failed"] > 0 || min(counts["w1"], counts["w2"], counts["w3"]) < 50 {
			t.Error("want one connection, no failure, and at least 50 calls for each worker")
		}
	}
}

// Only w2 fails, either with a trailers-only response or with trailers that follow the headers.
func TestCheckGRPCEjectsUnavailableWorker(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for name, request := range map[string]string{"trailers-only": "unavailable:w2;name", "trailers": "headers;unavailable:w2;name"} {
		t.Run(name, func(t *testing.T) {
			p, workers, url := startGRPCReplica(t, "shared.applications[0].context=/", "shared.applications[0].outlier_detection=true")
			c, client := workers[0].c, p.startClient("grpc-java")
			calls, failed := 0, 0
			e2ekit.WaitFor(t, e2ekit.Timeout, "the ejection of w2", func() error {
				calls, failed = calls+10, failed+callInTurn(client, 10, url, request)["failed"]
				if _, out, _ := c.RunCLI(0, "workers"); !strings.Contains(out, "ejected") {
					return fmt.Errorf("%d of %d calls failed:\n%s", failed, calls, out)
				}
				return nil
			})
			after := callInTurn(client, 100, url, request)
			counted := c.Metric(0, "quorate_worker_requests_total", `worker="w2"`, `"5xx"`)
			t.Logf("figure: ejected after %d calls, of which %d failed and %v were counted as errors; the next 100: %v", calls, failed, counted, after)
			reported := slices.ContainsFunc(c.Status(0).Problems, func(p api.Problem) bool {
				return p.Code == problem.WorkerOutlier && strings.Contains(p.Detail, "w2")
			})
			if !reported || int(counted) != failed || after["failed"] > 0 {
				t.Errorf("want every failure counted, none after the ejection, and an outlier among %+v", c.Status(0).Problems)
			}
		})
	}
}

// checkNoCallFails runs each step while grpc-java and grpcio each keep four unary calls in flight. The
// clients have no retry policy. After each step, every worker must serve both of them again.
func (p *grpcPeers) checkNoCallFails(what, url string, steps ...func()) {
	var replies, failures tally
	var callers sync.WaitGroup
	done := make(chan struct{})
	for _, library := range grpcLibraries {
		client := p.startClient(library)
		for range 4 {
			callers.Go(func() {
				for {
					select {
					case <-done:
						return
					default:
					}
					if reply, err := client.unary(url, "sleep:10;name"); err != nil {
						failures.add(library + ": " + err.Error())
					} else {
						replies.add(library + " to " + reply)
					}
				}
			})
		}
	}
	defer func() {
		close(done)
		callers.Wait()
		total := func(c *tally) (sum int) {
			for _, n := range c.all() {
				sum += n
			}
			return sum
		}
		p.t.Logf("figure: %s: %d calls succeeded, %d failed", what, total(&replies), total(&failures))
		for failure, n := range failures.all() {
			p.t.Errorf("%d times %s", n, failure)
		}
	}()
	for _, step := range append([]func(){func() {}}, steps...) {
		step()
		before := replies.all()
		e2ekit.WaitFor(p.t, e2ekit.Timeout, "calls to all workers", func() error {
			now := replies.all()
			if maps.DeleteFunc(now, func(pair string, n int) bool { return n < before[pair]+20 }); len(now) < 6 {
				return fmt.Errorf("only %v", now)
			}
			return nil
		})
	}
}

func TestCheckGRPCWorkerRestarts(t *testing.T) {
	testenv.SkipIfShort(t)
	p, workers, url := startGRPCReplica(t)
	var drained, unannounced []func()
	for _, w := range workers {
		restart := func() {
			w.c.Must(w.server.Stop(e2ekit.Timeout))
			w.startServer()
		}
		// The replica learns of this restart from GOAWAY. A stopping grpcio cancels calls that it has received, even
		// without a proxy, so it needs the drain.
		if w.library != "grpcio" {
			unannounced = append(unannounced, restart)
		}
		drained = append(drained, func() {
			w.c.Must(w.agent.Stop(e2ekit.Timeout))
			restart()
			w.startAgent()
		})
	}
	p.checkNoCallFails("rolling restart of 3 workers that the agent drains", url, drained...)
	p.checkNoCallFails("rolling restart of the grpc-java workers without a drain", url, unannounced...)
}

func TestCheckGRPCReplicaRestarts(t *testing.T) {
	testenv.SkipIfShort(t)
	p := newGRPCPeers(t)
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	c, port := e2ekit.NewMachines(t), 9000
	c.Set = append(c.Set, cleartextH2, "shared.floating_ips="+e2ekit.SharedAddresses[0])
	c.SetDNS(true)
	c.StartAll()
	p.startThreeWorkers(c.Cluster, func() string { port++; return fmt.Sprint("192.0.2.254:", port) })
	awaitHolder := func() int {
		e2ekit.WaitFor(t, e2ekit.Timeout, "a holder", func() error {
			if hosts := c.Holders()[0]; len(hosts) != 1 {
				return fmt.Errorf("the holders are %v", hosts)
			}
			return nil
		})
		return c.Holders()[0][0]
	}
	holder := awaitHolder()
	var steps []func()
	for i := range 3 {
		steps = append(steps, func() { c.Restart((holder + i) % 3) })
	}
	steps = append(steps, slices.Repeat([]func(){func() { c.Restart(awaitHolder()) }}, 3)...)
	p.checkNoCallFails("rolling restart of 3 replicas, then 3 restarts of the holder", "http://"+e2ekit.SharedAddresses[0]+":8080", steps...)
	if n := c.Acquisitions(); n < 5 {
		t.Errorf("the address was acquired %d times, want at least 5", n)
	}
}
