package mcmp

import (
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// newServerWithWorkers returns a server whose workers w0, w1 and so on each have their own address.
func newServerWithWorkers(t *testing.T, workers int) *testServer {
	return newTestServer(t, func(r *testServer, c *Config) {
		c.Rate = -1
		settings := *r.state.Settings()
		settings.MaxWorkers = 0
		commands := []fsm.Command{{Op: fsm.OpSettings, Settings: &settings}}
		for i := range workers {
			config := &fsm.NodeConfig{Type: "http", Host: fmt.Sprintf("10.0.%d.%d", i/256, i%256), Port: 8080}
			commands = append(commands, fsm.Command{Op: fsm.OpConfig, Route: fsm.JVMRoute(fmt.Sprint("w", i)), Config: config})
		}
		var err error
		if r.state, _, err = fsm.Apply(r.state, fsm.Entry{Schema: fsm.SchemaVersion, Commands: commands}); err != nil || r.state.WorkerCount() != workers {
			t.Fatal("failed to register the workers:", err)
		}
	})
}

// No message of a worker lists all workers, which would take at least 8 bytes for each.
func TestMessagesDoNotListAllWorkers(t *testing.T) {
	const workers, runs = 10_000, 50
	r := newServerWithWorkers(t, workers)
	for _, m := range []struct{ source, method, body string }{
		{"10.0.0.7", "INFO", ""},
		{"10.9.9.9", "INFO", ""},
		{"10.0.0.7", "CONFIG", configAt("w7", "10.0.0.7")},
		{"10.0.0.7", "CONFIG", configAt("other", "10.0.0.7")},
		{"10.0.0.7", "PING", "Scheme=http&Host=10.0.0.7&Port=8080"},
		{"10.0.0.7", "STATUS", "JVMRoute=w7&Load=50"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range runs {
			got := r.server.handleMessage(t.Context(), netip.MustParseAddr(m.source), m.method, &request{body: []byte(m.body), worker: true, first: true})
			if refused := strings.Contains(m.body, "=other&"); (got.err != nil) != refused { // its address belongs to w7
				t.Fatalf("%s %s from %s: got error %v, want refused = %t", m.method, m.body, m.source, got.err, refused)
			}
		}
		runtime.ReadMemStats(&after)
		if bytes := (after.TotalAlloc - before.TotalAlloc) / runs; bytes > 4*workers {
			t.Errorf("%s %s from %s allocates %d bytes", m.method, m.body, m.source, bytes)
		}
	}
}

// In a large cluster, a new address gets an empty INFO reply. A new worker registers immediately, and
// a worker that has moved to that address finds itself in its second reply.
func TestInfoForNewAddressInLargeCluster(t *testing.T) {
	r := newServerWithWorkers(t, maxUnfilteredWorkers+1)
	register := func(source, config string) (listed string, status int) {
		c := r.dialFrom(t, source)
		return workersIn(c.roundTrip("INFO", "/", "")), c.roundTrip("CONFIG", "/", config).status
	}
	for i, step := range []struct {
		source, config, listed string
		status                 int
	}{
		{"127.0.0.2", configAt("new", "127.0.0.2"), "", 200},
		{"127.0.0.3", configAt("w7", "10.0.0.7"), "", 500},
		{"127.0.0.3", configAt("w7", "10.0.0.7"), "w7", 200},
	} {
		if listed, status := register(step.source, step.config); listed != step.listed || status != step.status {
			t.Errorf("step %d: INFO lists %.40q and CONFIG returns %d, want %q and %d", i, listed, status, step.listed, step.status)
		}
	}
}

// Every worker keeps its connection open, so the connection limit grows with the number of workers.
func TestConnectionLimitGrowsWithWorkers(t *testing.T) {
	r := newServerWithWorkers(t, 1)
	r.server.mu.Lock()
	for range baseConnections {
		r.server.conns[new(conn)] = struct{}{}
	}
	r.server.mu.Unlock()
	admitted, refused := r.dial(t), r.dial(t)
	defer admitted.Close()
	defer refused.Close()
	if reply := admitted.roundTrip("VERSION", "/", ""); reply.status != 200 {
		t.Error(reply)
	}
	if _, err := refused.r.ReadByte(); err == nil {
		t.Error("a connection above the limit is served")
	}
}
