package dnscache

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func answer(address string, delay time.Duration) LookupFunc {
	return func(ctx context.Context, _ string) ([]netip.Addr, error) {
		select {
		case <-time.After(delay):
			return []netip.Addr{netip.MustParseAddr(address)}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func failWith(err error) LookupFunc {
	return func(context.Context, string) ([]netip.Addr, error) { return nil, err }
}

// A fixture is a cache that has resolved "worker" to 127.0.0.1.
type fixture struct {
	*Cache
	t      *testing.T
	server LookupFunc
}

func run(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, server: answer("127.0.0.1", time.Second)}
		f.Cache = New(func(ctx context.Context, host string) ([]netip.Addr, error) { return f.server(ctx, host) })
		f.want("[127.0.0.1]", time.Second)
		test(f)
		time.Sleep(queryTimeout)
	})
}

func (f *fixture) want(addresses string, after time.Duration) {
	f.t.Helper()
	began := time.Now()
	got, err := f.Resolve(f.t.Context(), "worker")
	if fmt.Sprint(got) != addresses || (err == nil) != (got != nil) || time.Since(began) != after {
		f.t.Errorf("got %v, %v after %s, want %s after %s", got, err, time.Since(began), addresses, after)
	}
}

func TestFailureKeepsTheAddressesAndIsReported(t *testing.T) {
	for cause, c := range map[string]struct {
		server LookupFunc
		wait   time.Duration
	}{
		"server misbehaving": {failWith(&net.DNSError{Err: "server misbehaving"}), 0},
		"connection refused": {failWith(&net.DNSError{Err: "read udp 127.0.0.1:4711->127.0.0.1:53: read: connection refused"}), 0},
		"no such host":       {failWith(nil), 0},
		"i/o timeout":        {answer("127.0.0.9", time.Hour), maxQueryWait},
	} {
		run(t, func(f *fixture) {
			f.server = c.server
			began := time.Now()
			for range 2 {
				f.want("[127.0.0.1]", c.wait)
				f.want("[127.0.0.1]", 0)
				time.Sleep(queryTimeout)
			}
			if got := f.Failures(); len(got) != 1 || got[0] != (Failure{"worker", cause, began}) {
				t.Errorf("%s: the failures are %v", cause, got)
			}
			f.server = answer("127.0.0.2", 0)
			f.want("[127.0.0.2]", 0)
			if got := f.Failures(); got != nil {
				t.Errorf("%s: after the recovery, the failures are %v", cause, got)
			}
		})
	}
}

func TestFailureOfAnUnusedNameEnds(t *testing.T) {
	run(t, func(f *fixture) {
		f.server = failWith(nil)
		f.want("[127.0.0.1]", 0)
		time.Sleep(resultLifetime + time.Second)
		if got := f.Failures(); got != nil {
			t.Errorf("the failures are %v", got)
		}
	})
}

func TestLateResponseReachesTheWatchers(t *testing.T) {
	run(t, func(f *fixture) {
		var seen []netip.Addr
		stop := f.Watch("worker", func(list []netip.Addr) { seen = append(seen, list...) })
		f.server = answer("127.0.0.2", time.Second)
		f.want("[127.0.0.1]", maxQueryWait)
		time.Sleep(time.Second)
		stop()
		f.server = answer("127.0.0.3", 0)
		f.want("[127.0.0.3]", 0)
		if fmt.Sprint(seen) != "[127.0.0.1 127.0.0.2]" {
			t.Errorf("the watcher has seen %v", seen)
		}
	})
}

func TestSilentServerLeavesTimeToConnect(t *testing.T) {
	run(t, func(f *fixture) {
		f.server = answer("127.0.0.9", time.Hour)
		ctx, cancel := context.WithTimeout(f.t.Context(), maxQueryWait/2)
		defer cancel()
		if _, err := f.Resolve(ctx, "worker"); err != nil || ctx.Err() != nil {
			t.Errorf("got %v, and the context has %v", err, ctx.Err())
		}
		if _, err := f.Resolve(ctx, "new"); err == nil || err.Error() != "lookup new: i/o timeout" {
			t.Errorf("for a new name, got %v", err)
		}
	})
}

