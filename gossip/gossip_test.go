package gossip

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/dnstest"
	"github.com/quorate/quorate/test/testenv"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func key(b byte) []byte { return bytes.Repeat([]byte{b}, 32) }

// openMember opens a Gossip on loopback with a short probe interval.
func openMember(t *testing.T, id string, change func(*Config)) *Gossip {
	t.Helper()
	c := Config{
		ID: id, Name: "name-" + id, Version: "0.1.0",
		ClusterAddress: "127.0.0.1:1", Bind: "127.0.0.1:0",
		Keys: [][]byte{key(1)}, probeInterval: 100 * time.Millisecond,
	}
	if change != nil {
		change(&c)
	}
	g, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// start runs g until the test ends or the returned func is called.
func start(t *testing.T, g *Gossip) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- g.Run(ctx) }()
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	}
	t.Cleanup(stop)
	return stop
}

func withSeeds(addrs ...string) func(*Config) {
	return func(c *Config) { c.Join = addrs }
}

// A logBuffer collects log output.
type logBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func seesMembers(g *Gossip, ids ...string) func() bool {
	return func() bool {
		var got []string
		for _, m := range g.Members() {
			got = append(got, m.ID)
		}
		return slices.Equal(got, ids)
	}
}

func findMember(g *Gossip, id string) Member {
	for _, m := range g.Members() {
		if m.ID == id {
			return m
		}
	}
	return Member{}
}

func TestThreeFindEachOtherThroughOneSeed(t *testing.T) {
	a := openMember(t, "a", nil)
	b := openMember(t, "b", withSeeds(a.Addr()))
	c := openMember(t, "c", withSeeds(a.Addr()))
	for _, g := range []*Gossip{a, b, c} {
		start(t, g)
	}
	for _, g := range []*Gossip{a, b, c} {
		testenv.Eventually(t, g.cfg.ID+" sees all", seesMembers(g, "a", "b", "c"))
	}
	want := Member{ID: "c", Name: "name-c", ClusterAddress: "127.0.0.1:1", Version: "0.1.0", Addr: c.Addr()}
	if got := findMember(b, "c"); got != want {
		t.Errorf("b knows c as %+v, want %+v", got, want)
	}
}

func TestSilentSeeds(t *testing.T) {
	free, err := localcluster.FreeAddress(0) // not an ephemeral port, which the next listener could get
	if err != nil {
		t.Fatal(err)
	}
	b := openMember(t, "b", nil)
	start(t, b)
	a := openMember(t, "a", withSeeds(b.Addr(), free))
	start(t, a)
	testenv.Eventually(t, "the silent seed", func() bool {
		silent := a.SilentSeeds()
		return len(silent) == 1 && silent[0].Addr == free && oserr.InText(silent[0].Why, syscall.ECONNREFUSED) && !strings.Contains(silent[0].Why, ":")
	})
	start(t, openMember(t, "c", func(c *Config) { c.Bind = free }))
	testenv.Eventually(t, "no silent seed", func() bool { return len(a.SilentSeeds()) == 0 })
}

func TestOwnRecordFollowsReadyAndClusterID(t *testing.T) {
	testenv.SkipIfShort(t)
	var ready atomic.Bool
	a := openMember(t, "a", func(c *Config) {
		c.Ready = ready.Load
		c.ClusterID = func() string {
			if ready.Load() {
				return "cluster-1"
			}
			return ""
		}
	})
	b := openMember(t, "b", withSeeds(a.Addr()))
	start(t, a)
	start(t, b)
	testenv.Eventually(t, "b sees a", seesMembers(b, "a", "b"))
	ready.Store(true)
	if err := a.Update(); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "b hears that a is ready", func() bool {
		m := findMember(b, "a")
		return m.Ready && m.ClusterID == "cluster-1"
	})
	ready.Store(false) // Run detects this change without a call to Update
	testenv.Eventually(t, "b hears that a is not ready", func() bool { return !findMember(b, "a").Ready })
}

