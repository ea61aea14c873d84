// Package servertest runs a real standalone replica in the process of a test.
//
//	s := servertest.Start(t)
//	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/shop"}})
//	s.Call(t, "POST /api/v1/workers/w1/hold", "").Want(t, 200)
//	s.Get(t, "/shop/").Want(t, 503)
//
// A replica takes a fraction of a second to start. Tests should therefore call t.Parallel, and subtests
// should share a replica, each with its own worker names and context paths. That is why every
// method takes the test that calls it.
//
// Signals, crashes, partitions and several replicas need real processes: see package e2ekit.
package servertest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/logging"
	"github.com/quorate/quorate/cmd/quorate/app/server"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// A Server is a running replica with the name lb1. Its methods are safe for concurrent use.
type Server struct {
	Traffic, MCMP, Admin string // the addresses of its listeners, as HOST:PORT

	initial  []string                 // the settings at the start
	reloaded atomic.Pointer[[]string] // further settings for the next reload; can be nil
	client   *http.Client
}

// Start starts a replica on free loopback ports, and returns when it is ready and uses the newest
// log schema. Each setting has the form KEY=VALUE, as for --set. The access log is off by default.
//
// The replica stops when the test ends. If the test has failed, its process log is printed.
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	testenv.SkipIfShort(t)
	defaults := []string{
		"replica.name=lb1", "replica.data_dir=" + t.TempDir(), "access_log.enabled=false",
		"traffic.listeners=127.0.0.1:0", "mcmp.listeners=127.0.0.1:0", "admin.address=127.0.0.1:0",
		"replica.ready_delay=0s", "replica.drain_timeout=0s", // no client needs a graceful shutdown
	}
	s := &Server{
		initial: slices.Concat(defaults, settings),
		client:  &http.Client{Transport: new(http.Transport), Timeout: testenv.Timeout},
	}
	addresses := s.run(t)
	s.Traffic, s.MCMP, s.Admin = addresses.Traffic[0], addresses.MCMP[0], addresses.Admin
	testenv.Eventually(t, "the replica is ready", func() bool {
		return s.Call(t, api.CheckReady.Describe().Pattern(), "").Status == http.StatusOK
	})
	testenv.Eventually(t, "the replica uses the newest log schema", func() bool {
		return s.Status(t).Cluster.Schema == fsm.SchemaVersion
	})
	return s
}

// run runs the replica until the test ends, and returns its addresses as soon as it listens.
func (s *Server) run(t testing.TB) api.Addresses {
	t.Helper()
	cfg, err := s.loadConfig()
	if err != nil {
		t.Fatal(err)
	}
	var output bytes.Buffer // read only after the log is closed
	logs, err := logging.Open(cfg, io.Discard, &output)
	if err != nil {
		t.Fatal(err)
	}
	listening := make(chan api.Addresses, 1)
	replica := server.New(server.Options{
		Config: cfg, Reload: s.loadConfig, Logs: logs, Version: "dev",
		Ready: func(addresses api.Addresses, _ int) { listening <- addresses },
	})

	// The context of the test would end before the cleanups that still need the replica.
	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		if err := replica.Run(ctx); err != nil {
			t.Errorf("the replica failed: %v", err)
		}
	}()
	t.Cleanup(func() {
		s.client.CloseIdleConnections()
		stop()
		<-stopped
		logs.Close()
		if t.Failed() {
			t.Logf("the log of the replica:\n%s", &output)
		}
	})
	select {
	case addresses := <-listening:
		return addresses
	case <-stopped:
		t.Fatal("the replica did not start")
		return api.Addresses{}
	}
}

func (s *Server) loadConfig() (*config.Config, error) {
	settings := s.initial
	if more := s.reloaded.Load(); more != nil {
		settings = slices.Concat(settings, *more)
	}
	return config.Load(config.Source{Set: settings})
}

// EditConfig makes later reloads find these settings in addition to those of Start.
func (s *Server) EditConfig(settings ...string) { s.reloaded.Store(&settings) }

// AdminToken is the token that Call sends. It matters only with the setting of RequireTokens.
const AdminToken = "servertest-admin-token"

// RequireTokens returns a setting for Start that turns token authentication on. The file that it
// names lists AdminToken, with the name ops and the admin role.
func RequireTokens(t testing.TB) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "tokens")
	line := fmt.Appendf(nil, "ops admin %x\n", sha256.Sum256([]byte(AdminToken)))
	if err := os.WriteFile(file, line, 0o600); err != nil {
		t.Fatal(err)
	}
	return "admin.tokens_file=" + file
}
