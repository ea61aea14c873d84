//go:build soak

package e2e

import (
	"cmp"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// The scale tests run a small and a large cluster side by side, and compare their CPU time per worker
// or rule. The clusters take turns in short steps, so that both see the same speed of the machine.

var (
	scaleSmall = flag.Int("scale.small", 1_000, "smaller number of workers and rules in the scale tests")
	scaleLarge = flag.Int("scale.large", 10_000, "larger number of workers and rules in the scale tests")
)

// Limits for the CPU time per item at the larger size, divided by that at the smaller size. A quadratic
// operation has a ratio of 10. "Large clusters" in docs/performance.md gives the reason for each limit.
const (
	maxMessageRatio    = 1.3 // the messages of a few workers
	maxTransitionRatio = 1.5 // the registration or shutdown of all workers, including garbage collection
	maxScanRatio       = 2.0 // an operation that visits every item
)

// A scalePair holds the small and the large cluster of a test.
type scalePair struct {
	t        *testing.T
	clusters [2]*scaleCluster
}

type scaleCluster struct {
	*e2ekit.Cluster
	size   int           // number of workers or rules
	exited time.Duration // CPU time of the commands that have exited
	idle   float64       // cores in use during the last call of scalePair.compareIdle
}

// startScalePair starts both clusters. The health argument is that of scaleCluster.setHealth.
func startScalePair(t *testing.T, replicas int, health string) *scalePair {
	p := &scalePair{t: t}
	for i, size := range []int{*scaleSmall, *scaleLarge} {
		c := &scaleCluster{Cluster: e2ekit.NewCluster(t, localcluster.Config{Replicas: replicas, Set: []string{"shared.limits.workers=0"}}), size: size}
		c.StartAll()
		c.setHealth(health)
		p.clusters[i] = c
	}
	t.Logf("figure: %-44s %9d %9d  ratio", "CPU µs per worker or rule", *scaleSmall, *scaleLarge)
	return p
}

func (p *scalePair) each(do func(*scaleCluster)) {
	for _, c := range p.clusters {
		do(c)
	}
}

// A cost is the CPU time of an operation in the small and in the large cluster, in µs per item.
type cost [2]float64

func (c cost) ratio() float64 { return c[1] / c[0] }

func microsPerItem(used time.Duration, items int) float64 {
	return used.Seconds() * 1e6 / float64(items)
}

func (p *scalePair) check(operation string, c cost, limit float64) {
	p.t.Helper()
	p.t.Logf("figure: %-44s %9.1f %9.1f  %5.2f", operation, c[0], c[1], c.ratio())
	if c[0] <= 0 || c[1] <= 0 {
		p.t.Errorf("%s: no CPU time was measured", operation)
	} else if c.ratio() > limit {
		p.t.Errorf("%s: the CPU time per item grows by a factor of %.2f, want at most %.1f", operation, c.ratio(), limit)
	}
}

// A sampling describes how to measure an operation that can be repeated.
type sampling struct {
	limit   float64
	samples int                 // the minimum number of runs
	items   int                 // the number of items that a run processes; 0 for all
	before  func(*scaleCluster) // prepares a run without being measured; can be nil
}

// The samplings of operations that visit every item.
var (
	scan     = sampling{limit: maxScanRatio, samples: 2}
	longScan = sampling{limit: maxScanRatio, samples: 1} // takes seconds, which averages out most noise
)

// compare checks the lowest decile of the runs at each size, because garbage collections, periodic work
// and other processes only ever add to a run. If the ratio is too high, compare takes more samples, which
// removes such noise but cannot hide a cost that every run has.
func (p *scalePair) compare(operation string, s sampling, run func(*scaleCluster)) {
	p.t.Helper()
	var runs [2][]float64
	var decile cost
	for n := 0; n < s.samples || (n < 4*s.samples && decile.ratio() > s.limit); n++ {
		for i, c := range p.clusters {
			if s.before != nil {
				s.before(c)
			}
			runs[i] = append(runs[i], microsPerItem(c.measure(run).cpu, cmp.Or(s.items, c.size)))
			slices.Sort(runs[i])
			decile[i] = runs[i][n/10]
		}
	}
	p.check(operation, decile, s.limit)
}

// compareIdle checks the CPU time of a median second in which nothing happens.
func (p *scalePair) compareIdle(operation string) {
	p.t.Helper()
	var seconds [2][5]time.Duration
	for n := range seconds[0] {
		seconds[0][n] = p.clusters[0].measure(func(*scaleCluster) {
			seconds[1][n] = p.clusters[1].measure(func(*scaleCluster) { time.Sleep(time.Second) }).cpu
		}).cpu
	}
	var median cost
	for i, c := range p.clusters {
		slices.Sort(seconds[i][:])
		used := seconds[i][len(seconds[i])/2]
		median[i], c.idle = microsPerItem(used, c.size), used.Seconds()
	}
	p.check(operation, median, maxScanRatio)
}

// checkTransition checks an operation that adds or removes all workers, and so cannot be repeated.
//
// A replica works for each worker in every second, which compareIdle checks, and a transition takes ten
// times as long in the large cluster. That product is quadratic in any implementation, so it is
// deducted. On average, half of the workers are registered.
func (p *scalePair) checkTransition(operation string, used [2]usage, limit float64) {
	p.t.Helper()
	var net, periodic cost
	for i, c := range p.clusters {
		periodic[i] = microsPerItem(used[i].elapsed, c.size) * c.idle / 2
		net[i] = microsPerItem(used[i].cpu, c.size) - periodic[i]
	}
	p.check(operation, net, limit)
	p.t.Logf("figure: %-44s %9.1f %9.1f", "  without periodic work of", periodic[0], periodic[1])
}

type usage struct{ cpu, elapsed time.Duration }

// measure returns the time that the replicas and the commands use during run.
func (c *scaleCluster) measure(run func(*scaleCluster)) usage {
	cpu, began := c.cpuTime(), time.Now()
	run(c)
	return usage{c.cpuTime() - cpu, time.Since(began)}
}

// cpuTime returns the CPU time of all processes so far. It reads their CPU clocks, because the 10 ms
// resolution of Cluster.CPUTime is too coarse.
func (c *scaleCluster) cpuTime() time.Duration {
	total := c.exited
	for _, r := range c.Running() {
		var used unix.Timespec
		c.Must(unix.ClockGettime(int32(^r.PID()<<3|2), &used)) // the clock ID that clock_getcpuclockid(3) returns
		total += time.Duration(used.Nano())
	}
	return total
}

// setHealth reloads all replicas with the given contents of upstream.health.
func (c *scaleCluster) setHealth(settings string) {
	for _, r := range c.Replicas {
		text, err := os.ReadFile(r.File)
		c.Must(err)
		others, _, _ := strings.Cut(string(text), "upstream:")
		c.WriteFile(r.File, others+"upstream: {health: {"+settings+"}}\n")
		c.command("reload", "--addr", r.Admin)
	}
}

// command runs quorate and returns its output. Exit code 3, which reports a problem, is accepted.
func (c *scaleCluster) command(args ...string) string {
	cmd := exec.Command(e2ekit.Binary, args...)
	out, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState.ExitCode() != 3 {
		c.T.Fatalf("quorate %s: %v\n%s", strings.Join(args, " "), err, e2ekit.Tail(out, 10))
	}
	c.exited += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return string(out)
}

// ask runs a command against the first replica.
func (c *scaleCluster) ask(args ...string) string {
	return c.command(append(args, "--addr", c.Replicas[0].Admin)...)
}

// get requests a page without a timeout, because a large page can take long on a busy host.
func (c *scaleCluster) get(path string) {
	defer http.DefaultClient.CloseIdleConnections()
	response, err := http.Get("http://" + c.Replicas[0].Admin + path)
	c.Must(err)
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusOK {
		c.T.Fatalf("GET %s: %s, %v", path, response.Status, err)
	}
}

// compareCommands checks commands that query the first replica. The suffix describes the situation.
func (p *scalePair) compareCommands(suffix string, commands ...string) {
	for _, command := range commands {
		p.compare("quorate "+command+suffix, scan, func(c *scaleCluster) { c.ask(strings.Fields(command)...) })
	}
}

// comparePages checks GET requests. For a console page, that is the rendering: the page takes its data
// from a cache, whose sources `quorate status` and `quorate workers` measure.
func (p *scalePair) comparePages(paths ...string) {
	for _, path := range paths {
		p.compare("GET "+path, sampling{limit: maxScanRatio, samples: 4}, func(c *scaleCluster) { c.get(path) })
	}
}

// compareRestart checks the time that all replicas need to become ready. After that, a replica applies its
// Raft log again in the background, which would disturb a short operation.
func (p *scalePair) compareRestart() {
	stopped := scan
	stopped.before = func(c *scaleCluster) {
		for i := range c.Replicas {
			c.StopReplica(i)
		}
	}
	p.compare("restart", stopped, func(c *scaleCluster) {
		for i := range c.Replicas {
			c.StartReplica(i)
		}
		for i := range c.Replicas {
			e2ekit.WaitFor(p.t, e2ekit.Timeout, "the replica to be ready", func() error { return c.CheckReady(i) })
		}
	})
	p.each(func(c *scaleCluster) { // a replica can be ready before the election has ended
		e2ekit.WaitFor(p.t, e2ekit.Timeout, "a leader", func() error {
			if c.Status(0).Cluster.Leader == "" {
				return errors.New("there is none")
			}
			return nil
		})
	})
}

func (p *scalePair) compareReplay() {
	for _, args := range [][]string{{"state"}, {"log"}, {"verify"}, {"diff", "5", "now"}} {
		p.compare("quorate replay "+args[0], longScan, func(c *scaleCluster) {
			c.command(slices.Concat([]string{"replay"}, args, []string{"--dir", c.Replicas[0].Dir})...)
		})
	}
}
