//go:build check || soak

package floatingips

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// The programs that can keep an address on one of the replicas.
const (
	byQuorate    = "quorate"
	byKeepalived = "keepalived"
)

var (
	addressManagers = []string{byQuorate, byKeepalived}
	addressFamilies = [2]string{"IPv4", "IPv6"}
)

// guideBlock returns the code block of the guide "One address for clients" that starts with prefix.
func guideBlock(t testing.TB, prefix string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs", "floating-ips.md"))
	if err != nil {
		t.Fatal(err)
	}
	for i, part := range strings.Split(string(page), "```") {
		if _, block, _ := strings.Cut(part, "\n"); i%2 == 1 && strings.HasPrefix(block, prefix) {
			return block
		}
	}
	t.Fatalf("the guide has no code block that starts with %q", prefix)
	return ""
}

// startWithWorker starts the replicas and a worker for /shop. arrived can be nil.
func startWithWorker(m *e2ekit.Machines, arrived func(*http.Request) func()) {
	m.T.Helper()
	m.SetDNS(true)
	m.StartAll()
	_, balancers := m.Addresses()
	e2ekit.NewWorker(m.T, localcluster.WorkerConfig{
		Name: "w1", Contexts: []string{"/shop"}, Balancers: balancers, Listen: "192.0.2.254:0", Arrived: arrived,
	}).Register()
	m.AwaitWorkersUp("w1")
}

// startDaemon runs a command until the test ends. A failed test prints the end of its output.
func startDaemon(m *e2ekit.Machines, name string, command ...string) {
	m.T.Helper()
	p, err := localcluster.Start(exec.Command(command[0], command[1:]...), filepath.Join(m.Dir, name+".log"))
	m.Must(err)
	m.T.Cleanup(func() {
		if m.T.Failed() {
			m.T.Logf("the end of the output of %s:\n%s", name, p.Said(15))
		}
		m.Must(p.Kill())
	})
}

// A sharedAddressCluster is three hosts, one of which holds both e2ekit.SharedAddresses.
type sharedAddressCluster struct {
	*e2ekit.Machines
	manager string
}

// startSharedAddressCluster must be called in namespaces of the test's own.
func startSharedAddressCluster(t *testing.T, manager string) *sharedAddressCluster {
	t.Helper()
	c := &sharedAddressCluster{e2ekit.NewMachines(t), manager}
	c.RunIP("addr add 2001:db8::254/64 dev lan nodad")
	for i, r := range c.Replicas {
		c.RunIP("-n %s addr add 2001:db8::%d/64 dev eth0 nodad", r.Name, i+1)
	}
	if manager == byQuorate {
		c.Set = append(c.Set, "shared.floating_ips="+strings.Join(e2ekit.SharedAddresses[:], ","))
	}
	startWithWorker(c.Machines, nil)
	if manager == byKeepalived {
		for _, r := range c.Replicas {
			name := r.Name + "-keepalived"
			base := filepath.Join(c.Dir, name)
			c.WriteFile(base+".conf", guideBlock(t, "global_defs"))
			startDaemon(c.Machines, name, "nsenter", "--net=/run/netns/"+r.Name, "/usr/sbin/keepalived", "--vrrp", "--dont-fork",
				"--log-console", "--no-syslog", "--use-file", base+".conf", "--pid", base+".pid", "--vrrp_pid", base+"-vrrp.pid")
		}
	}
	return c
}

// settle waits until the cluster is healthy and one host serves both addresses, and returns that host.
func (c *sharedAddressCluster) settle() (holder int) {
	c.T.Helper()
	c.AwaitHealthy(0, 1, 2)
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "one holder of both addresses", func() error {
		time.Sleep(200 * time.Millisecond) // each attempt starts several processes
		hosts := c.Holders()
		if len(hosts[0]) != 1 || len(hosts[1]) != 1 {
			return fmt.Errorf("the holders are %v", hosts)
		}
		if holder = hosts[0][0]; hosts[1][0] != holder {
			if c.manager == byQuorate { // quorate spreads the addresses over the replicas
				c.RunCLI(holder, "floating-ips", "move", e2ekit.SharedAddresses[1], c.Replicas[holder].Name)
			}
			return fmt.Errorf("the holders are %v", hosts)
		}
		for _, address := range e2ekit.SharedAddresses {
			if err := requestOnce(new(net.Dialer), net.JoinHostPort(address, "8080")); err != nil {
				return err
			}
		}
		return nil
	})
	return holder
}

// acquisitions returns how often a host has acquired an address so far.
func (c *sharedAddressCluster) acquisitions() int {
	if c.manager == byKeepalived {
		return c.CountInLogs("-keepalived.log", "Entering MASTER STATE")
	}
	return c.Acquisitions()
}

// connectingTimeout allows for retransmitted SYNs.
const connectingTimeout = 5 * time.Second

// requestOnce sends a request on a new connection.
func requestOnce(dialer *net.Dialer, address string) error {
	client := loadgen.NewClient(loadgen.Config{Dialer: dialer, Fresh: true, Timeout: connectingTimeout})
	return client.SendTo(address, loadgen.Request{Path: "/shop/plain"}).Err
}

// clientStats is what the clients of one address observed.
type clientStats struct {
	Requests, Failed int
	FirstError       string
	Outage           time.Duration // the longest time without a successful response
	Slowest          time.Duration // the longest successful request
}

// connectingLoad opens a connection to address every 10 ms, without waiting for earlier requests.
func connectingLoad(dialer *net.Dialer, address string) loadgen.Config {
	return loadgen.Config{
		Targets: []string{address}, Rate: 100, Dialer: dialer, Fresh: true, Timeout: connectingTimeout, Visit: loadgen.Get("/shop/plain"),
	}
}

// startConnecting measures the outages of an address. The returned function stops it and waits for
// the requests in flight.
func startConnecting(t testing.TB, address string) (stop func() clientStats) {
	cfg := connectingLoad(new(net.Dialer), address)
	cfg.MayFail = true
	began, load := time.Now(), loadgen.Start(t, cfg)
	return func() clientStats {
		end := time.Now()
		requests := load.Stop()
		served, failed := requests.Served(), requests.Failed()
		stats := clientStats{Requests: len(requests), Failed: len(failed), Slowest: served.Slowest()}
		if len(failed) > 0 {
			stats.FirstError = failed[0].String()
		}
		successes := []time.Time{began, end}
		for _, r := range served {
			successes = append(successes, r.Sent.Add(r.Took))
		}
		successes = slices.DeleteFunc(successes, end.Before)
		slices.SortFunc(successes, time.Time.Compare)
		for i := range successes[1:] {
			stats.Outage = max(stats.Outage, successes[i+1].Sub(successes[i]))
		}
		return stats
	}
}

// observe runs f while clients connect to both addresses.
func (c *sharedAddressCluster) observe(f func()) (stats [2]clientStats) {
	var stops [2]func() clientStats
	for family, address := range e2ekit.SharedAddresses {
		stops[family] = startConnecting(c.T, net.JoinHostPort(address, "8080"))
	}
	f()
	var stopped sync.WaitGroup
	for family, stop := range stops {
		stopped.Go(func() { stats[family] = stop() })
	}
	stopped.Wait()
	return stats
}
