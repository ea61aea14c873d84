//go:build e2e || soak

package load

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Sends all kinds of requests concurrently, each with an ID and a body digest, and verifies every
// response. Meanwhile clients disconnect mid-request, one worker dies and returns, another is slow,
// and the configuration is reloaded. No client may get a wrong response, and the replica must not
// leak resources.
func TestMixedLoadGetsCorrectResponses(t *testing.T) {
	eachWorkerProtocol(t, func(t *testing.T, p workerProtocol) {
		testMixedLoad(t, p, 2*time.Second)
	})
}

// mixedLoad holds the state of one mixed-load run.
type mixedLoad struct {
	t      *testing.T
	c      *e2ekit.Cluster
	plain  string // address of the plaintext listener
	secure string
	dying  *origin // w3, the worker that is killed repeatedly
	posts  *arrivalCounter
	// phase increases before w3 dies and after it returns, so it is odd during an outage.
	phase atomic.Int64

	mu      sync.Mutex
	wrong   []string // corrupted requests and responses
	failed  []string // requests that got no response
	done    map[string]int
	left    int // clients that disconnected on purpose
	kills   int
	reloads int
	made    int // requests sent
}

func testMixedLoad(t *testing.T, p workerProtocol, lasts time.Duration) {
	cert, key := e2ekit.WriteCertificate(t, "lb.example")
	m := &mixedLoad{t: t, posts: newArrivalCounter(), done: map[string]int{}, secure: e2ekit.FreeAddress(t)}
	m.c = e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: p.settings(
		"traffic.listeners[1].address="+m.secure,
		"traffic.listeners[1].tls.cert_file="+cert, "traffic.listeners[1].tls.key_file="+key,
		"upstream.health.interval=200ms", // detect a returning worker quickly
		"upstream.pool.idle_timeout=1s",  // close idle connections quickly
	)})
	m.c.StartAll()
	m.plain = m.c.Replicas[0].Traffic
	for _, name := range []string{"w1", "w2"} {
		startOrigin(m.c, name, m.workerHandler(0), "/mix")
	}
	m.dying = startOrigin(m.c, "w3", m.workerHandler(0), "/mix")
	startOrigin(m.c, "w4", m.workerHandler(200*time.Millisecond), "/mix")

	// The first round sets the baseline for idle resource usage, which the second must not exceed.
	m.runLoad(lasts / 4)
	before := m.waitIdle(nil)
	memory := m.runLoad(lasts)
	after := m.waitIdle(&before)

	sum, kinds := m.correctResponses()
	_, twice := m.posts.duplicates()
	t.Logf("figure: mixed load for %s: %d requests answered and checked (%s), %d clients left on purpose, %d kills of a worker, %d reloads: %d wrong answers, %d without an answer, %d POSTs twice",
		lasts, sum, strings.Join(kinds, ", "), m.left, m.kills, m.reloads, len(m.wrong), len(m.failed), len(twice))
	t.Logf("figure: goroutines %d -> %d, descriptors %d -> %d, RssAnon under load %.1f -> %.1f MiB (medians of the halves), at rest %.1f -> %.1f MiB",
		before.goroutines, after.goroutines, before.descriptors, after.descriptors,
		float64(memory[0])/1024, float64(memory[1])/1024, float64(before.memory)/1024, float64(after.memory)/1024)
	if len(m.failed) > 0 {
		t.Logf("without an answer, which a kill may do: %s", strings.Join(m.failed[:min(10, len(m.failed))], "; "))
	}
	for _, w := range m.wrong[:min(10, len(m.wrong))] {
		t.Errorf("wrong: %s", w)
	}
	if len(twice) > 0 {
		t.Errorf("POSTs that arrived more than once: %v", twice[:min(5, len(twice))])
	}
	// A killed worker loses its in-flight requests, at most one per client.
	if len(m.failed) > m.kills*mixedClientCount {
		t.Errorf("%d requests failed, with %d kills and %d users: %v", len(m.failed), m.kills, mixedClientCount, m.failed[:min(10, len(m.failed))])
	}
	if len(m.done) < len(mixedKinds)-1 || m.kills == 0 || m.reloads == 0 {
		t.Errorf("kinds answered: %v, kills %d, reloads %d: not all was tried", kinds, m.kills, m.reloads)
	}
	const slack = 16 << 10 // KiB
	if memory[1] > memory[0]*5/4+slack || after.memory > before.memory*5/4+slack {
		t.Errorf("memory grows: under load %d -> %d KiB, at rest %d -> %d", memory[0], memory[1], before.memory, after.memory)
	}
}

// correctResponses returns the number of correct responses, in total and for each kind of request.
func (m *mixedLoad) correctResponses() (sum int, kinds []string) {
	for kind, n := range m.done {
		sum += n
		kinds = append(kinds, fmt.Sprintf("%s %d", kind, n))
	}
	slices.Sort(kinds)
	return sum, kinds
}

