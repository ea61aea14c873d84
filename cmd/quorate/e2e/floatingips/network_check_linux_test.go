//go:build check

package floatingips

import (
	"fmt"
	"math"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// The switch port of a standby passes no frames for 0.2 to 10 s, 50 times, while its carrier stays
// up. The holder keeps the addresses and its busy connections. Afterward, a crash of the holder
// interrupts the service for less than a second, which assumes an otherwise idle machine.
func TestCheckFloatingIPStandbyGaps(t *testing.T) {
	testenv.SkipIfShort(t)
	const (
		clusters, gaps = 5, 50
		minGap, maxGap = 200 * time.Millisecond, 10 * time.Second
	)
	for cluster := range clusters {
		t.Run(fmt.Sprint("cluster", cluster+1), func(t *testing.T) {
			t.Parallel()
			if !e2ekit.RunInNamespaces(t) {
				return
			}
			c := startSharedAddressCluster(t, byQuorate)
			holder := c.settle()
			acquisitions := c.acquisitions()
			var loads [2]*loadgen.Load
			for family, address := range e2ekit.SharedAddresses {
				loads[family] = loadgen.Start(t, loadgen.Config{
					Targets: []string{net.JoinHostPort(address, "8080")}, Clients: 1, Rate: 100, Visit: loadgen.Get("/shop/plain"),
				})
				loads[family].WaitRequests(2)
			}
			for i := cluster; i < gaps; i += clusters {
				// The steps are logarithmic, because most of the agent's timers are short.
				gap := time.Duration(float64(minGap) * math.Pow(float64(maxGap/minGap), float64(i)/(gaps-1)))
				standby := c.Replicas[(holder+1+i%2)%3].Name
				c.RunIP("link set %s nomaster", standby)
				time.Sleep(gap)
				c.RunIP("link set %s master lan", standby)
				time.Sleep(2 * time.Second) // a standby does harm when it returns
				c.AwaitHealthy(0, 1, 2)
				if n := c.acquisitions() - acquisitions; n > 0 {
					t.Fatalf("%d acquisitions after a gap of %s at %s; the holders are %v", n, gap, standby, c.Holders())
				}
			}
			for family, load := range loads {
				requests := load.Stop()
				if n := len(requests.Where(func(r loadgen.Record) bool { return !r.Reused })); n != 1 {
					t.Errorf("%s: the client needed %d connections, want 1", addressFamilies[family], n)
				}
				t.Logf("figure: %s: %d responses on one connection during %d gaps", addressFamilies[family], len(requests), gaps/clusters)
			}
			for family, clients := range c.observe(func() {
				time.Sleep(100 * time.Millisecond)
				c.KillReplica(holder)
				time.Sleep(faultDuration)
			}) {
				t.Logf("figure: %s: an outage of %s after a crash", addressFamilies[family], clients.Outage.Round(time.Millisecond))
				if clients.Outage >= time.Second {
					t.Errorf("%s: the failover took %s, want less than a second", addressFamilies[family], clients.Outage)
				}
			}
		})
	}
}

// The addresses are on a network that carries no cluster traffic, and whose switch returns broadcasts
// to their sender. They leave each holder that loses this network, and the status names those replicas.
func TestCheckFloatingIPClientNetwork(t *testing.T) {
	t.Parallel()
	if !e2ekit.RunInNamespaces(t) {
		return
	}
	c := startSharedAddressCluster(t, byQuorate)
	c.settle()
	c.RunIP("link add name front address 02:00:00:00:01:fe up type bridge")
	c.RunIP("addr add 203.0.113.254/24 dev front")
	c.RunIP("addr add 2001:db8:1::254/64 dev front nodad")
	for i, r := range c.Replicas {
		c.RunIP("link add name front-%s master front up type veth peer name eth1 netns %[1]s", r.Name)
		c.RunIP("link set front-%s type bridge_slave hairpin on", r.Name)
		c.RunIP("netns exec %s sysctl -q -w net.ipv6.conf.eth1.accept_dad=0", r.Name)
		c.RunIP("-n %s addr add 203.0.113.%d/24 dev eth1", r.Name, i+1)
		c.RunIP("-n %s addr add 2001:db8:1::%d/64 dev eth1 nodad", r.Name, i+1)
		c.RunIP("-n %s link set eth1 up", r.Name)
	}
	addresses := []string{"203.0.113.10", "2001:db8:1::10"}
	file := filepath.Join(c.Dir, "shared.yaml")
	c.WriteFile(file, fmt.Sprintf("shared: {floating_ips: [%q, %q]}", addresses[0], addresses[1]))
	c.mustRunCLI(0, "config", "apply", file)

	// await waits until both addresses are served, and the status reports exactly the given replicas.
	await := func(cutOff ...string) (status *api.Status) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, fmt.Sprint("service without ", cutOff), func() error {
			for _, address := range addresses {
				if err := requestOnce(&net.Dialer{Timeout: 200 * time.Millisecond}, net.JoinHostPort(address, "8080")); err != nil {
					return err
				}
			}
			status = c.Status(0)
			var reported []string
			for _, p := range status.Problems {
				if p.Code == problem.FloatingIPUnusable && strings.Contains(p.Detail, "the holder is unreachable on eth1") {
					reported = append(reported, p.Replica)
				} else if strings.HasPrefix(p.Code, "floating_ip_") {
					return fmt.Errorf("the problems are %s", localcluster.Problems(status.Problems))
				}
			}
			if want := slices.Repeat(cutOff, len(addresses)); !slices.Equal(slices.Sorted(slices.Values(reported)), slices.Sorted(slices.Values(want))) {
				return fmt.Errorf("the problems are %s", localcluster.Problems(status.Problems))
			}
			return nil
		})
		return status
	}
	var cutOff []string
	for range 2 { // the second time, only one standby is left
		holder := await(cutOff...).FloatingIPs[len(cutOff)].Holder
		cutOff = append(cutOff, holder)
		c.RunIP("link set front-%s nomaster", holder)
	}
	await(cutOff...)
	for _, name := range cutOff {
		c.RunIP("link set front-%s master front", name)
	}
	await()
}
