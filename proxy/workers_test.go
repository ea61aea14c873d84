package proxy

import (
	"context"
	"maps"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/dnscache"
)

// Restarted containers can swap their addresses. When one registers, its host name is resolved
// immediately, and the other's shortly afterwards.
func TestNamesAreLookedUpAtRegistration(t *testing.T) {
	p, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer p.shutdown.stop()
	var mu sync.Mutex
	asked := map[string]int{}
	defer func(original *dnscache.Cache) { dnscache.System = original }(dnscache.System)
	dnscache.System = dnscache.New(func(_ context.Context, host string) ([]netip.Addr, error) {
		mu.Lock()
		defer mu.Unlock()
		asked[host]++
		return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
	})
	s, now := fsm.New(), int64(0)
	apply := func(commands ...fsm.Command) {
		now += 10_000
		next, results, err := fsm.Apply(s, fsm.Entry{Schema: fsm.SchemaVersion, Time: now, Commands: commands})
		if err != nil {
			t.Fatal(err)
		}
		s = next
		p.Apply(uint64(now), s, results)
	}
	config := func(name string) fsm.Command {
		return fsm.Command{Op: fsm.OpConfig, Route: fsm.JVMRoute(name), Config: &fsm.NodeConfig{Type: "http", Host: name, Port: 8080}}
	}
	apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, config("shop"), config("admin"))
	pools := []*upstream{p.workers.upstream(p.workers.targetOf("shop")), p.workers.upstream(p.workers.targetOf("admin"))}
	sweep := func(after time.Duration) {
		p.workers.sweepTargets(time.Now().Add(after))
		for _, u := range pools {
			u.pool.Wait()
		}
	}
	want := func(when string, shop, admin int) {
		t.Helper()
		mu.Lock()
		defer mu.Unlock()
		if all := map[string]int{"shop": shop, "admin": admin}; !maps.Equal(asked, all) {
			t.Errorf("%s: looked up %v, want %v", when, asked, all)
		}
	}

	sweep(time.Hour)
	want("at first", 1, 1)
	apply(fsm.Command{Op: fsm.OpStatus, Route: "shop", Load: 50})
	sweep(time.Hour + 10*time.Second)
	want("after a STATUS", 1, 1)
	apply(config("shop"))
	pools[0].pool.Wait()
	want("after a CONFIG", 2, 1)
	sweep(time.Hour + 10*time.Second)
	want("soon after", 3, 2)
}