// resourceUsage holds the resources that a replica is using.
type resourceUsage struct{ goroutines, descriptors, memory int }

func (m *mixedLoad) readResourceUsage() resourceUsage {
	return resourceUsage{int(m.c.Metric(0, "go_goroutines")), m.c.OpenFDs(0), m.c.Memory(0)["RssAnon"]}
}

// waitIdle waits until the replica has no clients, and returns its resource usage. Given a
// baseline, it also waits until the usage has dropped back to that baseline. Given nil, it returns
// the minimum over three seconds, because health checks open and close connections.
func (m *mixedLoad) waitIdle(before *resourceUsage) (now resourceUsage) {
	m.t.Helper()
	e2ekit.WaitFor(m.t, e2ekit.Timeout, "everybody to have left", func() error {
		if s := m.c.Status(0).Traffic; s.ClientConnections > 0 || s.InFlight > 0 {
			return fmt.Errorf("%d clients, %d requests in flight", s.ClientConnections, s.InFlight)
		}
		return nil
	})
	least := m.readResourceUsage()
	for end := time.Now().Add(3 * time.Second); before == nil && time.Now().Before(end); {
		time.Sleep(50 * time.Millisecond)
		now := m.readResourceUsage()
		least.goroutines, least.descriptors, least.memory = min(least.goroutines, now.goroutines), min(least.descriptors, now.descriptors), now.memory
	}
	if before == nil {
		return least
	}
	e2ekit.WaitFor(m.t, e2ekit.Timeout, "the replica to hold as much as before", func() error {
		time.Sleep(50 * time.Millisecond)
		if now = m.readResourceUsage(); now.goroutines > before.goroutines+1 || now.descriptors > before.descriptors+1 {
			return fmt.Errorf("%d goroutines and %d descriptors, before %d and %d", now.goroutines, now.descriptors, before.goroutines, before.descriptors)
		}
		return nil
	})
	return now
}

// runLoad runs the clients and injects faults. It returns the median memory usage in the first and
// second halves of the run.
func (m *mixedLoad) runLoad(lasts time.Duration) (memory [2]int) {
	stop := make(chan struct{})
	var group sync.WaitGroup
	for i := range mixedClientCount {
		group.Go(func() { m.runClient(i, stop) })
	}
	group.Go(func() { m.killWorkerRepeatedly(stop, time.Second) })
	group.Go(func() { m.reloadRepeatedly(stop) })
	var samples [2][]int
	for i := range 20 {
		time.Sleep(lasts / 20)
		samples[i/10] = append(samples[i/10], m.c.Memory(0)["RssAnon"])
	}
	close(stop)
	group.Wait()
	for i := range samples {
		slices.Sort(samples[i])
		memory[i] = samples[i][len(samples[i])/2]
	}
	return memory
}

// killWorkerRepeatedly kills a worker at random intervals and restarts it on the same address. The
// every argument is the average interval.
func (m *mixedLoad) killWorkerRepeatedly(stop <-chan struct{}, every time.Duration) {
	o := m.dying
	defer func() { m.dying = o }()
	address := o.listener.Addr().String()
	for e2ekit.SleepUnlessStopped(stop, every/2+rand.N(every)) {
		m.phase.Add(1)
		if rand.IntN(2) == 0 {
			o.resetOnClose()
		}
		o.stop()
		m.mu.Lock()
		m.kills++
		m.mu.Unlock()
		time.Sleep(100 * time.Millisecond)
		l, err := net.Listen("tcp", address)
		if err != nil {
			m.t.Errorf("start w3 again: %v", err)
			return
		}
		o = serveOrigin(m.t, "w3", l, m.workerHandler(0))
		m.phase.Add(1)
	}
}

// reloadRepeatedly alternates between two configurations.
func (m *mixedLoad) reloadRepeatedly(stop <-chan struct{}) {
	r := m.c.Replicas[0]
	text, err := os.ReadFile(r.File)
	if err != nil {
		m.t.Error(err)
		return
	}
	defer m.c.WriteFile(r.File, string(text))
	other := bytes.Replace(text, []byte("\ntraffic:\n"), []byte("\ntraffic:\n  timeouts: {idle: 70s, body: 50s}\n  limits: {headers: 90}\n"), 1)
	for n := 1; e2ekit.SleepUnlessStopped(stop, 300*time.Millisecond+rand.N(500*time.Millisecond)); n++ {
		m.c.WriteFile(r.File, string([][]byte{text, other}[n%2]))
		if err := r.Process().Signal(syscall.SIGHUP); err != nil {
			m.t.Error(err)
			return
		}
		m.mu.Lock()
		m.reloads++
		m.mu.Unlock()
	}
}

// bodyFor returns n pseudo-random bytes that are determined by id.
func bodyFor(id string, n int) []byte {
	b := make([]byte, n)
	source := rand.NewChaCha8(sha256.Sum256([]byte(id)))
	source.Read(b)
	return b
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8])
}

