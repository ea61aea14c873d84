// Package localcluster runs replicas, workers and clients on the local host. It starts, kills and
// freezes them, and queries their status. The demo, the end-to-end tests, the benchmarks and
// jepsen-lite use it.
//
//	c, err := localcluster.New(localcluster.Config{Program: "bin/quorate", Dir: dir, Replicas: 3})
//	defer c.Close()
//	err = c.Start(ctx)                    // waits until all replicas are healthy
//	w, err := localcluster.NewWorker(...) // a web server that can register itself
//	u := localcluster.StartUsers(...)     // sends requests and checks the responses
//	err = c.Replicas[0].Kill()
//
// A replica keeps its addresses and its data directory across restarts.
package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/raftnode"
)

// Config describes the replicas of a Cluster.
type Config struct {
	Program  string   // path of the quorate binary
	Dir      string   // directory for the files of all replicas
	Replicas int      // number of replicas; a single replica runs standalone
	Set      []string // KEY=VALUE settings, passed to every replica with --set

	Network Network // carries the traffic between replicas; if nil, they connect directly

	UsualPorts bool          // number the ports upward from 8080, 6666 and 7303 (the demo has 7302), if those are free
	HTTP2      bool          // also accept cleartext HTTP/2 from clients
	TCP        []string      // balancers for which each replica has a TCP listener
	LogFormat  string        // default json
	Drain      time.Duration // replica.drain_timeout; default 20 s
}

// A Network carries the traffic of replicas and workers. Tests use test/faultnet to inject faults.
type Network interface {
	AddGate(r *Replica) error                        // relays the connections to r's cluster and gossip ports
	Listen(l net.Listener, name string) net.Listener // relays the connections to the named worker
}

// Cluster is a set of local replicas.
type Cluster struct {
	Config
	Replicas []*Replica
	Secret   string   // path of the cluster secret file
	Join     []string // gossip addresses that new replicas join
}

