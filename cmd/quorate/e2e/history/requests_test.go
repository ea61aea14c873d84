//go:build e2e || soak

package history

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/otlptest"
)

// failOnce makes a request to lb3 time out on the worker w2, and returns its ID.
func failOnce(c *e2ekit.Cluster) string {
	c.T.Helper()
	c.WantOutput("config apply "+c.WriteShared("rules: [{path_prefix: /shop/late, response_timeout: 100ms}]"), 0)
	c.AwaitHealthy(0, 1, 2)
	resp := e2ekit.Fetch(c.T, c.Replicas[2].Traffic, "/shop/late;jsessionid=PLANTED.w2?do=slow&for=5s&token=PLANTED", "Cookie: JSESSIONID=PLANTED.w2", "Authorization: Bearer PLANTED")
	if resp.StatusCode != 504 {
		c.T.Fatalf("got %s", resp.Status)
	}
	return resp.Header.Get("X-Request-Id")
}

var timedOutOnW2 = []string{"GET localhost/shop/late\n", "to lb3", "504 from quorate", "timed out waiting for response data from the worker", "attempt  w2", "response_timeout 100ms", "shared settings changed"}

func TestRequestsAreFoundOnAnyReplica(t *testing.T) {
	t.Parallel()
	collector := otlptest.Start(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"tracing.endpoint=" + collector.URL}})
	c.StartAll()
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	id := failOnce(c)
	e2ekit.AwaitCLI(t, c, "why "+id, 0, append(timedOutOnW2, "memory of lb3")...)
	c.WantOutput("requests --status 5xx", 0, id, "lb3", " w2 ", "/shop/late (timed out")
	c.WantOutput("requests --top errors", 0, "/shop/late")
	c.WantOutput("requests --status 4xx", 0, "No requests match")
	c.WantOutput("why "+id[:25]+"_", 0) // a host name
	c.WantOutput("why "+id[:25], 1, "no replica has a request with the ID", "incomplete", "lb2: not in memory, and not in ")
	c.WantOutput("requests --slower 2", 2, `--slower "2": must be a duration`)

	// The text after the dot of a token is not a route, and hostile text stays short and inert.
	e2ekit.Fetch(t, c.Replicas[1].Traffic, "/shop/", "Cookie: JSESSIONID=PLANTED.PLANTED")
	e2ekit.AwaitCLI(t, c, "requests --replica lb2", 0, "the session's route names no known worker")
	c.WantOutput("requests --replica lb9", 1, `no replica is named "lb9"`)
	hostile := e2ekit.Fetch(t, c.Replicas[1].Traffic, "/shop/<b>\u009b31m\u202e"+strings.Repeat("x", 7000)+"?do=status&code=500").Header.Get("X-Request-Id")
	e2ekit.Fetch(t, c.Replicas[1].Traffic, "http://user:PLANTED@host/\x1b[31m?PLANTED")
	e2ekit.AwaitCLI(t, c, "requests --replica lb2 --status 400", 0, " 400 ")
	for _, command := range []string{"requests", "requests -o json", "requests --top", "why " + id, "why -o json " + id, "why " + hostile} {
		code, out, errs := c.RunCLI(0, strings.Fields(command)...)
		text := out + errs
		showsTooMuch := strings.Contains(text, "PLANTED") || strings.Contains(text, strings.Repeat("x", 256))
		hasControls := strings.Contains(text, "\x1b") || (!strings.Contains(command, "json") && strings.ContainsAny(text, "\u009b\u202e"))
		if code != 0 || showsTooMuch || hasControls {
			t.Errorf("%s: exit code %d:\n%s", command, code, text)
		}
	}
	if collector.Await(7); collector.Contains("PLANTED") || !collector.Contains(id) {
		t.Error("the spans contain the secret, or lack the request")
	}

	hanging, err := net.Dial("tcp", c.Replicas[1].Traffic)
	c.Must(err)
	defer hanging.Close()
	fmt.Fprint(hanging, "GET /shop/hangs;jsessionid=PLANTED?do=slow&for=50s HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=PLANTED.w1\r\n\r\n")
	e2ekit.AwaitCLI(t, c, "requests --in-flight --worker w1 --slower 1500ms", 0, "lb2", " response ", "/shop/hangs\n") // parked by then
	c.WantOutput("requests --in-flight --path /shop/hangs;jsessionid=P", 0, "No requests match")
	hanging.Close()

	c.StopReplica(2)
	c.WantOutput("why "+id, 1, "lb3 did not respond")
	c.StartReplica(2)
	e2ekit.AwaitCLI(t, c, "why "+id, 0, append(timedOutOnW2, "access log of lb3")...)
	if _, out, _ := c.RunCLI(0, "why", id, "-o", "json"); strings.Contains(out, "PLANTED") {
		t.Errorf("the access log's secrets are shown: %s", out)
	}

	// Without a quorum, and with the first address dead.
	c.KillReplica(0)
	c.KillReplica(2)
	through := func(command string, second, code int, texts ...string) {
		cmd := exec.Command(c.Program, command)
		cmd.Env = []string{"QUORATE_ADDR=" + c.Replicas[0].Admin + ", " + c.Replicas[second].Admin}
		out, _ := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || slices.ContainsFunc(texts, func(s string) bool { return !bytes.Contains(out, []byte(s)) }) {
			t.Errorf("%s: %s, want exit code %d and %q:\n%s", command, cmd.ProcessState, code, texts, out)
		}
	}
	through("requests", 1, 0, hostile, "lb1 did not respond", "lb3 did not respond", "using "+c.Replicas[1].Admin)
	through("health", 1, 1, "connection refused")
	through("status", 2, 1, "no replica responded")
}

