//go:build soak

package e2e

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

var (
	scaleSmall = flag.Int("scale.small", 1_000, "smaller number of workers and rules in the scale tests")
	scaleLarge = flag.Int("scale.large", 10_000, "larger number of workers and rules in the scale tests")
)

// maxCostRatio is the limit for the CPU time per item at the larger size, divided by that at the
// smaller size.
const maxCostRatio = 1.3

// noPeriodicChecks keeps periodic health checks from adding to the cost of an operation. Their cost
// is measured by TestSoakScaleWithHealthChecks.
const noPeriodicChecks = "upstream.health.interval=24h"

// In each scenario, each worker has its own IP address and its own host name.
var workerScenarios = []workerScenario{
	{name: "own context, sequential", context: ownContext, replicas: 1, senders: 1},
	{name: "shared context, concurrent", context: func(int) string { return "/shop" }, replicas: 1, senders: 16},
	{name: "three replicas", context: ownContext, replicas: 3, senders: 16},
}

func ownContext(worker int) string { return fmt.Sprintf("/app%d", worker) }

func TestSoakScaleWorkers(t *testing.T) {
	for _, s := range workerScenarios {
		t.Run(s.name, func(t *testing.T) { compareCosts(t, "worker", s.runLifeCycle) })
	}
}

func TestSoakScaleWithHealthChecks(t *testing.T) {
	for _, s := range workerScenarios {
		if s.replicas == 1 { // three replicas that check 10,000 workers need more than two cores
			t.Run(s.name, func(t *testing.T) { compareCosts(t, "worker", s.registerWithChecks) })
		}
	}
}

func TestSoakScaleRules(t *testing.T) {
	for name, rule := range map[string]string{
		"own host":     "{hosts: [site%d.example.org], path_prefix: /admin, allow_clients: [10.0.0.0/8]}",
		"own path":     "{path: /old/page%[1]d, action: redirect, to: /new/page%[1]d}",
		"own header":   "{when: [{header: X-Tenant, equals: t%d}], action: reject}",
		"all shadowed": "{path_prefix: /shop, response_headers: {set: {X-Rule: r%d}}}",
	} {
		t.Run(name, func(t *testing.T) {
			compareCosts(t, "rule", func(m *costMeter) { measureSharedLists(m, sharedList{"rules", rule}) })
		})
	}
}

func TestSoakScaleStaticWorkers(t *testing.T) {
	compareCosts(t, "worker", func(m *costMeter) { measureSharedLists(m, sharedList{"workers", staticWorker}) })
}

// Each host has one worker and needs two, so all of them are reported.
func TestSoakScaleMinWorkers(t *testing.T) {
	const application = "{context: /, hosts: [site%d.example.org], min_workers: 2}"
	compareCosts(t, "host", func(m *costMeter) {
		measureSharedLists(m, sharedList{"workers", staticWorker}, sharedList{"applications", application})
	})
}

const staticWorker = "{name: s%[1]d, url: 'http://WORKER', hosts: [site%[1]d.example.org], contexts: [/]}"

// A sharedList is a list in the shared section, whose items are generated from a format string. The
// word WORKER stands for the address of a web server.
type sharedList struct{ key, format string }

