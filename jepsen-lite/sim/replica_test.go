package sim

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/test/testenv"
)

// testCluster has three replicas, and a host from which workers send messages to them.
type testCluster struct {
	*testing.T
	net     *memnet.Network
	all     []*Replica
	workers *http.Client
}

// runWithCluster runs f in virtual time, with three replicas that have elected a leader.
func runWithCluster(t *testing.T, f func(tc *testCluster)) {
	dir, remove, err := MemoryDir()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(remove)
	var virtual time.Duration
	began, used := time.Now(), testenv.CPUTime()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		defer time.Sleep(time.Minute) // some memberlist goroutines exit only on a timer
		tc := &testCluster{T: t, net: memnet.New(time.Millisecond)}
		tc.workers = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DialContext: tc.dialer("10.0.1.1")}}
		defer tc.workers.CloseIdleConnections()
		secret := raftnode.NewSecret()
		hosts := []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
		for i, host := range hosts {
			name := fmt.Sprintf("lb%d", i+1)
			r := NewReplica(ReplicaConfig{Name: name, Host: host, Dir: filepath.Join(dir, name), Others: append(append([]string(nil), hosts[:i]...), hosts[i+1:]...), Secret: secret, Network: tc.net})
			defer r.Kill()
			tc.start(r)
			tc.all = append(tc.all, r)
		}
		tc.leader()
		f(tc)
		virtual = time.Since(began)
	})
	used = testenv.CPUTime() - used
	t.Logf("figure: %s of the cluster took %s, and %s of a processor: virtual ÷ processor time is %.0f",
		virtual.Round(time.Millisecond), time.Since(began).Round(time.Millisecond), used.Round(time.Millisecond), float64(virtual)/float64(used))
}

func (tc *testCluster) start(r *Replica) {
	tc.Helper()
	if err := r.Start(); err != nil {
		tc.Fatal(err)
	}
}

func (tc *testCluster) eventually(what string, ok func() bool) {
	tc.Helper()
	for began := time.Now(); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			tc.Fatalf("after a minute: not %s", what)
		}
	}
}

func (tc *testCluster) dialer(host string) func(ctx context.Context, _, addr string) (net.Conn, error) {
	p := tc.net.Process(host)
	return func(ctx context.Context, _, addr string) (net.Conn, error) { return p.Dial(ctx, addr) }
}

// leader waits until all running replicas follow the same leader, and returns it.
func (tc *testCluster) leader() (leader *Replica) {
	tc.Helper()
	tc.eventually("a leader that all follow", func() bool {
		leader = nil
		ids := map[string]bool{}
		for _, r := range tc.all {
			if !r.Runs() {
				continue
			}
			s := r.Node().Status()
			ids[s.Leader] = true
			if s.Leader == r.Node().ID() {
				leader = r
			}
		}
		return len(ids) == 1 && leader != nil
	})
	return leader
}

// sendMessage sends an MCMP message to a replica.
func (tc *testCluster) sendMessage(r *Replica, command, body string) error {
	q, err := http.NewRequestWithContext(tc.Context(), command, "http://"+r.MCMP()+"/", strings.NewReader(body))
	if err != nil {
		return err
	}
	a, err := tc.workers.Do(q)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	if err == nil && a.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s %s", a.Status, a.Header, text)
	}
	return err
}

func (tc *testCluster) register(r *Replica, worker string, port int) error {
	return tc.sendMessage(r, "CONFIG", fmt.Sprintf("JVMRoute=%s&Host=10.0.1.1&Port=%d&Type=http", worker, port))
}

// awaitConvergence waits until all replicas have the same state, and checks that it contains the
// workers.
func (tc *testCluster) awaitConvergence(workers []string) {
	tc.Helper()
	tc.eventually("equal states", func() bool {
		a := tc.all[0].Node().State()
		for _, r := range tc.all[1:] {
			if b := r.Node().State(); a.Index != b.Index || a.State.Hash() != b.State.Hash() {
				return false
			}
		}
		return true
	})
	for _, w := range workers {
		if tc.all[0].Node().State().State.Node(fsm.JVMRoute(w)) == nil {
			tc.Errorf("%s was acknowledged and is lost", w)
		}
	}
}

