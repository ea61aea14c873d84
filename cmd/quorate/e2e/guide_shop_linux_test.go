//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
)

// This file has the example that the guides to health checks, monitoring and deployments share: the
// replica lb1, the application /shop, and its visitors.

// startShopReplica starts the replica on the default ports, with the settings in quorate.yaml.
func (r *reader) startShopReplica(settings string) {
	r.t.Helper()
	r.save("quorate.yaml", settings)
	r.start("quorate serve --config quorate.yaml --set replica.name=lb1 --set replica.data_dir=quorate-data")
	r.awaitReplica()
}

// shopYAML returns the page's first YAML block that contains a text.
func (r *reader) shopYAML(text string) string {
	r.t.Helper()
	for _, block := range r.codeBlocks("yaml") {
		if strings.Contains(block, text) {
			return block + "\n"
		}
	}
	r.t.Fatalf("the page has no YAML block with %q", text)
	return ""
}

// awaitShopWorkers waits until all workers are available, and there are n of them.
func (r *reader) awaitShopWorkers(n int) {
	r.t.Helper()
	r.expect("quorate workers", "quorate workers", 0, fmt.Sprintf("%d workers, %d available", n, n))
}

// A shopServer describes a worker of /shop.
type shopServer struct {
	name        string // such as app-2, which listens on port 8082
	domain      string
	balancer    string
	failingPath string // see failAt
}

type runningShopServer struct {
	*localcluster.Worker
	failingPath atomic.Value
}

// listen starts the worker without registering it.
func (s shopServer) listen(r *reader) *runningShopServer {
	running := &runningShopServer{}
	running.failAt(s.failingPath)
	running.Worker = e2ekit.NewWorker(r.t, localcluster.WorkerConfig{
		Name:      s.name,
		Contexts:  []string{"/shop"},
		Balancers: []string{"127.0.0.1:6666"},
		Listen:    "127.0.0.1:808" + strings.TrimPrefix(s.name, "app-"),
		Registration: func(c *client.Config) {
			c.Node.Domain = s.domain
			c.Node.Balancer = s.balancer
		},
		Intercept: running.respond,
	})
	return running
}

func (s shopServer) start(r *reader) *runningShopServer {
	running := s.listen(r)
	running.Register()
	return running
}

// failAt makes the worker respond to one path with 503. With an empty path, it serves all requests.
func (s *runningShopServer) failAt(path string) {
	s.failingPath.Store(path)
}

func (s *runningShopServer) respond(w http.ResponseWriter, req *http.Request) bool {
	if req.URL.Path == s.failingPath.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	return true
}

// visitShop requests a path, with a session on the worker if one is given. The visitors have 50
// addresses, because quorate does not let a single client decide that a version is harmful.
func visitShop(visitor int, path, worker string) error {
	req, err := http.NewRequest(http.MethodGet, "http://127.0.0.1:8080"+path, nil)
	if err != nil {
		return err
	}
	if worker != "" {
		req.Header.Set("Cookie", fmt.Sprintf("JSESSIONID=%d.%s", visitor, worker))
	}
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+visitor%50))}}
	browser := http.Client{
		Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true},
		Timeout:   readerPatience,
	}
	response, err := browser.Do(req)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// keepVisitingShop requests a path without a session, up to 200 times a second, until the test ends
// or stop is called.
func (r *reader) keepVisitingShop(path string) (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var visits sync.WaitGroup
	visits.Go(func() {
		for visitor := 0; ctx.Err() == nil; visitor++ {
			if err := visitShop(visitor, path, ""); err != nil {
				r.t.Errorf("a visitor got no response: %v", err)
				return
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
	stop = func() {
		cancel()
		visits.Wait()
	}
	r.t.Cleanup(stop)
	return stop
}