func measureSharedLists(m *costMeter, lists ...sharedList) {
	m.start(localcluster.Config{Replicas: 1, Set: []string{"shared.limits.workers=0", noPeriodicChecks}})
	m.StartWorker("w1", "/")
	address := fmt.Sprint("127.0.0.1:", e2ekit.StartStubWorkers(m.t, 1)[0])
	var text, emptyText strings.Builder
	for _, list := range lists {
		fmt.Fprintf(&emptyText, "  %s: []\n", list.key)
		fmt.Fprintf(&text, "  %s:\n", list.key)
		for i := range m.size {
			fmt.Fprintf(&text, "    - "+strings.ReplaceAll(list.format, "WORKER", address)+"\n", i)
		}
	}
	r, full, empty := m.Replicas[0], filepath.Join(m.Dir, "full.yaml"), filepath.Join(m.Dir, "empty.yaml")
	m.WriteFile(full, "shared:\n  limits: {workers: 0}\n"+text.String())
	m.WriteFile(empty, "shared:\n"+emptyText.String())

	m.measureRepeated("config check", func() { m.command("config", "check", full) })
	m.measure("config apply", func() { m.command("config", "apply", full, "--addr", r.Admin) })
	m.measureRepeated("config apply, unchanged", func() { m.command("config", "apply", full, "--addr", r.Admin) })
	m.measureRepeated("why", func() { m.command("why", "http://localhost/x", "--addr", r.Admin) })
	m.measureMetrics()
	m.measurePages("/settings")
	if lists[len(lists)-1].key == "applications" {
		if got := strings.Count(m.command("contexts", "-o", "json", "--addr", r.Admin), `"min_workers"`); got != m.size {
			m.t.Errorf("got %d shortages, want %d", got, m.size)
		}
	}
	if lists[0].key == "workers" {
		m.measureRepeated("quorate status", func() { m.command("status", "--addr", r.Admin) })
		m.measureRepeated("quorate contexts", func() { m.command("contexts", "--addr", r.Admin) })
		m.measurePages("/", "/applications")
	}
	m.measureRestart()
	m.measureReplay()
	m.measure("config apply, empty list", func() { m.command("config", "apply", empty, "--addr", r.Admin) })
}

// compareCosts runs a scenario at both sizes and compares the CPU time per item of each operation.
// The smaller size runs before and after the larger one, and its results are averaged, because its
// operations are short and the speed of a virtual machine drifts.
func compareCosts(t *testing.T, item string, scenario func(*costMeter)) {
	meters := [...]*costMeter{{size: *scaleSmall}, {size: *scaleLarge}, {size: *scaleSmall}}
	for _, m := range meters {
		if !t.Run(fmt.Sprint(m.size), func(t *testing.T) { m.t = t; scenario(m) }) {
			return
		}
	}
	before, large, after := meters[0].costs, meters[1].costs, meters[2].costs
	t.Logf("figure: %-34s %9d %9d  ratio", "CPU µs per "+item, *scaleSmall, *scaleLarge)
	for i, c := range large[:min(len(before), len(large), len(after))] {
		small := (before[i].micros + after[i].micros) / 2
		ratio := c.micros / small
		t.Logf("figure: %-34s %9.1f %9.1f  %5.2f", c.operation, small, c.micros, ratio)
		if ratio > maxCostRatio {
			t.Errorf("%s: the CPU time per %s grows by a factor of %.2f, want at most %.1f", c.operation, item, ratio, maxCostRatio)
		}
	}
}

// A costMeter measures the CPU time that the replicas and the commands use for each operation.
type costMeter struct {
	*e2ekit.Cluster
	t     *testing.T
	size  int // number of workers or rules
	costs []operationCost

	exited time.Duration // CPU time of the processes that have exited
}

type operationCost struct {
	operation string
	micros    float64 // CPU time per item
}

func (m *costMeter) start(conf localcluster.Config) {
	m.Cluster = e2ekit.NewCluster(m.t, conf)
	m.StartAll()
}

// cpuTime returns the CPU time of all processes so far. It reads the scheduler's statistics, because
// the 10 ms resolution of Cluster.CPUTime is too coarse.
func (m *costMeter) cpuTime() time.Duration {
	total := m.exited
	for _, r := range m.Running() {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", r.PID()))
		m.Must(err)
		for _, file := range threads {
			var running time.Duration
			text, err := os.ReadFile(file)
			m.Must(err)
			_, err = fmt.Sscan(string(text), &running)
			m.Must(err)
			total += running
		}
	}
	return total
}

func (m *costMeter) cpuTimeOf(run func()) time.Duration {
	before := m.cpuTime()
	run()
	return m.cpuTime() - before
}

func (m *costMeter) record(operation string, used time.Duration) {
	m.costs = append(m.costs, operationCost{operation, used.Seconds() * 1e6 / float64(m.size)})
	m.t.Logf("%s: %s", operation, used.Round(time.Millisecond))
}

