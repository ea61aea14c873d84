//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/quorate/quorate/internal/base/childproc"
)

// Job is one load on one proxy. A child process reads it as JSON from its standard
// input and writes a Result to its standard output.
type Job struct {
	Kind    string // "http", "websocket", "tls", "h2", "idle", "idletls" or "idleh2"
	Address string // of the proxy, host:port
	PID     int    // of the proxy; its processor time is read at the start and at the end of the measured time

	Method  string
	Path    string
	Body    int      // bytes of the request's body
	Hosts   []string // that the connections ask, in turn; none: localhost
	Cookies []string // every second connection carries one of them; may be empty
	CA      []byte   // DER of the one certificate that is accepted; kinds with TLS

	Clients int           // connections with traffic; for idle kinds: how many connect and ask at a time
	Idle    int           // connections that ask once and then stay open
	NewConn bool          // every request has a connection of its own
	Rate    int           // requests per second of all clients together; 0: each as soon as it is answered
	Streams int           // h2: requests in flight per connection
	Warm    time.Duration // load before the measured time
	Measure time.Duration
	Hold    time.Duration // idle kinds: from the last request to the look at memory
	// Patience is how long to wait for the last answers when the load is over; default 5 s.
	Patience time.Duration
	Slow     string // answers of this worker are left out of Result.Others
}

// Result is what one Job found. Err is empty only if every answer was right.
type Result struct {
	Err      string
	Requests int     // answered right in the measured time
	Seconds  float64 // the measured time
	CPU      float64 // user and system seconds of all the proxy's processes in it
	RSS      int64   // bytes resident in all the proxy's processes at its end
	Before   int64   // idle kinds: bytes resident before the first connection
	Total    int     // answered right from start to end; what the access log must hold
	All      Latency // Rate > 0 only: from the time a request was due
	Others   Latency // without those of worker Slow
}

// Latency is in microseconds.
type Latency struct{ P50, P99, P999 float64 }

const (
	bodyKB    = 1024
	body100KB = 100 * 1024
	frameSize = 128 // bytes of a WebSocket message
	closeWait = 5 * time.Second
)

// wantBody is what the origin answers to path.
func wantBody(path string) []byte {
	switch path {
	case pathKB, pathShopKB:
		return pattern(bodyKB)
	case path100KB:
		return pattern(body100KB)
	case pathSink:
		return []byte(sinkAnswer)
	}
	return nil
}

// pattern is n bytes without near repetitions, so that a piece that is lost, doubled or wrong is
// noticed.
func pattern(n int) []byte {
	b := make([]byte, 0, n+16)
	for i := 0; len(b) < n; i++ {
		b = fmt.Appendf(b, "%07x-", i*2654435761&0xfffffff)
	}
	return b[:n]
}

// request is the bytes of one request of connection number i.
func (j *Job) request(i int) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nHost: %s\r\n", j.Method, j.Path, j.host(i))
	for _, f := range j.fields(i) {
		fmt.Fprintf(&b, "%s: %s\r\n", f.name, f.value)
	}
	if j.NewConn {
		b.WriteString("Connection: close\r\n")
	}
	b.WriteString("\r\n")
	b.Write(pattern(j.Body))
	return b.Bytes()
}

func (j *Job) patience() time.Duration { return cmp.Or(j.Patience, closeWait) }

// field is a line of a request's head.
type field struct{ name, value string }

// fields are the lines that HTTP/1.1 and HTTP/2 have in common.
func (j *Job) fields(i int) []field {
	fields := []field{
		{"User-Agent", "Mozilla/5.0 (X11; Linux x86_64) quorate-bench"},
		{"Accept", "text/html,application/xhtml+xml;q=0.9,*/*;q=0.8"},
		{"Accept-Language", "en"},
	}
	if c := j.cookie(i); c != "" {
		fields = append(fields, field{"Cookie", c})
	}
	if j.Body > 0 {
		fields = append(fields, field{"Content-Type", "application/octet-stream"}, field{"Content-Length", strconv.Itoa(j.Body)})
	}
	return fields
}

func (j *Job) host(i int) string {
	if len(j.Hosts) == 0 {
		return "localhost"
	}
	return j.Hosts[i%len(j.Hosts)]
}

func (j *Job) cookie(i int) string {
	if len(j.Cookies) == 0 || i%2 == 1 {
		return ""
	}
	return j.Cookies[i/2%len(j.Cookies)]
}

// load runs j in a child process on the processors that cpus names.
func (b *bench) load(ctx context.Context, j Job, cpus string) Result {
	in, err := json.Marshal(j)
	if err != nil {
		return Result{Err: err.Error()}
	}
	limit := j.Warm + j.Measure + j.Hold + 30*time.Second + time.Duration(j.Idle)*20*time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	argv := onCPUs(cpus, b.self, "load")
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(in), &out, &errs
	cmd.SysProcAttr = childproc.Attributes()
	if err := cmd.Run(); err != nil {
		if ctx.Err() == context.DeadlineExceeded {
			err = fmt.Errorf("the load generator did not finish within %s", limit)
		}
		return Result{Err: fmt.Sprintf("%v %s", err, tail(errs.Bytes()))}
	}
	var r Result
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		return Result{Err: fmt.Sprintf("read the load generator's result: %v", err)}
	}
	return r
}

// loadMain is the child process.
func loadMain() int {
	var j Job
	if err := json.NewDecoder(os.Stdin).Decode(&j); err != nil {
		fmt.Fprintln(os.Stderr, "job:", err)
		return 2
	}
	r, err := j.run()
	if err != nil {
		r.Err = err.Error()
	}
	if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
		fmt.Fprintln(os.Stderr, "result:", err)
		return 2
	}
	return 0
}

func (j *Job) run() (Result, error) {
	switch j.Kind {
	case "http", "websocket":
		return loadRaw(j)
	case "tls":
		return loadTLS(j)
	case "h2":
		return loadH2(j)
	case "idle", "idletls", "idleh2":
		return loadIdle(j)
	}
	return Result{}, fmt.Errorf("unknown load type %q", j.Kind)
}

// meter reads the proxy's processor time at both ends of the measured time.
type meter struct {
	pid   int
	cpu   float64
	start time.Time
}

func startMeter(pid int) (meter, error) {
	cpu, err := treeCPU(pid)
	return meter{pid, cpu, time.Now()}, err
}

func (m *meter) stop(r *Result) error {
	cpu, err := treeCPU(m.pid)
	if err != nil {
		return err
	}
	r.CPU, r.Seconds = cpu-m.cpu, time.Since(m.start).Seconds()
	r.RSS, err = treeRSS(m.pid)
	return err
}
