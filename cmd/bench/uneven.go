//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
)

// The scenarios of this file measure what clients without a session wait when workers are uneven. Each
// proxy runs three times in front of its own four workers, and all receive the same requests at the same
// moment.

const (
	unevenReplicas = 3
	unevenRate     = 240 // requests per second, for all replicas together
	delayedAfter   = 200 * time.Millisecond
)

// An unevenness returns how long one of four workers takes, at some time since its start, for a request
// that normally takes the given work.
type unevenness func(worker int, uptime, work time.Duration) time.Duration

func equalWorkers(_ int, _, work time.Duration) time.Duration { return work }

func oneSlowWorker(worker int, _, work time.Duration) time.Duration {
	if worker == 0 {
		return 10 * work
	}
	return work
}

// pausingWorkers stops each worker for 600 ms every 8 s, one after the other.
func pausingWorkers(worker int, uptime, work time.Duration) time.Duration {
	phase := (uptime + time.Duration(worker)*2*time.Second) % (8 * time.Second)
	return work + max(0, 600*time.Millisecond-phase)
}

// bestAlgorithms holds the other proxies' directives for uneven workers.
var bestAlgorithms = map[string]string{"haproxy": "leastconn", "nginx": "least_conn", "nginx-current": "least_time header inflight"}

// A contender is the replicas of one proxy, with their workers and clients.
type contender struct {
	cell      *Cell
	addresses []string
	client    *http.Client
	cleanups  []func()

	mu    sync.Mutex // guards waits and cell.Err
	waits []int64    // in ns
}

func (c *contender) stop() {
	c.client.CloseIdleConnections()
	for _, cleanup := range slices.Backward(c.cleanups) {
		cleanup()
	}
}

// measureUneven runs a scenario with uneven workers.
func (b *bench) measureUneven(ctx context.Context, s series, sc *scenario, out *Outcome) error {
	var contenders []*contender
	rounds := 0
	for _, p := range b.peers {
		if !sc.includesPeer(p) {
			continue
		}
		c := &contender{cell: &Cell{Peer: p.name}}
		c.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}, Timeout: 30 * time.Second}
		defer c.stop()
		workers, err := c.startWorkers(sc.uneven)
		if err != nil {
			return err
		}
		if isCompetitor(p.name) {
			err = b.startCompetitors(ctx, c, p, b.setupFor(s, sc, workers))
		} else {
			err = b.startCluster(ctx, c, p, groupsOf(workers, false))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		contenders = append(contenders, c)
		out.Cells = append(out.Cells, c.cell)
		rounds = b.roundsFor(s, sc, p)
	}
	random := rand.New(rand.NewPCG(1, 1))
	sendToAll(ctx, contenders, random, sc.warm)
	others := measureOtherCPU()
	for range rounds {
		length := max(b.duration, sc.measure)
		sendToAll(ctx, contenders, random, length)
		for _, c := range contenders {
			c.cell.Rounds = append(c.cell.Rounds, summarizeWaits(c.waits, length))
		}
	}
	out.Others = others()
	return ctx.Err()
}

// startWorkers starts four workers that read the work of a request from its query.
func (c *contender) startWorkers(uneven unevenness) (workers []worker, err error) {
	started := time.Now()
	for i := range 4 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if work, err := time.ParseDuration(r.URL.RawQuery); err == nil { // a health check has none
				time.Sleep(uneven(i, time.Since(started), work))
			}
			io.WriteString(w, r.URL.RawQuery)
		})}
		go server.Serve(listener)
		c.cleanups = append(c.cleanups, func() { server.Close() })
		workers = append(workers, worker{Name: fmt.Sprint("w", i+1), Address: listener.Addr().String()})
	}
	return workers, nil
}

// startCompetitors starts independent processes of another proxy.
func (b *bench) startCompetitors(ctx context.Context, c *contender, p *peer, set setup) error {
	set.Algorithm = bestAlgorithms[p.name]
	set.Threads = 1 // several nginx processes would each count only their own requests
	set.FixedRate = true
	for i := range unevenReplicas {
		instance := *p
		instance.instance = fmt.Sprint("-", i)
		r, err := b.startProxy(ctx, &instance, set, "")
		if err != nil {
			return err
		}
		c.cleanups = append(c.cleanups, func() { r.stop() })
		c.addresses = append(c.addresses, r.address())
	}
	return nil
}

