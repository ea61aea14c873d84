package server

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/cmd/quorate/app/wiring"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/testenv"
)

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tempFile returns the path of a new file.
func tempFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// A fixture is a Server whose tasks run only if the test starts them.
type fixture struct {
	*Server
	t        *testing.T
	logFile  string
	network  raftnode.Network
	replicas sync.Map // by name; stands in for gossip
}

// newFixture returns a Server with loopback addresses that has opened nothing yet.
func newFixture(t *testing.T, settings ...string) *fixture {
	t.Helper()
	f := &fixture{t: t, logFile: tempFile(t, "")}
	set := append([]string{"replica.name=lb1", "replica.data_dir=" + t.TempDir(), "access_log.enabled=false",
		"traffic.listeners=127.0.0.1:0", "mcmp.listeners=127.0.0.1:0", "admin.address=127.0.0.1:0",
		"cluster.address=127.0.0.1:0", "cluster.gossip_address=127.0.0.1:0", "cluster.advertise_address=127.0.0.1",
		"cluster.secret_file=" + tempFile(t, strings.Repeat("ab", 32))}, settings...)
	load := func() (*config.Config, error) { return config.Load(config.Source{Set: set}) }
	conf, err := load()
	must(t, err)
	f.Server = New(Options{Config: conf, Reload: load, Logs: testLogs(t, conf, io.Discard)})
	output, err := os.Create(f.logFile)
	must(t, err)
	f.log = slog.New(slog.NewTextHandler(output, nil))
	f.certificates = listenertls.New(f.log)
	t.Cleanup(func() {
		for _, l := range slices.Concat(f.floating.traffic, f.floating.mcmp) {
			l.Close()
		}
		f.close()
		output.Close()
	})
	return f
}

// withLeader runs a test in a synctest bubble, with a Server that is the only voter of its cluster. Raft uses an
// in-memory network. The Server accepts no connections and contacts no worker or CA.
func withLeader(t *testing.T, test func(*testing.T, *fixture), settings ...string) {
	withRestartingLeader(t, func(t *testing.T, f *fixture) {
		f.runTask(f.runCatchUp)
		<-f.catchUp.done
		synctest.Wait()
		test(t, f)
	}, settings...)
}

// withRestartingLeader is like withLeader, but the routing table does not follow the log yet.
func withRestartingLeader(t *testing.T, test func(*testing.T, *fixture), settings ...string) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // some of Raft's goroutines exit only on a timer
		f := newFixture(t, settings...)
		f.network = memnet.New(time.Millisecond).Process("127.0.0.1")
		f.replica = f.openInMemory(raftnode.Config{Name: "lb1", Dir: f.cfg.Replica.DataDir, Report: f.peerReport, Query: f.handlePeerQuery, OnApply: f.onApply})
		f.cluster = wiring.Cluster{Replica: f.replica}
		for _, open := range []func() error{f.openACME, f.openTraffic, f.openDeadWorkers, f.openSessionApplications, f.openMCMP, f.openFloatingIPs, f.openAdmin} {
			must(t, open())
		}
		f.accepting.Store(true)
		f.hasState.Store(true)
		f.runTask(f.replica.Run)
		testenv.Eventually(t, "the schema is final", func() bool { return f.state().Schema() == fsm.SchemaVersion })
		synctest.Wait()
		test(t, f)
	})
}

func (f *fixture) openInMemory(c raftnode.Config) *raftnode.Replica {
	c.Listen, c.Network, c.Secrets = "127.0.0.1:0", f.network, []raftnode.Secret{{1}}
	c.Hints = func() (hints []raftnode.Hint) {
		for name, value := range f.replicas.Range {
			if r := value.(*raftnode.Replica); name != c.Name {
				hints = append(hints, raftnode.Hint{ID: r.ID(), Name: name.(string), Address: r.Address(), ClusterID: r.ClusterID(), Ready: true})
			}
		}
		return hints
	}
	r, err := raftnode.Open(c)
	must(f.t, err)
	f.replicas.Store(c.Name, r)
	return r
}

// runTask runs a task until the test ends or the returned function is called.
func (f *fixture) runTask(task func(context.Context) error) (stop func()) {
	running := newTaskGroup()
	running.run("task", task)
	stop = func() {
		running.stopAll()
		must(f.t, running.wait())
	}
	f.t.Cleanup(stop)
	return stop
}

// A fakePeer is the replica lb2, which claims to serve traffic and fails all queries.
type fakePeer struct {
	report atomic.Pointer[raftnode.Report]
	stop   func()
}

func (f *fixture) addPeer(report raftnode.Report) *fakePeer {
	p := new(fakePeer)
	p.report.Store(&report)
	r := f.openInMemory(raftnode.Config{
		Name: "lb2", Dir: f.t.TempDir(), Join: []string{"lb1:7301"},
		Query: func(context.Context, string, json.RawMessage) (any, error) { return nil, errors.New("busy") },
		Report: func() raftnode.Report {
			r := *p.report.Load()
			r.Ready, r.Addresses.Traffic = true, []string{"lb2:80"}
			return r
		},
	})
	p.stop = f.runTask(r.Run)
	testenv.Eventually(f.t, "lb2 has joined", func() bool { return r.ClusterID() != "" })
	f.replica.Ask(f.t.Context())
	return p
}

func (f *fixture) state() *fsm.State { return f.replica.State().State }

// commit commits commands one by one, and returns the index of the last.
func (f *fixture) commit(origin fsm.Origin, commands ...fsm.Command) uint64 {
	f.t.Helper()
	for _, c := range commands {
		c.Origin = origin
		if result, _, err := f.replica.Propose(f.t.Context(), c); err != nil || result.Code != fsm.OK {
			f.t.Fatalf("%s: %+v, %v", c.Op, result, err)
		}
	}
	synctest.Wait()
	return f.replica.State().Index
}

func (f *fixture) changeSettings(change func(*fsm.Settings)) uint64 {
	f.t.Helper()
	settings := *f.state().Settings()
	change(&settings)
	return f.commit(fsm.FromOperator, fsm.Command{Op: fsm.OpSettings, Settings: &settings})
}

// registration returns the CONFIG message of a worker with a port of its own, on which nothing responds.
func (f *fixture) registration(name fsm.JVMRoute) fsm.Command {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(f.t, err)
	f.t.Cleanup(func() { l.Close() })
	node := &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: l.Addr().(*net.TCPAddr).Port, Sticky: true, Cookie: "JSESSIONID"}
	return fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: name, Config: node}
}

// addWorker registers a worker that has /shop on each of the given virtual hosts.
func (f *fixture) addWorker(name fsm.JVMRoute, hosts ...string) {
	f.t.Helper()
	f.commit(fsm.FromWorker, f.registration(name), fsm.Command{Op: fsm.OpStatus, Route: name, Load: 50})
	for _, host := range hosts {
		f.commit(fsm.FromWorker, fsm.Command{Op: fsm.OpEnable, Route: name, Aliases: []string{host}, Contexts: []fsm.Path{"/shop"}})
	}
	f.setReachable(string(name), true)
}

func (f *fixture) setReachable(worker string, reachable bool) {
	table := f.proxy.Table()
	table.SetSuspect(table.Node(worker), !reachable)
}

func (f *fixture) wantLogged(text string, times int) {
	f.t.Helper()
	log, err := os.ReadFile(f.logFile)
	must(f.t, err)
	if got := strings.Count(string(log), text); got != times {
		f.t.Errorf("%q is logged %d times, want %d:\n%s", text, got, times, log)
	}
}