func (m *costMeter) measure(operation string, run func()) { m.record(operation, m.cpuTimeOf(run)) }

// repetitions is the number of runs over which the cost of a short operation is averaged.
const repetitions = 3

func (m *costMeter) measureRepeated(operation string, run func()) {
	var used time.Duration
	for range repetitions {
		used += m.cpuTimeOf(run)
	}
	m.record(operation, used/repetitions)
}

// command runs quorate and returns its output. Exit code 3, which reports a problem, is accepted.
func (m *costMeter) command(args ...string) string {
	cmd := exec.Command(e2ekit.Binary, args...)
	out, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState.ExitCode() != 3 {
		m.t.Fatalf("quorate %s: %v\n%s", strings.Join(args, " "), err, e2ekit.Tail(out, 10))
	}
	m.exited += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return string(out)
}

// measurePages measures GET requests for console pages. The console caches its data for a second, so
// the requests are further apart than that. At either size, some requests trigger a garbage
// collection or rebuild the traffic history. Only the cheaper half of the requests is counted, so that
// the ratio does not depend on where those fall.
func (m *costMeter) measurePages(paths ...string) {
	for _, path := range paths {
		var samples [8]time.Duration
		for i := range samples {
			time.Sleep(1100 * time.Millisecond)
			samples[i] = m.cpuTimeOf(func() { m.get(path) })
		}
		slices.Sort(samples[:])
		m.record("GET "+path, (samples[0]+samples[1]+samples[2]+samples[3])/4)
	}
}

// measureTrafficHistory measures what the console pages take from a five-second cache.
func (m *costMeter) measureTrafficHistory() {
	const path = "/api/v1/traffic"
	var used time.Duration
	for range repetitions {
		time.Sleep(5100 * time.Millisecond)
		used += m.cpuTimeOf(func() { m.get(path) })
	}
	m.record("GET "+path, used/repetitions)
}

// measureEqualWork repeats an operation so that both sizes process the same number of items. A single
// run at the smaller size is too short to include its share of the garbage collections.
func (m *costMeter) measureEqualWork(operation string, runsAtLargeSize int, run func()) {
	runs := runsAtLargeSize * *scaleLarge / m.size
	m.record(operation, m.cpuTimeOf(func() {
		for range runs {
			run()
		}
	})/time.Duration(runs))
}

func (m *costMeter) measureMetrics() {
	m.measureEqualWork("GET /metrics", repetitions, func() { m.get("/metrics") })
}

// get requests a page without a timeout, because a large page can take long on a busy host.
func (m *costMeter) get(path string) {
	defer http.DefaultClient.CloseIdleConnections()
	response, err := http.Get("http://" + m.Replicas[0].Admin + path)
	m.Must(err)
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusOK {
		m.t.Fatalf("GET %s: %s, %v", path, response.Status, err)
	}
}

func (m *costMeter) measureIdle() {
	const seconds = 10
	m.record("idle, per second", m.cpuTimeOf(func() { time.Sleep(seconds * time.Second) })/seconds)
}

// restart restarts all replicas with additional settings, and returns the CPU time that they need to
// become ready.
func (m *costMeter) restart(set ...string) time.Duration {
	for i := range m.Replicas {
		m.StopReplica(i)
	}
	m.Set = append(m.Set, set...)
	return m.cpuTimeOf(func() {
		for i := range m.Replicas {
			m.StartReplica(i)
		}
		for i := range m.Replicas {
			e2ekit.WaitFor(m.t, e2ekit.Timeout, "the replica to be ready", func() error { return m.CheckReady(i) })
		}
	})
}

func (m *costMeter) measureRestart() { m.record("restart", m.restart()) }

func (m *costMeter) measureReplay() {
	for _, args := range [][]string{{"state"}, {"log"}, {"verify"}, {"diff", "5", "now"}} {
		m.measureRepeated("replay "+args[0], func() { m.command(slices.Concat([]string{"replay"}, args, []string{"--dir", m.Replicas[0].Dir})...) })
	}
}
