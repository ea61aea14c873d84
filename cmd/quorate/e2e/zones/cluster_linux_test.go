//go:build check

package zones

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
)

// The layouts give the zone of each replica.
var (
	twoPlusOne = []sitenet.Site{sitenet.DC1, sitenet.DC1, sitenet.DC2}
	threeZones = []sitenet.Site{sitenet.DC1, sitenet.DC2, sitenet.DC3}
)

// startZoneCluster starts a cluster whose sites are zones. The replicas of a zone must be adjacent in
// the layout.
func startZoneCluster(t *testing.T, layout []sitenet.Site, set ...string) *sitetest.Cluster {
	t.Helper()
	n := sitenet.New(t, sitenet.RoundTrip, slices.Compact(slices.Clone(layout))...)
	c := sitetest.NewCluster(t, n, layout, append(set, n.ZonesSetting())...)
	c.StartAll()
	return c
}

// trafficAddressesIn returns the addresses at which the clients of a zone arrive.
func trafficAddressesIn(c *sitetest.Cluster, s sitenet.Site) (addresses []string) {
	for _, r := range c.ReplicasIn(s) {
		addresses = append(addresses, r.Traffic)
	}
	return addresses
}

// mustRunCLI runs a quorate command against the first replica, and expects it to succeed.
func mustRunCLI(c *sitetest.Cluster, args ...string) {
	c.T.Helper()
	if code, stdout, stderr := c.RunCLI(0, args...); code != 0 {
		c.T.Fatalf("quorate %q: exit code %d:\n%s%s", args, code, stdout, stderr)
	}
}

// A mockWorker serves /shop on a host of its own, and lists the replicas of its zone.
type mockWorker struct {
	*localcluster.Worker
	cluster      *sitetest.Cluster
	host         *sitenet.Host
	name, domain string
}

// addMocks starts workers with names such as dc1-1, and waits until all replicas use them.
func addMocks(c *sitetest.Cluster, s sitenet.Site, count int) (workers []*mockWorker) {
	c.T.Helper()
	for i := range count {
		w := &mockWorker{cluster: c, host: c.Network.AddHost(s), name: fmt.Sprint(s.Name, "-", i+1)}
		w.start()
		workers = append(workers, w)
	}
	c.AwaitWorkersUp(namesOfMocks(workers)...)
	return workers
}

func namesOfMocks(workers []*mockWorker) (names []string) {
	for _, w := range workers {
		names = append(names, w.name)
	}
	return names
}

// start starts the worker without any sessions, and does not wait for its registration.
func (w *mockWorker) start() {
	w.host.Run(func() {
		w.Worker = e2ekit.NewWorker(w.cluster.T, localcluster.WorkerConfig{
			Name:         w.name,
			Contexts:     []string{"/shop"},
			Balancers:    sitetest.MCMPAddresses(w.cluster.ReplicasIn(w.host.Site)),
			Listen:       w.host.Address + ":8080",
			Registration: func(cfg *client.Config) { cfg.Node.Domain = w.domain },
			Dial: func(ctx context.Context, network, address string) (conn net.Conn, err error) {
				w.host.Run(func() { conn, err = new(net.Dialer).DialContext(ctx, network, address) })
				return conn, err
			},
		})
	})
	w.Register()
}

// stop shuts the worker down gracefully. Like a Tomcat, it also stops if a replica rejects its
// messages, as happens during an election.
func (w *mockWorker) stop() {
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	if err := w.Leave(ctx); err != nil {
		w.cluster.T.Logf("%s could not unregister: %v", w.name, err)
	}
}