func TestAnotherSecretNeverJoins(t *testing.T) {
	a := openMember(t, "a", nil)
	var logs logBuffer
	x := openMember(t, "x", func(c *Config) {
		c.Keys, c.Join = [][]byte{key(2)}, []string{a.Addr()}
		c.Log = slog.New(slog.NewTextHandler(&logs, nil))
	})
	start(t, a)
	testenv.Eventually(t, "a sees itself", seesMembers(a, "a"))
	start(t, x)
	testenv.Eventually(t, "x sees itself", seesMembers(x, "x"))
	want := `level=WARN msg="seed refused" seed=` + a.Addr() + ` error="join ` + a.Addr() + `: refused: cluster secret mismatch"`
	testenv.Eventually(t, "x says why", func() bool { return strings.Contains(logs.String(), want) })
	if !seesMembers(a, "a")() || !seesMembers(x, "x")() {
		t.Errorf("a sees %v, x sees %v", a.Members(), x.Members())
	}
}

func TestSecretsRotate(t *testing.T) {
	// Replica a already encrypts with the new key, while replica b still encrypts with the old one.
	// Both accept both keys, so they can communicate.
	a := openMember(t, "a", func(c *Config) { c.Keys = [][]byte{key(2), key(1)} })
	b := openMember(t, "b", func(c *Config) { c.Keys = [][]byte{key(1), key(2)}; c.Join = []string{a.Addr()} })
	start(t, a)
	start(t, b)
	testenv.Eventually(t, "a sees b", seesMembers(a, "a", "b"))
	testenv.Eventually(t, "b sees a", seesMembers(b, "a", "b"))
}

func TestReturnOnAnotherPort(t *testing.T) {
	testenv.SkipIfShort(t)
	a := openMember(t, "a", nil)
	start(t, a)
	b := openMember(t, "b", withSeeds(a.Addr()))
	kill := start(t, b)
	testenv.Eventually(t, "a sees b", seesMembers(a, "a", "b"))
	// Open the new port while the old one is taken, so that they differ.
	again := openMember(t, "b", withSeeds(a.Addr()))
	kill() // stop without calling Leave, to simulate kill -9
	start(t, again)
	testenv.Eventually(t, "a sees b at its new address", func() bool { return findMember(a, "b").Addr == again.Addr() })
}

func TestLeaveIsPropagatedImmediately(t *testing.T) {
	testenv.SkipIfShort(t)
	// Probes are so infrequent that only the leave message can remove replica b before the test
	// times out.
	slow := func(c *Config) { c.probeInterval = time.Minute }
	a := openMember(t, "a", slow)
	b := openMember(t, "b", func(c *Config) { slow(c); c.Join = []string{a.Addr()} })
	start(t, a)
	stop := start(t, b)
	testenv.Eventually(t, "a sees b", seesMembers(a, "a", "b"))
	testenv.Eventually(t, "b sees a", seesMembers(b, "a", "b"))
	if err := b.Leave(10 * time.Second); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "a sees b gone", seesMembers(a, "a"))
	stop()
	if err := b.Leave(time.Second); err != nil {
		t.Errorf("Leave after the end: %v", err)
	}
}

func TestOpenRejectsInvalidConfig(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, inUse := net.Listen("tcp", taken.Addr().String()) // the message depends on the platform
	if !oserr.Is(inUse, syscall.EADDRINUSE) {
		t.Fatalf("listening twice on one address: %v", inUse)
	}
	for _, c := range []struct {
		name   string
		change func(*Config)
		want   string
	}{
		{"no id", func(c *Config) { c.ID = "" }, "1 to 255 bytes"},
		{"short key", func(c *Config) { c.Keys = [][]byte{key(1), {1}} }, "key 2 has 1 bytes"},
		{"port taken", func(c *Config) { c.Bind = taken.Addr().String() }, inUse.Error()},
		{"long field", func(c *Config) { c.Name = strings.Repeat("n", 256) }, "name has 256 bytes"},
		{"long record", func(c *Config) { c.Name, c.ClusterAddress = strings.Repeat("n", 255), strings.Repeat("a", 255) }, "the maximum is 512"},
	} {
		t.Run(c.name, func(t *testing.T) {
			conf := Config{ID: "a", Bind: "127.0.0.1:0", Version: "0.1.0"}
			c.change(&conf)
			g, err := Open(conf)
			if err == nil {
				g.Close()
				t.Fatal("accepted")
			}
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %q, want it to say %q", err, c.want)
			}
		})
	}
}

