//go:build check

package scale

import (
	"encoding/binary"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Some searches stop after 100 items, so they look quadratic if the small cluster has fewer.
var largeSize = flag.Int("scale.large", 1000, "number of workers or rules in the large cluster")

const (
	// sizeFactor is the size of the large cluster divided by that of the small one. The steps per
	// item of a quadratic loop grow by this factor.
	sizeFactor = 10

	// maxGrowth limits the factor by which the steps per item grow at any one site. It allows for
	// sorting, and for trees that become deeper.
	maxGrowth = 3

	// minScanShare is the share of all items that a site must visit for each item in one operation,
	// in each replica, to count as a scan. A scan during the registration of all workers visits
	// half of them. Work that only the large cluster happens to do, such as a snapshot, stays below.
	minScanShare = 0.25
)

// filesWithScans are exempt. "Large clusters" in docs/internals/benchmarking.md gives the reasons.
var filesWithScans = []string{
	"fsm/outage_list.go",
	"proxy/route/outage.go",
	"proxy/route/node_list.go", // periodic work, but only after a change, which is rarer in the small cluster
}

// A scalePair holds the small and the large cluster of a test. They run side by side, and both are
// counted over the same period. Periodic work therefore adds as many steps per item to one as to
// the other, however long an operation takes.
type scalePair struct {
	t            *testing.T
	small, large *scaleCluster
	sites        []string // the position of each counter in the sources
	peaks        []peak   // by site
}

// A peak is the operation in which a site of the large cluster took the most steps per item.
type peak struct {
	operation string
	steps     float64
}

type scaleCluster struct {
	*e2ekit.Cluster
	size     int    // number of workers or rules
	counters string // the file in which the replicas and the commands count their steps
}

// startScalePair starts both clusters, and checks their steps when the test ends. The health
// argument is that of scaleCluster.setHealth.
func startScalePair(t *testing.T, replicas int, health string) *scalePair {
	sites, err := buildInstrumented()
	if err != nil {
		t.Fatal(err)
	}
	start := func(size int) *scaleCluster {
		cluster := e2ekit.NewCluster(t, localcluster.Config{Replicas: replicas, Set: []string{"shared.limits.workers=0"}})
		c := &scaleCluster{Cluster: cluster, size: size, counters: filepath.Join(cluster.Dir, "counters")}
		c.Must(os.WriteFile(c.counters, make([]byte, 8*len(sites)), 0o600))
		for _, r := range c.Replicas {
			r.Command = c.enableCounting
		}
		c.StartAll()
		c.setHealth(health)
		return c
	}
	size := *largeSize
	t.Logf("figure: %-44s %9d %9d  ratio", "steps per worker or rule", size/sizeFactor, size)
	p := &scalePair{t: t, small: start(size / sizeFactor), large: start(size), sites: sites, peaks: make([]peak, len(sites))}
	t.Cleanup(p.checkGrowth)
	return p
}

func (p *scalePair) each(do func(*scaleCluster)) {
	do(p.small)
	do(p.large)
}

// compare counts an operation, which it runs in each cluster.
func (p *scalePair) compare(operation string, run func(*scaleCluster)) {
	p.t.Helper()
	p.compareTogether(operation, func() { p.each(run) })
}

// compareIdle counts a period in which nothing happens. The suffix describes the situation.
func (p *scalePair) compareIdle(suffix string) {
	p.t.Helper()
	p.compareTogether("two idle seconds"+suffix, func() { time.Sleep(2 * time.Second) })
}

// compareTogether logs the steps of an operation that run applies to both clusters, and records its
// peaks for checkGrowth.
func (p *scalePair) compareTogether(operation string, run func()) {
	p.t.Helper()
	smallBefore, largeBefore := p.small.readStepsPerItem(), p.large.readStepsPerItem()
	run()
	smallAfter, largeAfter := p.small.readStepsPerItem(), p.large.readStepsPerItem()

	var smallSum, largeSum float64
	for site := range p.sites {
		steps := largeAfter[site] - largeBefore[site]
		if steps > p.peaks[site].steps {
			p.peaks[site] = peak{operation, steps}
		}
		largeSum += steps
		smallSum += smallAfter[site] - smallBefore[site]
	}
	p.t.Logf("figure: %-44s %9.0f %9.0f  %5.2f", operation, smallSum, largeSum, largeSum/smallSum)
	if largeSum == 0 {
		p.t.Errorf("%s: no steps were counted", operation)
	}
}

// checkGrowth fails the test for each site that scans the items for each item. A limit for the sum
// of all sites would miss a cheap scan in an expensive operation.
//
// It compares the steps of the whole test, because a timer or a background task of one cluster can
// run during a later operation than that of the other.
func (p *scalePair) checkGrowth() {
	small, large := p.small.readStepsPerItem(), p.large.readStepsPerItem()
	minScanSteps := minScanShare * float64(p.large.size*len(p.large.Replicas))
	var largestGrowth float64
	for site, position := range p.sites {
		peak := p.peaks[site]
		file, _, _ := strings.Cut(position, ":")
		if peak.steps < minScanSteps || slices.Contains(filesWithScans, file) {
			continue
		}
		growth := large[site] / small[site]
		largestGrowth = max(largestGrowth, growth)
		if growth > maxGrowth {
			p.t.Errorf("%s: the steps per item grow from %.0f to %.0f, with %.0f in %q", position, small[site], large[site], peak.steps, peak.operation)
		}
	}
	p.t.Logf("figure: %-64s  %5.2f", "largest growth of a site with as many steps as a scan", largestGrowth)
}

// enableCounting makes a process add its steps to the counters of the cluster.
func (c *scaleCluster) enableCounting(cmd *exec.Cmd) {
	cmd.Env = append(cmd.Environ(), "SCALE_TEST_COUNTERS="+c.counters)
}

// readStepsPerItem returns the steps at each site so far, divided by the size of the cluster.
func (c *scaleCluster) readStepsPerItem() (steps []float64) {
	data, err := os.ReadFile(c.counters)
	c.Must(err)
	for counter := range slices.Chunk(data, 8) {
		total := binary.NativeEndian.Uint64(counter)
		steps = append(steps, float64(total)/float64(c.size))
	}
	return steps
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
	c.enableCounting(cmd)
	out, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState.ExitCode() != 3 {
		c.T.Fatalf("quorate %s: %v\n%s", strings.Join(args, " "), err, e2ekit.Tail(out, 10))
	}
	return string(out)
}

// ask runs a command against the first replica.
func (c *scaleCluster) ask(args ...string) string {
	return c.command(append(args, "--addr", c.Replicas[0].Admin)...)
}

// status returns the status of the first replica. It retries, because a request can time out on a
// busy host.
func (c *scaleCluster) status() (status *api.Status) {
	e2ekit.WaitFor(c.T, 2*e2ekit.Timeout, "the status", func() (err error) {
		status, err = c.TryStatus(0)
		return err
	})
	return status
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
		p.compare("quorate "+command+suffix, func(c *scaleCluster) { c.ask(strings.Fields(command)...) })
	}
}

