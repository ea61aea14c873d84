//go:build check

package floatingips

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// faultDuration is how long a fault lasts. It includes the expiry of the address on a crashed holder.
const faultDuration = 4 * time.Second

// An addressFault is a row of the comparison between floating IP addresses and keepalived.
type addressFault struct {
	name        string
	leader      bool // the holder is the Raft leader; otherwise it is a follower
	quorateOnly bool // keepalived has no equivalent, or does not depend on the leader
	inject      func(c *sharedAddressCluster, holder int, result *faultResult)

	// The requirements for quorate.
	planned       bool          // no request fails
	asKeepalived  bool          // the median outage is no longer than with keepalived
	outage, yield time.Duration // upper limits, if not zero
}

var addressFaults = []addressFault{
	{name: "graceful stop", planned: true, inject: func(c *sharedAddressCluster, holder int, _ *faultResult) {
		c.StopReplica(holder)
		time.Sleep(time.Second)
		c.StartReplica(holder)
	}},
	{name: "restart", leader: true, planned: true, inject: func(c *sharedAddressCluster, holder int, _ *faultResult) {
		c.Restart(holder)
	}},
	{name: "move", quorateOnly: true, planned: true, inject: func(c *sharedAddressCluster, holder int, _ *faultResult) {
		for _, address := range e2ekit.SharedAddresses {
			c.mustRunCLI(holder, "floating-ips", "move", address, c.Replicas[(holder+1)%3].Name)
		}
	}},
	{name: "rolling restart", planned: true, inject: func(c *sharedAddressCluster, holder int, _ *faultResult) {
		for i := range 3 {
			c.Restart((holder + i) % 3)
		}
	}},
	{name: "kill -9", asKeepalived: true, inject: killHolder},
	{name: "kill -9, leader", leader: true, quorateOnly: true, outage: 2 * time.Second, inject: killHolder},
	{name: "link loss", asKeepalived: true, inject: unplugHolder},
	{name: "link loss, leader", leader: true, quorateOnly: true, outage: 2 * time.Second, inject: unplugHolder},
	{name: "partition", yield: 5 * time.Second, inject: partitionHolder},
	{name: "partition, leader", leader: true, quorateOnly: true, yield: 5 * time.Second, inject: partitionHolder},
	{name: "two of three killed", outage: 3 * time.Second, inject: func(c *sharedAddressCluster, holder int, _ *faultResult) {
		c.killForAWhile(holder, (holder+1+rand.N(2))%3)
	}},
}

func killHolder(c *sharedAddressCluster, holder int, _ *faultResult) { c.killForAWhile(holder) }

func (c *sharedAddressCluster) killForAWhile(replicas ...int) {
	for _, i := range replicas {
		c.KillReplica(i)
	}
	time.Sleep(faultDuration)
	for _, i := range replicas {
		c.StartReplica(i)
	}
}

func unplugHolder(c *sharedAddressCluster, holder int, _ *faultResult) {
	c.RunIP("link set %s down", c.Replicas[holder].Name)
	time.Sleep(faultDuration)
	c.RunIP("link set %s up", c.Replicas[holder].Name)
}

// neverYields is how long partitionHolder waits for the holder to give up the addresses.
const neverYields = 7 * time.Second

// partitionHolder silently drops the unicast packets between the holder and the other replicas, by
// sending them to a MAC address that no host has. Clients, ARP, NDP and VRRP are unaffected.
func partitionHolder(c *sharedAddressCluster, holder int, result *faultResult) {
	forEachDirection := func(format string) {
		for _, other := range []int{(holder + 1) % 3, (holder + 2) % 3} {
			c.RunIP(format, c.Replicas[holder].Name, c.IPs[other])
			c.RunIP(format, c.Replicas[other].Name, c.IPs[holder])
		}
	}
	start := time.Now()
	forEachDirection("-n %s neigh replace %s dev eth0 lladdr 02:00:00:00:00:99 nud permanent")
	result.Yield = [2]time.Duration{neverYields, neverYields}
	for time.Since(start) < neverYields && slices.Contains(result.Yield[:], neverYields) {
		time.Sleep(100 * time.Millisecond)
		for family, hosts := range c.Holders() {
			if len(hosts) == 1 && hosts[0] != holder {
				result.Yield[family] = min(result.Yield[family], time.Since(start))
			}
		}
	}
	forEachDirection("-n %s neigh del %s dev eth0")
}

func (c *sharedAddressCluster) mustRunCLI(i int, args ...string) {
	c.T.Helper()
	if code, stdout, stderr := c.RunCLI(i, args...); code != 0 {
		c.T.Fatalf("quorate %s: exit code %d: %s%s", strings.Join(args, " "), code, stdout, stderr)
	}
}

// A faultResult is one measurement of one fault, for IPv4 and IPv6.
type faultResult struct {
	Manager, Fault string
	Clients        [2]clientStats
	Yield          [2]time.Duration // until only another host had the address; measured for partitions
}

const resultPrefix = "result: "