// startCluster starts a cluster of quorate with the default settings, and registers the workers.
func (b *bench) startCluster(ctx context.Context, c *contender, p *peer, groups []group) error {
	dir, err := os.MkdirTemp(b.dir, "uneven-")
	if err != nil {
		return err
	}
	cluster, err := localcluster.New(localcluster.Config{Program: b.programs[p.name], Dir: dir, Replicas: unevenReplicas})
	if err != nil {
		return err
	}
	c.cleanups = append(c.cleanups, func() { cluster.Close() })
	if err := withinMinute(ctx, cluster.Start); err != nil {
		return err
	}
	registrar, err := registerWorkers(ctx, cluster.Replicas[0].MCMP, "http", groups, false)
	if err != nil {
		return err
	}
	background, cancel := context.WithCancel(ctx)
	var reporting sync.WaitGroup
	reporting.Go(func() { c.fail(registrar.run(background, groups)) })
	c.cleanups = append(c.cleanups, reporting.Wait, cancel)
	for _, r := range cluster.Replicas {
		c.addresses = append(c.addresses, r.Traffic)
	}
	return withinMinute(ctx, c.awaitRouting)
}

// awaitRouting waits until every replica reaches a worker.
func (c *contender) awaitRouting(ctx context.Context) error {
	for _, address := range c.addresses {
		for err := c.get(ctx, address, 0); err != nil; err = c.get(ctx, address, 0) {
			if syncutil.Sleep(ctx, 50*time.Millisecond) != nil {
				return err
			}
		}
	}
	return nil
}

// sendToAll sends requests at random times to random replicas, and replaces each contender's waits. The work
// is log-normal, with a median of 25 ms.
func sendToAll(ctx context.Context, contenders []*contender, random *rand.Rand, length time.Duration) {
	for _, c := range contenders {
		c.waits = nil
	}
	var requests sync.WaitGroup
	defer requests.Wait()
	start := time.Now()
	for due := start; due.Sub(start) < length && syncutil.Sleep(ctx, time.Until(due)) == nil; {
		work := time.Duration(25e3*math.Exp(0.4*random.NormFloat64())) * time.Microsecond
		replica := random.IntN(unevenReplicas)
		for _, i := range random.Perm(len(contenders)) {
			c := contenders[i]
			requests.Go(func() { c.measure(ctx, c.addresses[replica], work) })
		}
		due = due.Add(time.Duration(random.ExpFloat64() / unevenRate * float64(time.Second)))
	}
}

func (c *contender) measure(ctx context.Context, address string, work time.Duration) {
	began := time.Now()
	c.fail(c.get(ctx, address, work))
	took := time.Since(began)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waits = append(c.waits, int64(took))
}

// fail invalidates the contender's results, unless err is nil.
func (c *contender) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.cell.Err = err.Error()
	}
}

// get sends one request, and verifies its response.
func (c *contender) get(ctx context.Context, address string, work time.Duration) error {
	query := fmt.Sprint(work.Microseconds(), "us")
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+contextReal+"/work?"+query, nil)
	if err != nil {
		return err
	}
	req.Host = "localhost"
	resp, err := c.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK || string(body) != query {
		return errors.Join(fmt.Errorf("unexpected response %s %q", resp.Status, truncate(body)), err)
	}
	return err
}

// summarizeWaits returns the result of one round, whose waits are in ns.
func summarizeWaits(waits []int64, length time.Duration) Result {
	r := Result{Requests: len(waits), Seconds: length.Seconds(), Latency: quantiles(waits)}
	for _, wait := range waits {
		r.MeanWait += time.Duration(wait) / time.Duration(len(waits))
		if time.Duration(wait) > delayedAfter {
			r.Delayed++
		}
	}
	return r
}
