// Package demo has `quorate demo`, which runs a cluster with workers and traffic on one host.
package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// Command returns `quorate demo`.
func Command(g *cmdutil.Globals) *cobra.Command {
	d := demo{g: g}
	c := &cobra.Command{
		Use:     "demo",
		Short:   "Run a local demo cluster with example workers and traffic",
		GroupID: cmdutil.GroupStart,
		Long: `Each replica is a separate process, so you can kill one and watch the failover.
The demo needs no root privileges, network access or Docker, and prints commands
to try. Ctrl-C stops it.`,
		Example: `  quorate demo
  quorate demo --workers 8 --traffic-rate 200
  quorate demo --replicas 1`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if n := d.replicas; n != 1 && n != 3 && n != 5 && n != 7 {
				return exit.Usagef("demo: --replicas: %d: must be 1, 3, 5 or 7", n)
			}
			if d.workers < 0 || d.workers > 100 {
				return exit.Usagef("demo: --workers: %d: must be 0 to 100", d.workers)
			}
			if d.rate < 0 || d.rate > 10000 {
				return exit.Usagef("demo: --traffic-rate: %d: must be 0 to 10000", d.rate)
			}
			return d.run(cmd.Context())
		},
	}
	f := c.Flags()
	f.IntVar(&d.replicas, "replicas", 3, "number of replicas: 1, 3, 5 or 7")
	f.IntVar(&d.workers, "workers", 4, "number of example workers")
	f.IntVar(&d.rate, "traffic-rate", 50, "requests per second")
	f.StringVar(&d.dir, "dir", "", "keep data, configuration and logs in `DIR` (default: a temporary directory)")
	c.AddCommand(demoWorkerCommand(g))
	return c
}

// demo runs a local cluster: replicas in child processes, example workers and a traffic generator.
type demo struct {
	g                       *cmdutil.Globals
	replicas, workers, rate int
	canaryErrors            atomic.Int64
	dir                     string
	temporary               bool // delete the directory on exit

	cluster *localcluster.Cluster
	admin   string // the address of forwardAdmin
	leader  atomic.Pointer[string]
}

func (d *demo) run(ctx context.Context) error {
	start := time.Now()
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if d.dir == "" {
		if d.dir, err = os.MkdirTemp("", "quorate-demo-"); err != nil {
			return err
		}
		d.temporary = true
		defer os.RemoveAll(d.dir)
	} else if d.dir, err = filepath.Abs(d.dir); err != nil {
		return err
	} else if err = fsutil.MkdirPrivate(d.dir); err != nil {
		return err
	}
	d.cluster, err = localcluster.New(localcluster.Config{
		Program: program, Dir: d.dir, Replicas: d.replicas, UsualPorts: true, LogFormat: "text", Drain: 5 * time.Second,
	})
	if err != nil {
		return err
	}
	stopForwarding, err := d.forwardAdmin()
	if err != nil {
		return err
	}
	defer stopForwarding()
	fmt.Fprintf(d.g.Stdout, "quorate demo: %s, %s, %d requests/s, on localhost only\n\n",
		textfmt.Plural(d.replicas, "replica", "replicas"), textfmt.Plural(d.workers, "worker", "workers"), d.rate)

	// Replicas and workers are canceled separately, so that the workers can unregister before the
	// replicas stop.
	children, stopChildren := context.WithCancel(context.Background())
	defer stopChildren()
	var replicas errgroup.Group
	for _, r := range d.cluster.Replicas {
		if err := r.Start(); err != nil {
			stopChildren()
			return errors.Join(err, replicas.Wait())
		}
		replicas.Go(func() error { return d.superviseReplica(children, r) })
	}
	workers, stopWorkers := context.WithCancel(context.Background())
	var apps errgroup.Group
	for i := range d.workers {
		apps.Go(func() error {
			return d.runWorker(workers, localcluster.WorkerConfig{Name: "w" + strconv.Itoa(i+1), Contexts: []string{"/shop", "/api"}})
		})
	}
	users := new(localcluster.Users)
	if err = d.waitUntilReady(ctx); err == nil {
		err = d.setSessionTimeout(ctx)
	}
	if err == nil {
		d.printIntro(time.Since(start), os.Args[0])
		users = d.generateTraffic(ctx)
	}
	stopWorkers()
	err = errors.Join(err, apps.Wait())
	stopChildren()
	err = errors.Join(err, replicas.Wait())
	if ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)) {
		fmt.Fprintf(d.g.Stdout, "\n%d requests, %s. Demo stopped.\n", users.Requests.Load(), d.describeErrors(int(users.Failures.Load())))
		return nil
	}
	return err
}

// superviseReplica restarts r five seconds after each exit. When ctx is canceled, it stops r and
// returns.
func (d *demo) superviseReplica(ctx context.Context, r *localcluster.Replica) error {
	for {
		select {
		case <-ctx.Done():
			if r.Running() {
				_ = r.Stop(20 * time.Second) // the replica logs any error itself
			}
			return nil
		case <-r.Process().Ended():
			d.reportExit(ctx, r)
			if syncutil.Sleep(ctx, 5*time.Second) != nil {
				return nil
			}
			if err := r.Start(); err != nil {
				return err
			}
		}
	}
}