// measureFaults injects every fault into one cluster, and prints the results for the parent process.
// A measurement also covers the recovery from the fault.
func measureFaults(t *testing.T, manager string) {
	c := startSharedAddressCluster(t, manager)
	for _, fault := range addressFaults {
		if fault.quorateOnly && manager != byQuorate {
			continue
		}
		holder := c.settle()
		if manager == byQuorate && fault.leader != (c.LeaderIndex() == holder) {
			leader := holder
			if !fault.leader {
				leader = (holder + 1) % 3
			}
			c.mustRunCLI(holder, "replicas", "transfer", c.Replicas[leader].Name)
		}
		// Let keepalived's readiness check recover, and vary the phase of the fault relative to all timers.
		time.Sleep(2*time.Second + rand.N(time.Second))
		holder = c.settle()
		result := faultResult{Manager: manager, Fault: fault.name}
		result.Clients = c.observe(func() {
			time.Sleep(100 * time.Millisecond)
			fault.inject(c, holder, &result)
			c.AwaitHealthy(0, 1, 2)
			time.Sleep(time.Second)
		})
		line, err := json.Marshal(result)
		c.Must(err)
		fmt.Printf("%s%s\n", resultPrefix, line)
	}
}

// Floating IP addresses and keepalived, configured as in the manual, face the same faults while
// clients open a connection every 10 ms. Every run has its own cluster and network namespaces.
// QUORATE_RUNS sets the number of runs. The time limits assume an otherwise idle machine.
func TestCheckFloatingIPAgainstKeepalived(t *testing.T) {
	t.Parallel()
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("QUORATE_RUNS"), testenv.IfShort("1", "2")))
	if err != nil || runs < 1 {
		t.Fatalf("QUORATE_RUNS is %q, want a positive number", os.Getenv("QUORATE_RUNS"))
	}
	var mu sync.Mutex
	var results []faultResult
	if !e2ekit.InNamespaces() {
		t.Cleanup(func() { reportFaults(t, results) }) // runs after the parallel subtests
	}
	for run := range runs {
		for _, manager := range addressManagers {
			t.Run(fmt.Sprint(manager, run+1), func(t *testing.T) {
				t.Parallel()
				if e2ekit.InNamespaces() {
					measureFaults(t, manager)
					return
				}
				output := e2ekit.OutputInNamespaces(t, 10*time.Minute)
				if t.Failed() {
					t.Log(output)
				}
				mu.Lock()
				defer mu.Unlock()
				for line := range strings.Lines(output) {
					if text, ok := strings.CutPrefix(line, resultPrefix); ok {
						var result faultResult
						if err := json.Unmarshal([]byte(text), &result); err != nil {
							t.Fatal(err)
						}
						results = append(results, result)
					}
				}
			})
		}
	}
}

// A spread summarizes one figure over all runs.
type spread[T cmp.Ordered] struct{ median, worst T }

func spreadOf[T cmp.Ordered](values []T) spread[T] {
	slices.Sort(values)
	return spread[T]{values[len(values)/2], values[len(values)-1]}
}

func (s spread[T]) String() string { return fmt.Sprint(s.median, " / ", s.worst) }

// A faultSummary covers all runs of one manager, fault and address family.
type faultSummary struct {
	runs                   int
	failed                 spread[int]
	outage, slowest, yield spread[time.Duration]
	anError                string
}

func summarizeFault(results []faultResult, manager, fault string, family int) (s faultSummary) {
	var failed []int
	var outage, slowest, yield []time.Duration
	for _, r := range results {
		if clients := r.Clients[family]; r.Manager == manager && r.Fault == fault {
			failed, s.anError = append(failed, clients.Failed), cmp.Or(s.anError, clients.FirstError)
			outage = append(outage, clients.Outage.Round(time.Millisecond))
			slowest = append(slowest, clients.Slowest.Round(time.Millisecond))
			yield = append(yield, r.Yield[family].Round(time.Millisecond))
		}
	}
	if len(failed) == 0 {
		return s
	}
	return faultSummary{len(failed), spreadOf(failed), spreadOf(outage), spreadOf(slowest), spreadOf(yield), s.anError}
}

// reportFaults prints the comparison and checks quorate's figures.
func reportFaults(t *testing.T, results []faultResult) {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "FAULT\tFAMILY\tMANAGER\tRUNS\tFAILED REQUESTS\tOUTAGE\tSLOWEST REQUEST\tYIELDS AFTER")
	for _, fault := range addressFaults {
		for family, familyName := range addressFamilies {
			own, other := summarizeFault(results, byQuorate, fault.name, family), summarizeFault(results, byKeepalived, fault.name, family)
			for i, s := range []faultSummary{own, other} {
				yield := "-"
				if s.yield.median == neverYields {
					yield = "never"
				} else if fault.yield > 0 {
					yield = s.yield.String()
				}
				if s.runs > 0 {
					fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s\t%s\t%s\t%s\n", fault.name, familyName, addressManagers[i], s.runs, s.failed, s.outage, s.slowest, yield)
				}
			}
			switch row := fault.name + ", " + familyName; {
			case own.runs == 0 || (fault.asKeepalived && other.runs == 0):
				t.Errorf("%s: no measurement", row)
			case fault.planned && own.failed.worst > 0:
				t.Errorf("%s: up to %d requests failed, for example: %s", row, own.failed.worst, own.anError)
			case fault.asKeepalived && own.outage.median > other.outage.median:
				t.Errorf("%s: the median outage is %s, but only %s with keepalived", row, own.outage.median, other.outage.median)
			case fault.outage > 0 && own.outage.worst > fault.outage:
				t.Errorf("%s: an outage of %s, want at most %s", row, own.outage.worst, fault.outage)
			case own.yield.worst > fault.yield:
				t.Errorf("%s: the holder kept the address for %s, want at most %s", row, own.yield.worst, fault.yield)
			}
		}
	}
	table.Flush()
	t.Logf("figure: median / worst\n%s", &text)
}
