package raftnode

import (
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
)

// A siteCluster is a testCluster with one host for each replica, so that links can be cut.
type siteCluster struct {
	*testCluster
	net *memnet.Network
}

// hostOfReplica returns the IP address of a replica with a name from lb1 to lb9.
func hostOfReplica(name string) string { return "10.0.0." + name[len("lb"):] }

func newSiteCluster(t *testing.T, change func(*Config)) *siteCluster {
	net := memnet.New(time.Millisecond)
	return &siteCluster{net: net, testCluster: newTestCluster(t, func(c *Config) {
		host := hostOfReplica(c.Name)
		c.Network, c.Listen = net.Process(host), host+":7300"
		if change != nil {
			change(c)
		}
	})}
}

// cut silently blocks the links between one replica and the others.
func (c *siteCluster) cut(r *testReplica, others ...*testReplica) (heal func()) {
	var links []memnet.Link
	for _, other := range others {
		links = append(links, memnet.Between(hostOfReplica(r.name), hostOfReplica(other.name), 0)...)
	}
	c.net.Cut(links...)
	return func() { c.net.Heal(links...) }
}