func TestRegisteredWorkerIsRoutable(t *testing.T) {
	runWithCluster(t, func(tc *testCluster) {
		for _, m := range [][2]string{{"CONFIG", "JVMRoute=w1&Host=10.0.1.1&Port=8080&Type=http"}, {"ENABLE-APP", "JVMRoute=w1&Context=/shop&Alias=localhost"}, {"STATUS", "JVMRoute=w1&Load=50"}} {
			if err := tc.sendMessage(tc.all[0], m[0], m[1]); err != nil {
				tc.Fatal(m[0], err)
			}
		}
		path, _ := route.ParsePath("/shop/cart", route.PathOptions{})
		f := route.NewFacts("localhost", path, nil)
		for _, r := range tc.all {
			tc.eventually("a request goes to the worker", func() bool {
				d := route.Decide(r.process.Load().router.table.Load(), &f)
				return d.Node != nil && d.Node.Route == "w1"
			})
		}
	})
}

// Workers register through all replicas during partitions, crashes and power cuts. Afterwards,
// every replica has every acknowledged registration.
func TestAcknowledgedMessagesSurviveFaults(t *testing.T) {
	testenv.SkipIfShort(t)
	runWithCluster(t, func(tc *testCluster) {
		var mu sync.Mutex
		var acknowledged []string
		var working sync.WaitGroup
		stop := make(chan struct{})
		for i := range 3 {
			working.Go(func() {
				for k := 0; ; k++ {
					select {
					case <-stop:
						return
					case <-time.After(100 * time.Millisecond):
					}
					w, port := fmt.Sprintf("w%d-%d", i, k%20), 1000*(i+1)+k%20
					if tc.register(tc.all[rand.IntN(3)], w, port) == nil {
						mu.Lock()
						acknowledged = append(acknowledged, w)
						mu.Unlock()
					}
				}
			})
		}
		hosts := func(r *Replica) (links []memnet.Link) {
			for _, other := range r.Others {
				links = append(links, memnet.Between(r.Host, other, 0)...)
			}
			return links
		}
		for round := range 20 {
			leader := tc.leader()
			switch round % 5 {
			case 0:
				tc.net.Cut(hosts(leader)...)
				time.Sleep(5 * time.Second)
				tc.net.Heal(hosts(leader)...)
			case 1:
				leader.Kill()
				time.Sleep(2 * time.Second)
				tc.start(leader)
			case 2:
				for _, r := range tc.all {
					if err := r.PowerLoss(); err != nil {
						tc.Fatal(err)
					}
				}
				for _, r := range tc.all {
					tc.start(r)
				}
			case 3:
				if err := leader.Stop(); err != nil {
					tc.Fatal(err)
				}
				tc.start(leader)
			case 4:
				leader.Disk.Fail(syscall.ENOSPC)
				time.Sleep(5 * time.Second)
				leader.Disk.Fail(nil)
				if !leader.Runs() {
					tc.start(leader)
				}
			}
			time.Sleep(5 * time.Second)
		}
		close(stop)
		working.Wait()
		tc.leader()
		tc.awaitConvergence(acknowledged)
		tc.Logf("%d messages acknowledged", len(acknowledged))
		for _, r := range tc.all {
			if err := r.Stop(); err != nil {
				tc.Fatal(err)
			}
		}
		tc.compareArchives()
	})
}

func (tc *testCluster) compareArchives() {
	var dirs []string
	for _, r := range tc.all {
		dirs = append(dirs, r.Dir)
	}
	a, err := archive.OpenReader(dirs...)
	if err != nil {
		tc.Fatal(err)
	}
	common, differ := a.Compare()
	if common == 0 || len(differ) > 0 {
		tc.Errorf("%d entries in common, the states differ at %v", common, differ)
	}
	verdicts, err := a.Verify()
	if err != nil {
		tc.Fatal(err)
	}
	for i, v := range verdicts {
		if len(v.Findings)+len(v.Gaps) > 0 {
			tc.Errorf("%s: %v, gaps %v", dirs[i], v.Findings, v.Gaps)
		}
	}
}