func TestCloseFreesThePort(t *testing.T) {
	a := openMember(t, "a", nil)
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	b := openMember(t, "b", func(c *Config) { c.Bind = a.Addr() })
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestShouldAdoptGuess(t *testing.T) {
	local, lost, guess := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("203.0.113.9"), netip.MustParseAddr("10.99.99.99")
	for _, c := range []struct {
		name        string
		told, guess netip.Addr
		want        bool
	}{
		{"the machine has another address", lost, guess, true},
		{"its network has come up", local, guess, true},
		{"its network is down", lost, local, false},
		{"it has one more network", bestLocalAddr(), guess, bestLocalAddr().IsLoopback()},
	} {
		if got := shouldAdoptGuess(c.told, c.guess); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// A stopped memberlist can still report dead members, which must not affect its successor.
func TestEventsOfStoppedMemberlistAreIgnored(t *testing.T) {
	g := openMember(t, "a", nil)
	defer g.Close()
	b := &memberlist.Node{Name: "b"}
	ended := g.resetMembers()
	ended.NotifyJoin(b)
	if g.resetMembers(); len(g.Members()) != 0 {
		t.Errorf("the next memberlist begins with %v", g.Members())
	}
	now := g.resetMembers()
	now.NotifyJoin(b)
	ended.NotifyLeave(b)
	if len(g.Members()) != 1 {
		t.Error("b has gone")
	}
}

func TestAdvertiseHost(t *testing.T) {
	for _, c := range []struct {
		name, bind, advertise string
		seeds                 []string
		want, wantErr         string
	}{
		{name: "given", bind: "0.0.0.0:1", advertise: "10.1.2.3", want: "10.1.2.3"},
		{name: "bound", bind: "127.0.0.1:1", want: "127.0.0.1"},
		{name: "seeds on this machine", bind: "127.0.0.1:1", seeds: []string{"127.0.0.1:2", "localhost:3"}, want: "127.0.0.1"},
		{name: "no port", bind: "127.0.0.1", wantErr: "missing port"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := AdvertiseHost(c.bind, c.advertise, c.seeds)
			if c.wantErr != "" {
				if err == nil || !strings.Contains(err.Error(), c.wantErr) {
					t.Fatalf("got %v, want an error about %q", err, c.wantErr)
				}
				return
			}
			if err != nil || got != c.want {
				t.Errorf("got %q, %v, want %q", got, err, c.want)
			}
		})
	}
	t.Run("wildcard", func(t *testing.T) {
		got, err := AdvertiseHost(":1", "", nil)
		if err != nil || got != bestLocalAddr().String() {
			t.Errorf("got %q, %v, want this machine's address %s", got, err, bestLocalAddr())
		}
	})
	t.Run("loopback while a seed is elsewhere", func(t *testing.T) {
		other := bestLocalAddr()
		if other.IsLoopback() {
			t.Skip("this machine has no address but loopback")
		}
		seed := netip.AddrPortFrom(other, 7301).String()
		// Packets to a local address have that address as their source.
		if got, err := AdvertiseHost("127.0.0.1:1", "", []string{seed}); err == nil {
			t.Errorf("got %q, want a refusal", got)
		}
	})
}

func TestSeedIsJoinedWhileDNSFails(t *testing.T) {
	dns, a := dnstest.Install(t), openMember(t, "a", nil)
	start(t, a)
	seed := withSeeds(strings.Replace(a.Addr(), "127.0.0.1", "localhost", 1))
	start(t, openMember(t, "b", seed))
	testenv.Eventually(t, "b to join", seesMembers(a, "a", "b"))
	dns.Fail()
	start(t, openMember(t, "c", seed))
	testenv.Eventually(t, "c to join", seesMembers(a, "a", "b", "c"))
	testenv.Eventually(t, "the failure to be reported", func() bool { return len(dnscache.System.Failures()) == 1 })
}