// reportExit prints why a replica exited, and the new leader if one is known within four seconds.
func (d *demo) reportExit(ctx context.Context, dead *localcluster.Replica) {
	since := time.Now()
	why := dead.Process().State().String()
	if s, ok := dead.Process().State().Sys().(syscall.WaitStatus); ok && s.Signaled() {
		why = fmt.Sprintf("signal %d", s.Signal())
	}
	leads := ""
	for leads == "" && time.Since(since) < 4*time.Second {
		for _, r := range d.cluster.Running() {
			if s, err := replicaStatus(ctx, r); err == nil && s.Cluster.Leader != "" && s.Cluster.Leader != dead.Name {
				leads = fmt.Sprintf(", leader %s after %s", s.Cluster.Leader, textfmt.Seconds(time.Since(since)))
				break
			}
		}
		if leads == "" && syncutil.Sleep(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
	out := d.g.Stdout
	begin, end := "", "\n"
	if f, ok := textfmt.File(out); ok && textfmt.IsTerminal(f) {
		out = f
		begin, end = "\r", "\x1b[K\n" // overwrite the progress line
	}
	fmt.Fprintf(out, "%s%s exited (%s)%s, restarting in 5s%s", begin, dead.Name, why, leads, end)
}

// runWorker runs an example worker that registers with all replicas.
func (d *demo) runWorker(ctx context.Context, conf localcluster.WorkerConfig) error {
	conf.Listen = "127.0.0.1:0"
	for _, r := range d.cluster.Replicas {
		conf.Balancers = append(conf.Balancers, r.MCMP)
		// Wait for a leader. An earlier registration would be rejected, and the worker would not
		// retry until its next STATUS interval.
		for {
			if s, err := replicaStatus(ctx, r); err == nil && s.Cluster.Leader != "" {
				break
			}
			if syncutil.Sleep(ctx, 20*time.Millisecond) != nil {
				return nil
			}
		}
	}
	w, err := localcluster.NewWorker(conf)
	if err != nil {
		return err
	}
	w.Run(ctx)
	return nil
}

// replicaStatus requests the status of r with a short timeout, because r may be dead or suspended.
func replicaStatus(ctx context.Context, r *localcluster.Replica) (*api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return r.Status(ctx)
}

// waitUntilReady waits up to a minute until every replica is ready, has a leader and has all
// workers available.
func (d *demo) waitUntilReady(ctx context.Context) error {
	limit, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		missing := ""
		for _, r := range d.cluster.Replicas {
			s, err := replicaStatus(limit, r)
			switch {
			case !r.Running():
				return fmt.Errorf("%s exited: %s", r.Name, r.Said(1))
			case err != nil:
				missing = r.Name + " is not responding"
			case !s.Replica.Ready:
				missing = r.Name + " is not ready"
			case s.Cluster.Leader == "":
				missing = r.Name + " has no leader"
			case s.Workers.Usable < d.workers:
				missing = fmt.Sprintf("%s has %d of %d workers available", r.Name, s.Workers.Usable, d.workers)
			default:
				d.leader.Store(&s.Cluster.Leader)
			}
		}
		if missing == "" {
			return nil
		}
		if syncutil.Sleep(limit, 50*time.Millisecond) != nil {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return fmt.Errorf("not ready after a minute: %s", missing)
		}
	}
}

// setSessionTimeout keeps a drain from waiting 30 minutes for the demo's short sessions. It leaves the applications
// of an earlier run as they are. In a replica's configuration, the setting would conflict with the user's changes.
func (d *demo) setSessionTimeout(ctx context.Context) error {
	replica := d.cluster.Replicas[0]
	settings, _, err := api.GetSettings.Call(ctx, replica, api.AtRequest{})
	isSet := func(k api.SharedKey) bool { return k.Key == "shared.applications" && k.Value != k.Default }
	if err != nil || slices.ContainsFunc(settings.Keys, isSet) {
		return err
	}
	const timeouts = "shared: {applications: [{context: /shop, session_timeout: 1m}, {context: /api, session_timeout: 1m}]}"
	_, _, err = api.ChangeSettings.Call(ctx, replica, api.SettingsRequest{Configuration: []byte(timeouts)})
	return err
}

// generateTraffic sends requests and prints progress until ctx is canceled. It returns the clients, which
// have the totals.
func (d *demo) generateTraffic(ctx context.Context) *localcluster.Users {
	users := new(localcluster.Users)
	if d.rate > 0 && d.workers > 0 {
		// Like a browser that knows several addresses of a site, each client tries the next replica
		// when a connection breaks. Sessions last only a few seconds, so that a drain can complete.
		conf := localcluster.UsersConfig{Users: 8, Rate: float64(d.rate), Session: true, Stay: 5 * time.Second, Move: true, Retry: true,
			Paths: []string{"/shop/", "/api/plain", "/shop/", "/api/"}}
		for _, r := range d.cluster.Replicas {
			conf.Targets = append(conf.Targets, r.Traffic)
		}
		users = localcluster.StartUsers(conf)
		defer users.End()
	}
	var canary demoCanary
	defer canary.end()
	p := textfmt.NewProgress(d.g.Stdout)
	for syncutil.Sleep(ctx, 200*time.Millisecond) == nil {
		for _, r := range d.cluster.Running() {
			if s, err := replicaStatus(ctx, r); err == nil && s.Cluster.Leader != "" {
				d.leader.Store(&s.Cluster.Leader)
				canary.follow(d, s.Rollouts)
				break
			}
		}
		p.Say("%s  %d requests, %s, leader %s", time.Now().UTC().Format("15:04:05"), users.Requests.Load(), d.describeErrors(int(users.Failures.Load())), *d.leader.Load())
	}
	p.End()
	return users
}
