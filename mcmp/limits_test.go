package mcmp

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/testutil/testenv"
	"github.com/quorate/quorate/mcmp/client"
)

// names returns n names, formatting the numbers 0 to n-1 with form.
func names(n int, form string) (list []string) {
	for i := range n {
		list = append(list, fmt.Sprintf(form, i))
	}
	return list
}

// newLimitedServer starts a server with the given limits on aliases and contexts.
func newLimitedServer(t *testing.T, aliases, contexts int) *testServer {
	r := newTestServer(t, func(_ *testServer, c *Config) { c.Rate = -1 })
	r.limit(t, aliases, contexts)
	return r
}

func (r *testServer) limit(t *testing.T, aliases, contexts int) {
	settings := fsm.DefaultSettings()
	settings.MaxAliases, settings.MaxContexts = aliases, contexts
	if res, err := r.apply(fsm.Command{Origin: fsm.FromOperator, Op: fsm.OpSettings, Settings: &settings}); err != nil || res.Code != fsm.OK {
		t.Fatal(res, err)
	}
}

// javaWorker returns a worker that behaves like the Java client.
func javaWorker(t *testing.T, r *testServer, hosts ...client.Host) *client.Client {
	w, err := client.New(client.Config{
		Proxies: []client.Proxy{{Address: r.addr}},
		Node:    client.Node{Route: "w1", Host: "10.0.0.1", Port: 8080},
		Hosts:   hosts,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Close)
	return w
}

func host(names []string, paths ...string) client.Host {
	h := client.Host{Name: names[0], Aliases: names[1:]}
	for _, p := range paths {
		h.Contexts = append(h.Contexts, client.Context{Path: p})
	}
	return h
}

// enabledContexts returns the paths of w1's enabled contexts.
func (r *testServer) enabledContexts() (paths []string) {
	for _, v := range r.State().Node("w1").VHosts {
		for _, c := range v.Contexts {
			if c.Status == fsm.Enabled {
				paths = append(paths, string(c.Path))
			}
		}
	}
	return paths
}

// A worker that exceeds the limits registers, reports its load factor and never removes itself,
// however often it reconnects.
func TestWorkerOverLimitsStaysRegistered(t *testing.T) {
	r := newLimitedServer(t, 100, 3)
	w := javaWorker(t, r, host(names(101, "t%d.example"), "/a", "/b"), host([]string{"other"}, "/c", "/d"))
	for round := range 5 {
		w.Refresh() // the period starts with INFO, as after a lost connection
		if err := w.Cycle(t.Context()); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
	}
	n := r.State().Node("w1")
	if n.Load != 100 || len(n.Missing) == 0 || !slices.Equal(r.enabledContexts(), []string{"/a", "/b"}) {
		t.Errorf("load %d, serves %q, missing %v", n.Load, r.enabledContexts(), n.Missing)
	}
	for _, c := range r.proposed {
		if c.Op == fsm.OpRemove {
			t.Errorf("it removed itself: %+v", c)
		}
	}

	// The operator raises the limits. The worker gets one error, and then sends what was missing.
	r.limit(t, 0, 0)
	if err := w.Cycle(t.Context()); err == nil || !strings.Contains(err.Error(), "has no context /c, /d") {
		t.Fatalf("the worker is not told to send its applications again: %v", err)
	}
	for range 2 {
		if err := w.Cycle(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if n := r.State().Node("w1"); len(n.Missing) > 0 || !slices.Equal(r.enabledContexts(), []string{"/a", "/b", "/c", "/d"}) {
		t.Errorf("with room: serves %q, missing %v", r.enabledContexts(), n.Missing)
	}
}

func TestDefaultLimitsAcceptAnyDeployment(t *testing.T) {
	testenv.SkipIfShort(t)
	r := newTestServer(t, func(_ *testServer, c *Config) { c.Rate = -1 })
	minus := -1
	long := strings.Repeat("x", 250)
	paths := []string{"/" + long, "/bob's", `/a"b<c>`, `/back\slash`, "/caf\u00e9", "/with blank"}
	w, err := client.New(client.Config{
		Proxies: []client.Proxy{{Address: r.addr}},
		Node: client.Node{
			Route: long, Host: long + ".example", Port: 8080, Domain: "Bob's rack, <second> floor", Balancer: long, Cookie: long, PathParameter: long,
			Ping: &minus, TTL: &minus, Timeout: &minus, Smax: &minus, FlushWait: &minus, WaitWorker: &minus, MaxAttempts: &minus,
		},
		Hosts: []client.Host{host(names(5000, "customer-%d.shop.example"), paths...), host([]string{"localhost"}, names(600, "/app%d")...)},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for range 2 {
		if err := w.Cycle(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.Refresh()
	}
	n := r.State().Node(fsm.JVMRoute(long))
	if n == nil || n.Load != 100 || len(n.Missing) > 0 {
		t.Fatalf("%+v", n)
	}
	if n.Config.Ping != 10_000 || n.Config.TTL != 60_000 || n.Config.Timeout != 0 || n.Config.Domain != "Bob_s rack_ _second_ floor" {
		t.Errorf("%+v", n.Config)
	}
	for _, p := range paths {
		if n.Context("customer-4999.shop.example", fsm.Path(p)) == nil {
			t.Errorf("%s is missing", p)
		}
	}
}

func TestLatin1NamesEqualUTF8Names(t *testing.T) {
	r := newTestServer(t, nil)
	r.roundTrip(t, "CONFIG", "/", "JVMRoute=caf%E9&Host=10.0.0.1&Port=1&Balancer=caf%E9")
	r.roundTrip(t, "ENABLE-APP", "/", "JVMRoute=caf%E9&Alias=localhost&Context=%2Fcaf%E9")
	n := r.State().Node("caf\u00e9")
	if n == nil || n.Config.Balancer != "caf\u00e9" || n.Context("localhost", "/caf\u00e9") == nil {
		t.Fatalf("%+v", n)
	}
	if got := r.roundTrip(t, "REMOVE-APP", "/*", "JVMRoute=caf%C3%A9"); got.status != 200 || r.State().Node("caf\u00e9").Removed == 0 {
		t.Errorf("not removed: %v", got)
	}
}
