// Package localcluster runs replicas, workers and users on this machine: it starts, kills and
// freezes them, makes trouble on the network between them, and asks them how they are. The demo, the
// end-to-end tests, the benchmarks and jepsen-lite use it.
//
//	c, err := localcluster.New(localcluster.Config{Program: "bin/quorate", Dir: dir, Replicas: 3})
//	defer c.Close()
//	err = c.Start(ctx)                        all run, are healthy and know each other
//	w, err := localcluster.NewWorker(...)     a web server that registers itself
//	u := localcluster.StartUsers(...)         requests, and a judgement of the answers
//	err = c.Replicas[0].Kill()
//
// A replica keeps its addresses and its folder from one start to the next.
package localcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/raftnode"
)

// Config says which replicas to prepare.
type Config struct {
	Program  string   // quorate
	Dir      string   // for the files of all replicas
	Replicas int      // a single one gets no section cluster
	Set      []string // KEY=VALUE, given to every replica as --set

	Network *Network // carries what the replicas say to each other; nil: nothing stands between them

	UsualPorts bool          // those of the documentation where they are free: 8080, 6666, 7302, and the next ones
	HTTP2      bool          // users may speak it, too; without TLS
	LogFormat  string        // default json
	Drain      time.Duration // replica.drain_timeout; default 20 s
}

// Cluster is the replicas of one Config.
type Cluster struct {
	Config
	Replicas []*Replica
	Secret   string   // the file with the cluster's secret
	Join     []string // gossip addresses that new replicas are told
}

// New writes the files of replicas that form one cluster. It starts nothing. A secret that is
// in Dir already is kept.
func New(conf Config) (*Cluster, error) {
	if conf.LogFormat == "" {
		conf.LogFormat = "json"
	}
	if conf.Drain == 0 {
		conf.Drain = 20 * time.Second
	}
	c := &Cluster{Config: conf, Secret: filepath.Join(conf.Dir, "secret")}
	if _, err := os.Stat(c.Secret); errors.Is(err, os.ErrNotExist) {
		if err := os.WriteFile(c.Secret, []byte(raftnode.NewSecret().Text()+"\n"), 0o600); err != nil {
			return nil, err
		}
	}
	for i := range conf.Replicas {
		r, err := c.place("lb" + strconv.Itoa(i+1))
		if err != nil {
			return nil, err
		}
		c.Join = append(c.Join, r.reached(r.Gossip))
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

// Add prepares a further replica, which is told only where the others are, and the secret.
func (c *Cluster) Add(name string) (*Replica, error) {
	r, err := c.place(name)
	if err != nil {
		return nil, err
	}
	return r, c.Configure(r, "  # no bootstrap_expect\n")
}

// place gives a replica its addresses and files.
func (c *Cluster) place(name string) (*Replica, error) {
	file := func(end string) string { return filepath.Join(c.Dir, name+end) }
	r := &Replica{Name: name, Dir: file(""), File: file(".yaml"), Log: file(".log"), AccessLog: file("-access.log"), cluster: c}
	traffic, mcmp, admin := 0, 0, 0
	if n := len(c.Replicas); c.UsualPorts {
		traffic, mcmp, admin = 8080+n, 6666+n, 7302+n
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
	if c.Network != nil {
		if err := c.Network.stand(r); err != nil {
			return nil, err
		}
	}
	c.Replicas = append(c.Replicas, r)
	return r, nil
}

// Configure writes r's configuration. section is further lines of its section cluster; if it
// is empty, r has no such section and is a cluster of its own.
func (c *Cluster) Configure(r *Replica, section string) error {
	traffic := strconv.Quote(r.Traffic)
	if c.HTTP2 {
		traffic = "{address: " + traffic + ", protocols: [http/1.1, h2]}"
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
		if r.host != "" {
			text += fmt.Sprintf("  advertise_address: %s\n", r.host)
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

// Close kills what runs.
func (c *Cluster) Close() error {
	var errs []error
	for _, r := range c.Replicas {
		if r.Running() {
			errs = append(errs, r.Kill())
		}
	}
	asker.CloseIdleConnections()
	return errors.Join(errs...)
}

// Running is the replicas that run.
func (c *Cluster) Running() (all []*Replica) {
	for _, r := range c.Replicas {
		if r.Running() {
			all = append(all, r)
		}
	}
	return all
}

// Named is the replica with this name, or nil.
func (c *Cluster) Named(name string) *Replica {
	for _, r := range c.Replicas {
		if r.Name == name {
			return r
		}
	}
	return nil
}

// WaitHealthy returns when each of these replicas is ready and sees no problem.
func (c *Cluster) WaitHealthy(ctx context.Context, replicas ...*Replica) error {
	for _, r := range replicas {
		p := r.Process()
		if p == nil {
			return fmt.Errorf("%s was never started", r.Name)
		}
		if err := p.Await(ctx, r.Name+" to be healthy", func() error { return r.healthy(ctx) }); err != nil {
			return err
		}
	}
	return nil
}

// Leader is the replica that all running ones call leader. It waits until there is one.
func (c *Cluster) Leader(ctx context.Context) (leader *Replica, err error) {
	err = Wait(ctx, "one leader", func() (err error) {
		leader, err = c.LeaderOf(ctx, c.Running()...)
		return err
	})
	return leader, err
}

// LeaderOf is the replica that all of these call leader now.
func (c *Cluster) LeaderOf(ctx context.Context, replicas ...*Replica) (leader *Replica, err error) {
	for _, r := range replicas {
		s, err := r.Status(ctx)
		if err != nil {
			return nil, err
		}
		named := c.Named(s.Cluster.Leader)
		if named == nil || leader != nil && named != leader {
			return nil, fmt.Errorf("%s reports %q as the leader", r.Name, s.Cluster.Leader)
		}
		leader = named
	}
	if leader == nil {
		return nil, errors.New("no replica is running")
	}
	return leader, nil
}