// New writes the configuration files for a cluster, without starting it. It keeps an existing
// secret in conf.Dir.
func New(conf Config) (*Cluster, error) {
	conf.LogFormat = cmp.Or(conf.LogFormat, "json")
	conf.Drain = cmp.Or(conf.Drain, 20*time.Second)
	c := &Cluster{Config: conf, Secret: filepath.Join(conf.Dir, "secret")}
	if _, err := os.Stat(c.Secret); errors.Is(err, os.ErrNotExist) {
		if err := os.WriteFile(c.Secret, []byte(raftnode.NewSecret().Text()+"\n"), 0o600); err != nil {
			return nil, err
		}
	}
	for i := range conf.Replicas {
		r, err := c.newReplica("lb" + strconv.Itoa(i+1))
		if err != nil {
			return nil, err
		}
		c.Join = append(c.Join, r.AdvertisedAddress(r.Gossip))
	}
	for _, r := range c.Replicas {
		section := ""
		if conf.Replicas > 1 {
			section = fmt.Sprintf("  bootstrap_expect: %d\n", conf.Replicas)
		}
		if err := c.Configure(r, section); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Add prepares an additional replica, which can join the cluster but not bootstrap it.
func (c *Cluster) Add(name string) (*Replica, error) {
	r, err := c.newReplica(name)
	if err != nil {
		return nil, err
	}
	return r, c.Configure(r, "  # no bootstrap_expect\n")
}

// newReplica allocates the addresses and file names of a replica.
func (c *Cluster) newReplica(name string) (*Replica, error) {
	file := func(end string) string { return filepath.Join(c.Dir, name+end) }
	r := &Replica{Name: name, Dir: file(""), File: file(".yaml"), Log: file(".log"), AccessLog: file("-access.log"), cluster: c}
	traffic, mcmp, admin := 0, 0, 0
	if n := len(c.Replicas); c.UsualPorts {
		traffic, mcmp, admin = 8080+n, 6666+n, 7303+n
	}
	for _, a := range []struct {
		address *string
		wanted  int
	}{{&r.Traffic, traffic}, {&r.MCMP, mcmp}, {&r.Admin, admin}, {&r.Cluster, 0}, {&r.Gossip, 0}} {
		var err error
		if *a.address, err = FreeAddress(a.wanted); err != nil {
			return nil, err
		}
	}
	r.TCP = map[string]string{}
	for _, balancer := range c.TCP {
		address, err := FreeAddress(0)
		if err != nil {
			return nil, err
		}
		r.TCP[balancer] = address
	}
	if c.Network != nil {
		if err := c.Network.AddGate(r); err != nil {
			return nil, err
		}
	}
	c.Replicas = append(c.Replicas, r)
	return r, nil
}

// Configure writes the configuration file of r. The section argument holds additional lines for the
// file's cluster section. If it is empty, the file gets no cluster section and r runs standalone.
func (c *Cluster) Configure(r *Replica, section string) error {
	traffic := strconv.Quote(r.Traffic)
	if c.HTTP2 {
		traffic = "{address: " + traffic + ", protocols: [http/1.1, h2]}"
	}
	for _, balancer := range c.TCP {
		traffic += fmt.Sprintf(", {address: %q, balancer: %s}", r.TCP[balancer], balancer)
	}
	text := fmt.Sprintf(`replica:
  name: %s
  data_dir: %q
  drain_timeout: %s
traffic:
  listeners: [%s]
mcmp:
  listeners: ["%s"]
admin:
  address: "%s"
log:
  format: %s
access_log:
  output: %q
`, r.Name, r.Dir, c.Drain, traffic, r.MCMP, r.Admin, c.LogFormat, r.AccessLog)
	if section != "" {
		text += fmt.Sprintf("cluster:\n  address: %q\n  gossip_address: %q\n  join: [\"%s\"]\n  secret_file: %q\n%s",
			r.Cluster, r.Gossip, strings.Join(c.Join, `", "`), c.Secret, section)
		if r.AdvertisedHost != "" {
			text += fmt.Sprintf("  advertise_address: %s\n", r.AdvertisedHost)
		}
	}
	return os.WriteFile(r.File, []byte(text), 0o600)
}

// Start starts every replica and waits until all are healthy.
func (c *Cluster) Start(ctx context.Context) error {
	for _, r := range c.Replicas {
		if err := r.Start(); err != nil {
			return err
		}
	}
	return c.WaitHealthy(ctx, c.Replicas...)
}

// Close kills all running replicas.
func (c *Cluster) Close() error {
	var errs []error
	for _, r := range c.Replicas {
		if r.Running() {
			errs = append(errs, r.Kill())
		}
	}
	controlClient.CloseIdleConnections()
	return errors.Join(errs...)
}

// Running returns the replicas that are running.
func (c *Cluster) Running() (all []*Replica) {
	for _, r := range c.Replicas {
		if r.Running() {
			all = append(all, r)
		}
	}
	return all
}

// Named returns the replica with the given name, or nil.
func (c *Cluster) Named(name string) *Replica {
	for _, r := range c.Replicas {
		if r.Name == name {
			return r
		}
	}
	return nil
}

// WaitHealthy waits until each of the replicas is ready and reports no cluster problem.
func (c *Cluster) WaitHealthy(ctx context.Context, replicas ...*Replica) error {
	for _, r := range replicas {
		p := r.Process()
		if p == nil {
			return fmt.Errorf("%s was never started", r.Name)
		}
		if err := p.Await(ctx, r.Name+" to be healthy", func() error { return r.checkHealthy(ctx) }); err != nil {
			return err
		}
	}
	return nil
}

// Leader waits until all running replicas report the same leader, and returns it.
func (c *Cluster) Leader(ctx context.Context) (leader *Replica, err error) {
	err = Wait(ctx, "one leader", func() (err error) {
		leader, err = c.LeaderOf(ctx, c.Running()...)
		return err
	})
	return leader, err
}

// LeaderOf returns the leader that all the given replicas currently report, or an error if they do
// not agree on one.
func (c *Cluster) LeaderOf(ctx context.Context, replicas ...*Replica) (leader *Replica, err error) {
	for _, r := range replicas {
		s, err := r.Status(ctx)
		if err != nil {
			return nil, err
		}
		named := c.Named(s.Cluster.Leader)
		if named == nil || (leader != nil && named != leader) {
			return nil, fmt.Errorf("%s reports %q as the leader", r.Name, s.Cluster.Leader)
		}
		leader = named
	}
	if leader == nil {
		return nil, errors.New("no replica is running")
	}
	return leader, nil
}
