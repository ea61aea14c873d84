package ratelimit

import (
	"encoding/binary"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/time/rate"
	"pgregory.net/rapid"
)

func TestTableAgreesWithATokenBucket(t *testing.T) {
	var table Table
	var id uint64
	var now time.Duration
	rapid.Check(t, func(t *rapid.T) {
		id++
		l := Limit{id, time.Second << rapid.IntRange(0, 3).Draw(t, "interval"), rapid.IntRange(1, 5).Draw(t, "burst")}
		model := rate.NewLimiter(rate.Every(l.Interval), l.Burst)
		for _, pause := range rapid.SliceOfN(rapid.IntRange(0, 6), 1, 60).Draw(t, "pauses") {
			now += time.Duration(pause) * time.Second / 2
			at := time.Unix(1, 0).Add(now)
			want := time.Duration(max(0, 1-model.TokensAt(at)) * float64(l.Interval))
			preview := table.Take(l, []byte("key"), now, true)
			if wait := table.Take(l, []byte("key"), now, false); wait != want || preview != want || model.AllowN(at, 1) != (wait == 0) {
				t.Fatalf("wait %v, want %v", wait, want)
			}
		}
	})
}

func TestConcurrentRequestsGetExactlyTheBurst(t *testing.T) {
	var table Table
	var allowed atomic.Int32
	var wg sync.WaitGroup
	for i := range 200 {
		wg.Go(func() {
			if table.Take(Limit{1, time.Hour, 50}, []byte("key"), time.Duration(200-i), false) == 0 {
				allowed.Add(1)
			}
		})
	}
	if wg.Wait(); allowed.Load() != 50 {
		t.Errorf("%d requests were allowed, want 50", allowed.Load())
	}
}

// The manual documents the bound of 8 MiB per table.
func TestMillionClientsNeitherGrowTheTableNorLiftALimit(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	table, strict, loose := new(Table), Limit{1, time.Hour, 1}, Limit{2, time.Hour, 3}
	for range 2 {
		table.Take(strict, []byte("rejected"), 0, false)
	}
	for range 3 {
		table.Take(loose, []byte("exhausted"), 0, false)
	}
	for i := range uint32(1_000_000) {
		var address [4]byte
		binary.BigEndian.PutUint32(address[:], 10<<24+i)
		client := ClientOf(netip.AddrFrom4(address))
		if table.Take(strict, client[:], time.Duration(i), false) != 0 {
			t.Fatalf("the first request of %v was rejected", address)
		}
	}
	runtime.ReadMemStats(&after)
	allocated := after.TotalAlloc - before.TotalAlloc
	if t.Logf("allocated %d KiB", allocated>>10); allocated > 8<<20+256<<10 {
		t.Error("the table exceeds its bound")
	}
	if table.Take(strict, []byte("rejected"), time.Second, false) == 0 || table.Take(loose, []byte("exhausted"), time.Second, false) == 0 {
		t.Error("the flood has refilled a bucket")
	}
	if table.Take(strict, []byte("new"), time.Second, false) != 0 || table.Take(strict, []byte("new"), time.Second, false) == 0 {
		t.Error("a new client does not get exactly its burst from a full table")
	}
}

func TestRejectedClientsAreKeptUntilTheirBucketsAreFull(t *testing.T) {
	var set [ways]bucket
	for i := range set {
		set[i] = bucket{uint64(i)<<1 | rejected, time.Duration(10 + i)}
	}
	if findBucket(&set, 100, 9) != nil || findBucket(&set, 100, 10) != &set[0] {
		t.Errorf("set: %v", set)
	}
}

func TestClientOf(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"192.0.2.1", "192.0.2.2", false},
		{"192.0.2.1", "::ffff:192.0.2.1", true},
		{"::ffff:192.0.2.1", "::ffff:192.0.2.2", false},
		{"2001:db8::1", "2001:db8::ffff:0:0:2", true},
		{"2001:db8::1", "2001:db8:0:1::1", false},
		{"64:ff9b::192.0.2.1", "64:ff9b::192.0.2.2", false},
	} {
		if same := ClientOf(netip.MustParseAddr(c.a)) == ClientOf(netip.MustParseAddr(c.b)); same != c.same {
			t.Errorf("%s and %s are the same client: %v", c.a, c.b, same)
		}
	}
}

func TestConnections(t *testing.T) {
	var c Connections
	a, b := Client{1}, Client{2}
	if c.Open(a, 1) != Served || c.Open(b, 1) != Served {
		t.Fatal("a first connection is not served")
	}
	for range maxRefused {
		if got := c.Open(a, 1); got != Refused {
			t.Fatalf("got %v, want Refused", got)
		}
	}
	if got := c.Open(a, 1); got != Dropped {
		t.Fatalf("got %v, want Dropped", got)
	}
	if c.Close(a, Served); c.Open(a, 1) != Served {
		t.Fatal("refused connections count against the limit")
	}
	for range maxRefused {
		c.Close(a, Refused)
	}
	c.Close(a, Served)
	if c.Close(b, Served); len(c.open) != 0 {
		t.Errorf("clients without connections remain: %v", c.open)
	}
}