func TestTraceContextAndExportFailures(t *testing.T) {
	t.Parallel()
	const parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	collector := otlptest.Start(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"traffic.ready_path=/ready"}})
	c.StartAll()
	_, mcmp := c.Addresses()
	var seen atomic.Pointer[http.Header]
	w := e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: "w1", Contexts: []string{"/shop"}, Balancers: mcmp})
	w.Intercept = func(rw http.ResponseWriter, r *http.Request) bool {
		if seen.Store(&r.Header); r.URL.Path != "/shop/events" {
			return false
		}
		if rw.Header().Set("Content-Type", "text/event-stream"); r.URL.RawQuery == "cut" {
			http.NewResponseController(rw).Flush()
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(rw, "data: 1\n\n")
		http.NewResponseController(rw).Flush()
		<-r.Context().Done()
		return true
	}
	go w.Run(t.Context())
	c.AwaitWorkersUp("w1")
	auth := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		rw.Header().Set("X-Parent", r.Header.Get("Traceparent"))
	}))
	defer auth.Close()
	c.WantOutput("config apply "+c.WriteShared("rules: [{path_prefix: /shop/quiet, trace: false}, {path_prefix: /shop/private, auth: {type: forward, url: %q, identity_headers: [X-Parent]}}]", auth.URL), 0)
	original, err := os.ReadFile(c.Replicas[0].File)
	c.Must(err)
	configure := func(more string) {
		c.WriteFile(c.Replicas[0].File, fmt.Sprintf("%s\ntracing: {endpoint: %q, attributes: {deployment.environment.name: test}, %s}\n", original, collector.URL, more))
		c.WantOutput("reload", 0)
	}
	send := func(path string, headers ...string) (gotParent, gotState string) {
		e2ekit.Fetch(t, c.Replicas[0].Traffic, path, append(headers, "Traceparent: "+parent, "tracestate: a=b")...)
		return strings.Join(seen.Load().Values("Traceparent"), ","), seen.Load().Get("Tracestate")
	}
	unchanged := func(when, path string) {
		if p, s := send(path); p != parent || s != "a=b" {
			t.Errorf("%s, the worker got %q and %q", when, p, s)
		}
	}
	unchanged("without tracing", "/shop/")

	configure("sample: 0")
	if p, s := send("/shop/"); len(p) != len(parent) || p[:35] == parent[:35] || !strings.HasSuffix(p, "-00") || s != "" {
		t.Errorf("an untrusted client has influenced the trace: %q, %q", p, s)
	}
	configure("sample: 0, trust: all")
	unchanged("with trace: false", "/shop/quiet")
	send("/ready")
	if p, s := send("/shop/", "Traceparent: "+parent); p[:35] == parent[:35] || s != "" {
		t.Errorf("a repeated header was continued: %q, %q", p, s)
	}
	p, state := send("/shop/private")
	s := collector.Await(3)
	if len(s) != 3 || s[0].Parent != parent[36:52] || p != parent[:36]+s[2].ID+"-01" || seen.Load().Get("X-Parent") != parent[:36]+s[1].ID+"-01" || state != "a=b" ||
		s[0].Values["deployment.environment.name"] != "test" {
		t.Errorf("the worker got %q and %q, and the collector %v", p, state, s)
	}
	if send("/shop/events"); collector.Await(5)[3].Values["url.path"] != "/shop/events" {
		t.Error("the spans of an open stream were not exported")
	}
	status := e2ekit.Fetch(t, c.Replicas[0].Traffic, "/shop/events?cut", "Traceparent: "+parent).Status
	if got := collector.Await(7)[5].Values["http.response.status_code"]; got != status[:3] {
		t.Errorf("the client got %s, but the span has %s", status, got)
	}
	if log, _ := os.ReadFile(c.Replicas[0].AccessLog); !bytes.Contains(log, []byte(`"trace_id":"`+parent[3:35])) {
		t.Errorf("the access log lacks the trace ID:\n%s", log)
	}

	collector.Intercept.Store(new(func(rw http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("X-Key") != "secret" {
			rw.WriteHeader(401)
		}
		return true
	}))
	send("/shop/")
	e2ekit.AwaitCLI(t, c, "status", 0, "cannot export traces: the collector responded with status 401")
	e2ekit.AwaitCLI(t, c, "doctor", 0, "cannot export to "+collector.URL)
	file := filepath.Join(t.TempDir(), "headers")
	c.WriteFile(file, "X-Key: secret\r\n")
	configure("headers_file: " + strconv.Quote(file))
	send("/shop/")
	e2ekit.WaitFor(t, e2ekit.Timeout, "the warning to end", func() error {
		if p := c.Status(0).Problems; len(p) > 0 {
			return fmt.Errorf("%+v", p)
		}
		return nil
	})
}