func TestAddressesAreForgottenAtOnceIfNameAndServerAreGone(t *testing.T) {
	run(t, func(f *fixture) {
		f.server = failWith(errors.New("server misbehaving"))
		f.want("[127.0.0.1]", 0)
		f.RecordDial("worker", "8080", syscall.ECONNREFUSED)
		f.server = failWith(nil)
		f.want("[127.0.0.1]", 0)
		f.RecordDial("worker", "8081", nil)
		f.RecordDial("worker", "8080", syscall.ECONNREFUSED)
		f.want("[127.0.0.1]", 0)
		f.RecordDial("worker", "8081", syscall.ECONNREFUSED)
		f.want("[]", 0)
		if got := f.Failures(); got != nil {
			t.Errorf("the failures are %v", got)
		}
	})
}

func TestUnusedNamesAreForgotten(t *testing.T) {
	run(t, func(f *fixture) {
		defer f.Watch("worker", func([]netip.Addr) {})()
		for i := range 4 * minPruneSize {
			f.Resolve(f.t.Context(), fmt.Sprint("pod-", i))
			time.Sleep(time.Hour)
		}
		if len(f.entries) > minPruneSize {
			t.Errorf("the cache has %d names", len(f.entries))
		}
		f.server = failWith(nil)
		f.want("[127.0.0.1]", 0)
	})
}

func TestSilentHostIsForgottenOnlyIfAnotherNameResolves(t *testing.T) {
	run(t, func(f *fixture) {
		f.server = failWith(nil)
		f.want("[127.0.0.1]", 0)
		f.RecordDial("worker", "8080", syscall.EHOSTUNREACH)
		f.want("[127.0.0.1]", 0)
		f.server = answer("127.0.0.2", time.Second)
		f.Resolve(f.t.Context(), "other")
		f.server = failWith(nil)
		f.RecordDial("worker", "8080", syscall.EHOSTUNREACH)
		f.want("[]", 0)
	})
}

func TestIPAddressNeedsNoQuery(t *testing.T) {
	if got, err := New(failWith(nil)).Resolve(t.Context(), "::ffff:127.0.0.1"); err != nil || fmt.Sprint(got) != "[127.0.0.1]" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestWatchersHearOnlyOfChanges(t *testing.T) {
	run(t, func(f *fixture) {
		updates := 0
		defer f.Watch("worker", func([]netip.Addr) { updates++ })()
		f.RecordDial("worker", "8080", syscall.ECONNREFUSED)
		f.server = answer("127.0.0.1", 0)
		f.want("[127.0.0.1]", 0)
		if updates != 1 {
			t.Errorf("%d updates, want only the initial one", updates)
		}
	})
}

func TestOldConnectionDoesNotKeepTheAddresses(t *testing.T) {
	run(t, func(f *fixture) {
		f.RecordDial("worker", "8081", nil)
		time.Sleep(resultLifetime + time.Second)
		f.server = failWith(nil)
		f.want("[127.0.0.1]", 0)
		f.RecordDial("worker", "8080", syscall.ECONNREFUSED)
		f.want("[]", 0)
	})
}

func TestUnresolvedNamesAreForgottenSoon(t *testing.T) {
	run(t, func(f *fixture) {
		f.server = failWith(nil)
		for i := range minPruneSize - 2 {
			f.Resolve(f.t.Context(), fmt.Sprint("typo-", i))
		}
		time.Sleep(queryTimeout + time.Second)
		f.Resolve(f.t.Context(), "recent")
		f.Resolve(f.t.Context(), "new")
		if got := slices.Sorted(maps.Keys(f.entries)); !slices.Equal(got, []string{"new", "recent", "worker"}) {
			t.Errorf("the cache has %v", got)
		}
	})
}

func TestDeletedNameExpiresAlthoughItsAddressAcceptsConnections(t *testing.T) {
	const never = time.Hour
	deleted, broken, working := failWith(nil), failWith(errors.New("server misbehaving")), answer("127.0.0.2", 0)
	for name, c := range map[string]struct {
		own, other LookupFunc
		want       time.Duration
	}{
		"a deleted name":   {deleted, working, 20 * time.Second},
		"a lost zone":      {deleted, deleted, 10 * time.Minute},
		"a failing server": {broken, working, never},
	} {
		run(t, func(f *fixture) {
			for range 2 { // a fault that recurs has the same time again
				began := time.Now()
				for ; time.Since(began) < never; time.Sleep(5 * time.Second) {
					f.RecordDial("worker", "8080", nil)
					f.server = c.other
					f.Resolve(f.t.Context(), "other")
					f.server = c.own
					if _, err := f.Resolve(f.t.Context(), "worker"); err != nil {
						break
					}
				}
				if got := time.Since(began); got != c.want {
					t.Errorf("%s: the address was kept for %s, want %s", name, got, c.want)
				}
				f.server = working
				f.want("[127.0.0.2]", 0)
			}
		})
	}
}
