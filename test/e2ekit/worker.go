package e2ekit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
)

// StartWorker starts a worker that registers with all replicas, and waits until the running
// replicas route to it.
func (c *Cluster) StartWorker(name string, contexts ...string) *localcluster.Worker {
	c.T.Helper()
	conf := localcluster.WorkerConfig{Name: name, Contexts: contexts}
	for _, r := range c.Replicas {
		conf.Balancers = append(conf.Balancers, r.MCMP)
	}
	w := NewWorker(c.T, conf)
	w.Register()
	c.AwaitWorkersUp(name)
	return w
}

// AwaitWorkersUp waits until all running replicas route new sessions to the named workers.
func (c *Cluster) AwaitWorkersUp(names ...string) {
	c.T.Helper()
	for _, r := range c.Running() {
		for _, name := range names {
			WaitFor(c.T, Timeout, r.Name+" to use "+name, func() error {
				w, err := r.Worker(context.Background(), name)
				switch {
				case err != nil:
					c.T.Fatal(err)
				case w == nil:
					return errors.New("unknown")
				case w.Status != "up":
					return fmt.Errorf("%s: %s", w.Status, w.Why)
				}
				return nil
			})
		}
	}
}

// CheckWorkerStatus returns an error unless all running replicas report the given status for
// worker.
func (c *Cluster) CheckWorkerStatus(worker, status string) error {
	for _, r := range c.Running() {
		if w, err := r.Worker(context.Background(), worker); err != nil || w == nil || w.Status != status {
			return fmt.Errorf("%s says %+v, %v", r.Name, w, err)
		}
	}
	return nil
}

// NewWorker starts a worker without registering it. The status period defaults to one second.
func NewWorker(t testing.TB, conf localcluster.WorkerConfig) *localcluster.Worker {
	t.Helper()
	conf.Period = cmp.Or(conf.Period, time.Second)
	w, err := localcluster.NewWorker(conf)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Kill)
	return w
}

// StartStubWorkers starts one web server on n ports, each of which acts as a worker, and returns
// the ports. The X-Worker response header holds the address that received the request.
func StartStubWorkers(t testing.TB, n int) (ports []int) {
	t.Helper()
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Worker", r.Context().Value(http.LocalAddrContextKey).(net.Addr).String())
		io.WriteString(w, "farm\n")
	})}
	var group sync.WaitGroup
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
		group.Go(func() { server.Serve(l) })
	}
	t.Cleanup(func() {
		server.Close()
		group.Wait()
	})
	return ports
}

// StartInDomain starts a worker of /shop whose domain is its name without the last character.
// It responds with 500 while the returned flag is set.
func (c *Cluster) StartInDomain(name string) (*localcluster.Worker, *atomic.Bool) {
	_, mcmp := c.Addresses()
	broken := new(atomic.Bool)
	w := NewWorker(c.T, localcluster.WorkerConfig{Name: name, Contexts: []string{"/shop"}, Balancers: mcmp,
		Registration: func(conf *client.Config) { conf.Node.Domain = name[:len(name)-1] },
		Intercept: func(w http.ResponseWriter, _ *http.Request) bool {
			if !broken.Load() {
				return false
			}
			w.WriteHeader(http.StatusInternalServerError)
			return true
		}})
	w.Register()
	WaitFor(c.T, Timeout, name+" to register", func() error {
		for i := range c.Replicas {
			if got := c.WorkerAt(i, name); got == nil || got.Port != w.Address.Port || len(got.Contexts) == 0 || got.Status == "new" {
				return fmt.Errorf("%+v", got)
			}
		}
		return nil
	})
	return w, broken
}