// workerHandler verifies the digest of each request and responds with bodyFor(request ID). One
// response in five is delayed by up to the given duration.
func (m *mixedLoad) workerHandler(slow time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get("X-Id")
		if r.Header.Get("Upgrade") != "" {
			m.echoTunnel(w, id)
			return
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the client disconnected; if it did not, it reports the missing response
		}
		if want := r.Header.Get("X-Digest"); want != digest(body) {
			m.recordWrong("request %s: %d bytes of body with digest %s, sent were %s", id, len(body), digest(body), want)
		}
		if want := r.Header.Get("X-Trailer-Wanted"); want != "" && r.Trailer.Get("X-Sum") != want {
			m.recordWrong("request %s: trailer %v, want %s", id, r.Trailer, want)
		}
		if r.Method == http.MethodPost && m.posts.record(id) > 1 {
			m.recordWrong("request %s arrived again", id)
		}
		wait := time.Duration(0)
		if slow > 0 && rand.IntN(5) == 0 {
			wait = rand.N(slow)
		}
		if ms, err := strconv.Atoi(r.Header.Get("X-Wait")); err == nil {
			wait = time.Duration(ms) * time.Millisecond
		}
		select {
		case <-time.After(wait):
		case <-r.Context().Done():
			return
		}
		n, _ := strconv.Atoi(r.Header.Get("X-Size"))
		b := bodyFor(id, n)
		h := w.Header()
		h.Set("X-Id", id)
		h.Set("X-Digest", digest(b))
		if r.Header.Get("X-Chunked") != "" { // respond with chunked encoding and a trailer
			h.Set("Trailer", "X-Sum")
			for piece := range slices.Chunk(b, 7000) {
				w.Write(piece)
				w.(http.Flusher).Flush()
			}
			h.Set("X-Sum", digest(b))
			return
		}
		h.Set("Content-Length", strconv.Itoa(n))
		if r.Method != http.MethodHead {
			w.Write(b)
		}
	})
}

// echoTunnel accepts a WebSocket upgrade and echoes every byte.
func (m *mixedLoad) echoTunnel(w http.ResponseWriter, id string) {
	conn, rw, err := w.(http.Hijacker).Hijack()
	if err != nil {
		m.recordWrong("tunnel %s: %v", id, err)
		return
	}
	defer conn.Close()
	fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nX-Id: %s\r\n\r\n", id)
	io.Copy(conn, rw.Reader)
}

func (m *mixedLoad) recordWrong(format string, args ...any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wrong = append(m.wrong, fmt.Sprintf(format, args...))
}

// recordResult counts the result of a request that began in the given phase. Only a request that
// overlaps an outage of w3 may fail.
func (m *mixedLoad) recordResult(kind string, phase int64, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var wrong wrongResponse
	switch {
	case err == nil:
		m.done[kind]++
	case err == errDisconnected:
		m.left++
	case errors.As(err, &wrong):
		m.wrong = append(m.wrong, kind+" "+err.Error())
	case phase%2 == 0 && phase == m.phase.Load():
		m.wrong = append(m.wrong, kind+" failed while all workers were running: "+err.Error())
	default:
		m.failed = append(m.failed, kind+" "+err.Error())
	}
}

// wrongResponse is the error for a complete response that does not match its request.
type wrongResponse string

func (w wrongResponse) Error() string { return string(w) }

// errDisconnected means that the client disconnected mid-request on purpose.
var errDisconnected = errors.New("left on purpose")

// verifyResponse checks a complete response against the one expected for the request ID.
func verifyResponse(id string, resp *http.Response, body []byte, size int) error {
	switch {
	case resp.StatusCode == http.StatusBadGateway, resp.StatusCode == http.StatusServiceUnavailable:
		return errors.New(id + ": " + resp.Status) // a worker was killed
	case resp.StatusCode != http.StatusOK:
		return wrongResponse(id + ": " + resp.Status)
	case resp.Header.Get("X-Id") != id:
		return wrongResponse(fmt.Sprintf("%s got the answer to %q", id, resp.Header.Get("X-Id")))
	case !bytes.Equal(body, bodyFor(id, size)):
		return wrongResponse(fmt.Sprintf("%s: %d bytes with digest %s, want %d with %s", id, len(body), digest(body), size, digest(bodyFor(id, size))))
	case resp.Trailer != nil && resp.Trailer.Get("X-Sum") != digest(body) && resp.Header.Get("Trailer") != "":
		return wrongResponse(fmt.Sprintf("%s: trailer %v", id, resp.Trailer))
	}
	return nil
}

// readResponse reads a response and its body. A truncated body is an error.
func readResponse(r *bufio.Reader, method string) (*http.Response, []byte, error) {
	resp, err := http.ReadResponse(r, &http.Request{Method: method})
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}
