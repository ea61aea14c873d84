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
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/internal/procstat"
)

// Job describes the load to generate against one proxy. A child process reads the Job as JSON from
// standard input and writes a Result to standard output.
type Job struct {
	Kind    string // "http", "tls" or "h2"
	Address string // the proxy's host:port
	Worker  string // a worker's host:port, through which idle loads control the workers
	PID     int    // the proxy's process, whose CPU time is read before and after the measurement

	Method  string
	Path    string
	Body    int      // size of the request body in bytes
	Gzip    bool     // request and require gzip; for pathVisit, require any coding of scripts and style sheets
	Codings string   // replaces the Accept-Encoding of a browser
	Hosts   []string // Host headers, assigned to connections in turn; default localhost
	Sites   int      // if positive, each request has a random one of this many host names, and Result.Opened is set
	First   int      // for pathFiles, the number of the first request, so that a round continues the previous one
	Link    link     // for pathUpload
	Cookies []string // optional session cookies; every second connection sends one
	CA      []byte   // for TLS, the only accepted certificate, in DER

	Clients int           // number of active connections; for an idle load, of concurrent connects
	Idle    int           // if positive, the load consists of this many idle connections
	Burst   bool          // all clients connect simultaneously, and send one request
	NewConn bool          // use a new connection for every request
	Rate    int           // total requests per second; if 0, each client sends as soon as it has a response
	Streams int           // for h2, requests in flight per connection
	Warm    time.Duration // warm-up or settling time before the measurement
	Measure time.Duration
	Limit   int // if positive, the measurement ends early after this many responses in total
	// DrainTimeout limits the wait for the last responses and for disconnects. The default is 5 s.
	DrainTimeout time.Duration

	processes      []procstat.Stat // the proxy's processes
	filesRequested *atomic.Int64
}

// Result is the outcome of a Job. Err is empty only if every response was correct.
type Result struct {
	Err      string  `json:",omitempty"`
	Requests int     // correct responses during the measurement, or idle connections
	Seconds  float64 // duration of the measurement
	CPU      float64 // user and system CPU seconds of all proxy processes during the measurement
	RSS      int64   // resident bytes of all proxy processes at the end of the measurement
	Total    int     // correct responses that the access log must list, including the warm-up

	Latency     Latency       `json:",omitzero"`  // from each request's due time; set only if Job.Rate > 0
	Before      int64         `json:",omitempty"` // resident bytes before the idle connections were opened
	Disconnect  time.Duration `json:",omitempty"` // until the workers had seen all client disconnects
	Opened      int           `json:",omitempty"` // worker connections that got their first request during the measurement
	Compressed  int           `json:",omitempty"` // size of a gzip response body in bytes
	LongestWait time.Duration `json:",omitempty"` // of a connected client during a burst
	MeanWait    time.Duration `json:",omitempty"` // with uneven workers
	Delayed     int           `json:",omitempty"` // requests to uneven workers that took longer than delayedAfter
}

// Latency holds percentiles in microseconds.
type Latency struct{ P50, P99, P999 float64 }

const (
	bodyKB    = 1024
	body100KB = 100 * 1024
	frameSize = 128 // size of a WebSocket message in bytes
	closeWait = 5 * time.Second
	// streamTimeout limits each step of an idle load, in which thousands of connections compete.
	streamTimeout = 20 * time.Second
)

// wantBody returns the body with which the origin responds to path.
func wantBody(path string) []byte {
	if strings.HasPrefix(path, pathCached) {
		return cachedPage(path)
	}
	switch path {
	case pathKB, pathShopKB, pathSlow:
		return pattern(bodyKB)
	case path100KB:
		return pattern(body100KB)
	case pathStatic:
		return htmlPage(bodyStatic)
	case pathScript:
		return htmlPage(bodyScript)
	case pathPage:
		return distinctPages()[0]
	case pathCall:
		return grpcMessage(bodyKB)
	case pathUpload:
		return []byte(uploadResponse)
	case pathSink:
		return []byte(sinkResponse)
	}
	return nil
}

// pattern returns n bytes without short repetitions, so that lost, duplicated or corrupted data is
// detected.
func pattern(n int) []byte {
	b := make([]byte, 0, n+16)
	for i := 0; len(b) < n; i++ {
		b = fmt.Appendf(b, "%07x-", uint32(i)*2654435761&0xfffffff)
	}
	return b[:n]
}

var longPattern = sync.OnceValue(func() []byte { return pattern(200 << 10) })

// sharedPattern is like pattern for up to 200 KiB, but the result must not be modified.
func sharedPattern(n int) []byte { return longPattern()[:n:n] }

// request returns the serialized request for connection i.
func (j *Job) request(i int) []byte { return j.requestFor(i, j.hostFor(i), j.Path) }

