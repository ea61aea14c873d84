package sitenet

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// ZonesSetting returns the argument of NewCluster that makes each site a zone.
func (n *Network) ZonesSetting() string {
	var lines []string
	for i, s := range n.sites {
		lines = append(lines, fmt.Sprintf("shared.zones[%d].name=%s", i, s.Name), fmt.Sprintf("shared.zones[%d].networks=%s", i, s.Subnet()))
	}
	return strings.Join(lines, "\n")
}

// A Cluster has each replica on a host of its own, with the default ports.
type Cluster struct {
	*e2ekit.Cluster
	Hosts []*Host // the host of each replica
}

// NewCluster configures one replica for each element of sites, and starts none. The first three
// bootstrap the cluster, and the others join it. Each line of the settings has the form KEY=VALUE.
func (n *Network) NewCluster(sites []Site, settings ...string) *Cluster {
	n.t.Helper()
	var subnets []string
	for _, s := range n.sites {
		subnets = append(subnets, s.Subnet())
	}
	allowed := strings.Join(subnets, ",")
	set := []string{"admin.allowed_cidrs=" + allowed, "mcmp.allowed_cidrs=" + allowed}
	for _, lines := range settings {
		set = append(set, strings.Split(lines, "\n")...)
	}
	c := &Cluster{Cluster: e2ekit.NewCluster(n.t, localcluster.Config{Replicas: len(sites), Set: set})}
	c.Join = nil
	for _, s := range sites {
		h := n.AddHost(s)
		c.Hosts, c.Join = append(c.Hosts, h), append(c.Join, h.Address+":7301")
	}
	for i, r := range c.Replicas {
		at := c.Hosts[i].Address
		r.Traffic, r.MCMP, r.Admin, r.Cluster, r.Gossip = at+":8080", at+":6666", at+":7302", at+":7300", at+":7301"
		if i < 3 {
			c.WriteConfig(r, "  bootstrap_expect: 3\n")
		} else {
			c.WriteConfig(r, "  # no bootstrap_expect\n")
		}
	}
	return c
}

// StartReplica starts replica i on its host, without waiting for it.
func (c *Cluster) StartReplica(i int) {
	c.T.Helper()
	c.Hosts[i].Run(func() { c.Cluster.StartReplica(i) })
}

// StartAll starts every replica and waits until all are healthy.
func (c *Cluster) StartAll() {
	c.T.Helper()
	var all []int
	for i := range c.Replicas {
		c.StartReplica(i)
		all = append(all, i)
	}
	c.AwaitHealthy(all...)
}

// ReplicasIn returns the replicas of a site.
func (c *Cluster) ReplicasIn(s Site) (replicas []*localcluster.Replica) {
	for i, r := range c.Replicas {
		if c.Hosts[i].Site == s {
			replicas = append(replicas, r)
		}
	}
	return replicas
}