// comparePages checks GET requests. For a console page, that is the rendering: the page takes its data
// from a cache, whose sources `quorate status` and `quorate workers` measure.
func (p *scalePair) comparePages(paths ...string) {
	for _, path := range paths {
		p.compare("GET "+path, func(c *scaleCluster) { c.get(path) })
	}
}

// compareRestart checks the work that all replicas do until they are ready.
func (p *scalePair) compareRestart() {
	p.each(func(c *scaleCluster) {
		for i := range c.Replicas {
			c.StopReplica(i)
		}
	})
	p.compare("restart", func(c *scaleCluster) {
		for i := range c.Replicas {
			c.StartReplica(i)
		}
		for i := range c.Replicas {
			e2ekit.WaitFor(p.t, e2ekit.Timeout, "the replica to be ready", func() error { return c.CheckReady(i) })
		}
	})
	p.each(func(c *scaleCluster) { // a replica can be ready before the election has ended
		e2ekit.WaitFor(p.t, e2ekit.Timeout, "a leader", func() error {
			if c.status().Cluster.Leader == "" {
				return errors.New("there is none")
			}
			return nil
		})
	})
}

func (p *scalePair) compareReplay() {
	for _, args := range [][]string{{"state"}, {"log"}, {"verify"}, {"diff", "5", "now"}} {
		p.compare("quorate replay "+args[0], func(c *scaleCluster) {
			c.command(slices.Concat([]string{"replay"}, args, []string{"--dir", c.Replicas[0].Dir})...)
		})
	}
}