// requestFor is like request, with another host and path.
func (j *Job) requestFor(i int, host, path string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nHost: %s\r\n", j.Method, path, host)
	for _, f := range j.headerFields(i) {
		fmt.Fprintf(&b, "%s: %s\r\n", f.name, f.value)
	}
	if j.Path == pathEcho {
		fmt.Fprintf(&b, "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: %s\r\nSec-WebSocket-Version: 13\r\n", websocketKey)
	}
	if j.NewConn {
		b.WriteString("Connection: close\r\n")
	}
	b.WriteString("\r\n")
	b.Write(pattern(j.Body))
	return b.Bytes()
}

// nextFile returns the path and the content of the next static file to request.
func (j *Job) nextFile() (path string, content []byte) {
	return staticFile(j.First + int(j.filesRequested.Add(1)))
}

func (j *Job) isStatic() bool {
	return j.Path == pathStatic || j.Path == pathFiles || j.Path == pathScript
}

func (j *Job) usesTLS() bool { return j.Kind != "http" }

func (j *Job) reachedLimit(responses int) bool { return j.Limit > 0 && responses >= j.Limit }

func (j *Job) drainTimeout() time.Duration { return cmp.Or(j.DrainTimeout, closeWait) }

// field is a request header field.
type field struct{ name, value string }

// headerFields returns the header fields that HTTP/1.1 and HTTP/2 requests share.
func (j *Job) headerFields(i int) []field {
	fields := []field{
		{"User-Agent", "Mozilla/5.0 (X11; Linux x86_64) quorate-bench"},
		{"Accept", "text/html,application/xhtml+xml;q=0.9,*/*;q=0.8"},
		{"Accept-Language", "en"},
	}
	if j.Gzip {
		fields = append(fields, field{"Accept-Encoding", "gzip"})
	}
	if c := j.cookieFor(i); c != "" {
		fields = append(fields, field{"Cookie", c})
	}
	if j.Body > 0 {
		fields = append(fields, field{"Content-Type", "application/octet-stream"}, field{"Content-Length", strconv.Itoa(j.Body)})
	}
	return fields
}

func (j *Job) hostFor(i int) string {
	if len(j.Hosts) == 0 {
		return "localhost"
	}
	return j.Hosts[i%len(j.Hosts)]
}

func (j *Job) cookieFor(i int) string {
	if len(j.Cookies) == 0 || i%2 == 1 {
		return ""
	}
	return j.Cookies[i/2%len(j.Cookies)]
}

// runJob runs j in a child process that is pinned to the given CPUs.
func (b *bench) runJob(ctx context.Context, j Job, cpus string) Result {
	in, err := json.Marshal(j)
	if err != nil {
		return Result{Err: err.Error()}
	}
	limit := j.Warm + j.Measure + 30*time.Second + time.Duration(j.Idle)*20*time.Millisecond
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
		return Result{Err: fmt.Sprintf("%v %s", err, outputTail(errs.Bytes()))}
	}
	var r Result
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		return Result{Err: fmt.Sprintf("read the load generator's result: %v", err)}
	}
	return r
}

// loadMain is the main function of the load generator's child process.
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

func (j *Job) run() (_ Result, err error) {
	// Listing the processes takes milliseconds, which must not stall a running load.
	if j.processes, err = procstat.Tree(j.PID); err != nil {
		return Result{}, err
	}
	j.filesRequested = new(atomic.Int64)
	switch {
	case j.Idle > 0:
		return loadIdle(j)
	case j.Burst:
		return loadBurst(j)
	case j.Path == pathUpload:
		return loadUpload(j)
	case j.Path == pathVisit:
		return loadVisits(j)
	}
	switch j.Kind {
	case "http":
		return loadRaw(j)
	case "tls":
		return loadTLS(j)
	case "h2":
		return loadH2(j)
	}
	return Result{}, fmt.Errorf("unknown load type %q", j.Kind)
}

// meter reads the proxy's CPU time at the start and the end of a measurement.
type meter struct {
	job    *Job
	cpu    float64
	opened int
	start  time.Time
}

func (j *Job) startMeter() (meter, error) {
	opened, err := j.openedConnections()
	if err != nil {
		return meter{}, err
	}
	cpu, err := preciseCPU(j.processes)
	return meter{j, cpu, opened, time.Now()}, err
}

// openedConnections returns the workers' count of connections, or 0 if the job does not need it.
func (j *Job) openedConnections() (int, error) {
	if j.Sites == 0 {
		return 0, nil
	}
	_, body, err := getOK(context.Background(), j.Worker, pathOpened, "")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(body))
}

func (m *meter) stop(r *Result) error {
	cpu, err := preciseCPU(m.job.processes)
	if err != nil {
		return err
	}
	r.CPU, r.Seconds = cpu-m.cpu, time.Since(m.start).Seconds()
	opened, err := m.job.openedConnections()
	if err != nil {
		return err
	}
	r.Opened = opened - m.opened
	r.RSS, err = treeRSS(m.job.PID)
	return err
}
