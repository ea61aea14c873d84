//go:build check

package sharedfaults

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/javatest"
	"github.com/quorate/quorate/internal/testutil/loadgen"
	"github.com/quorate/quorate/internal/testutil/nameserver"
	"github.com/quorate/quorate/internal/testutil/sitenet"
	"github.com/quorate/quorate/internal/testutil/sitetest"
	"github.com/quorate/quorate/jepsen-lite/intercept"
)

// tomcatSite holds the Tomcats of a shop.
var tomcatSite = sitenet.DC3

// A shop is three Tomcats that are known by name, behind three replicas and three HAProxies. Each
// HAProxy shares its host, and therefore its link, with a replica. All timers have their defaults.
type shop struct {
	*sitetest.Cluster
	tomcats          []*namedTomcat
	quorate, haproxy []string // the addresses for clients
	nameServer       *nameserver.Server

	storage      sync.RWMutex // while it is locked, the replicas' writes and syncs block
	blockedCalls atomic.Int64 // the number of writes and syncs that have blocked
}

// A namedTomcat listens on all addresses of its host, and registers a host name.
type namedTomcat struct {
	*javatest.Program
	route   string
	host    *sitenet.Host
	address string // what its name resolves to
}

func (w *namedTomcat) name() string { return w.route + ".shop.test" }

// runWithShop runs a parallel subtest with a shop of its own, in namespaces.
func runWithShop(t *testing.T, name, classes string, test func(*shop)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		if !sitenet.IsInNamespaces() {
			sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+classes)
			return
		}
		test(startShop(t))
	})
}

func startShop(t *testing.T) *shop {
	n := sitenet.New(t, 0, sitetest.MajoritySite, sitetest.MinoritySite, tomcatSite)
	cluster := sitetest.NewCluster(t, n, []sitenet.Site{sitetest.MajoritySite, sitetest.MajoritySite, sitetest.MinoritySite}, // as docs/deploying.md recommends
		"shared.applications[0].context=/shop", "shared.applications[0].session_timeout=30m", "shared.applications[0].health_check.path=/shop/health")
	s := &shop{Cluster: cluster, nameServer: n.StartNameServer()}
	if strings.Contains(t.Name(), "/storage-") { // interception slows down every write, also to sockets
		s.interceptStorage()
	}
	s.StartAll()
	s.quorate, _ = s.Addresses()
	for _, route := range []string{"w1", "w2", "w3"} {
		s.tomcats = append(s.tomcats, s.startNamedTomcat(route))
	}
	for _, w := range s.tomcats {
		w.Expect("listening")
	}
	for _, w := range s.tomcats {
		s.AwaitWorkersUp(w.route)
		if host := s.WorkerAt(0, w.route).Host; host != w.name() {
			t.Fatalf("%s has registered %s, want %s", w.route, host, w.name())
		}
	}
	for _, h := range s.Hosts {
		s.haproxy = append(s.haproxy, s.startHAProxyOn(h))
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "a healthy cluster", s.CheckHealthy)
	return s
}

func (s *shop) interceptStorage() {
	calls := []intercept.Rule{{Number: intercept.Write}, {Number: intercept.Pwrite}, {Number: intercept.Fsync}, {Number: intercept.Fdatasync}}
	for _, r := range s.Replicas {
		awaitStorage := func(c *intercept.Call) intercept.Answer {
			if strings.HasPrefix(c.File(), r.Dir+"/") {
				if !s.storage.TryRLock() {
					s.blockedCalls.Add(1)
					s.storage.RLock()
				}
				s.storage.RUnlock()
			}
			return intercept.Answer{}
		}
		r.Command = func(cmd *exec.Cmd) { s.Must(intercept.Wrap(cmd, calls, awaitStorage)) }
	}
}

func (s *shop) startNamedTomcat(route string) *namedTomcat {
	w := &namedTomcat{route: route, host: s.Network.AddHost(tomcatSite)}
	w.address = w.host.AddAddress()
	s.nameServer.Set(w.name(), w.address)
	w.host.Run(func() {
		w.Program = javatest.Start(s.T, os.Getenv(sitetest.TomcatVariable), []string{"-Daddress=" + w.address, "-DhostName=" + w.name(), "-Dport=8080"},
			"quorate.Worker", route, fmt.Sprint(sitetest.JavaStatusInterval.Milliseconds()), strings.Join(sitetest.MCMPAddresses(s.Replicas), ","), "/shop")
	})
	s.T.Cleanup(w.Kill)
	return w
}

// startHAProxyOn starts an HAProxy with quorate's timeouts and health check, and returns its address.
func (s *shop) startHAProxyOn(h *sitenet.Host) string {
	address := h.Address + ":8081"
	lines := " bind " + address + "\n timeout connect 3s\n timeout server 60s\n timeout check 2s\n option redispatch 1\n" +
		" option httpchk GET /shop/health\n default-server check inter 5s rise 2 fall 3 resolvers dns resolve-prefer ipv4\n"
	for _, w := range s.tomcats {
		lines += fmt.Sprintf(" server %s %s:8080\n use-server %[1]s if { req.cook(JSESSIONID) -m end .%[1]s }\n", w.route, w.name())
	}
	// By default, HAProxy gives up a server after 30 s without DNS, which would be easy to beat.
	lines += "resolvers dns\n parse-resolv-conf\n hold other 1h\n hold timeout 1h\n"
	h.Run(func() { s.StartHAProxy(lines) })
	return address
}

const (
	// visitInterval is the time between two requests of a shopper.
	visitInterval = time.Second
	// shopperPatience is how long a shopper waits for a response. It differs from the ten seconds for
	// which a short fault lasts on the last worker.
	shopperPatience = 15 * time.Second
)

// A shopper is a client of one replica or HAProxy. It keeps its session ID whatever happens.
type shopper struct {
	address string
	session string // empty if each request starts a session
	replies loadgen.Records
}

// shoppers are the clients of one product.
type shoppers []*shopper

// getSession sends one request outside the load. The session can be empty.
func getSession(address, session string, timeout time.Duration) loadgen.Record {
	client := loadgen.NewClient(loadgen.Config{Sessions: true, Fresh: true, Timeout: timeout})
	if session != "" {
		client.SetSession(session)
	}
	return client.SendTo(address, sitetest.SessionRequest)
}

// newShoppers returns, for each address, a shopper without a session and one with a session on each Tomcat.
func (s *shop) newShoppers(addresses []string) (list shoppers) {
	for _, address := range addresses {
		list = append(list, &shopper{address: address})
		for _, w := range s.tomcats {
			first := getSession(w.address+":8080", "", e2ekit.Timeout)
			s.Must(first.Err)
			list = append(list, &shopper{address: address, session: first.NewSession})
		}
	}
	return list
}

// start gives the arrivals of a load to the shoppers in turn.
func (list shoppers) start(t *testing.T) *loadgen.Load {
	cfg := loadgen.Config{Rate: float64(len(list)) / visitInterval.Seconds(), Sessions: true, Fresh: true, Timeout: shopperPatience}
	for _, u := range list {
		cfg.Targets = append(cfg.Targets, u.address)
	}
	cfg.Visit = func(c *loadgen.Client) {
		if u := list[c.ID%len(list)]; u.session != "" {
			c.SetSession(u.session)
		}
		c.Send(sitetest.SessionRequest)
	}
	return loadgen.Start(t, cfg)
}

// collect stops their load, and gives each shopper its replies.
func (list shoppers) collect(load *loadgen.Load) {
	for _, r := range load.Stop() {
		u := list[r.Client%len(list)]
		u.replies = append(u.replies, r)
	}
}

// underLoad calls a function while shoppers use both products. Both get their requests at the same
// instants, however slow the responses are, so that their failures can be compared. Each shopper
// must be served before and after the function.
func (s *shop) underLoad(meanwhile func()) (quorate, haproxy shoppers) {
	quorate, haproxy = s.newShoppers(s.quorate), s.newShoppers(s.haproxy)
	wantServed := func(when string) {
		for _, u := range slices.Concat(quorate, haproxy) {
			if err := getSession(u.address, u.session, shopperPatience).Err; err != nil {
				s.T.Errorf("%s the fault, at %s: %v", when, u.address, err)
			}
		}
	}
	wantServed("before")
	ours, theirs := quorate.start(s.T), haproxy.start(s.T)
	// HAProxy tolerates its full number of failed checks only after as many successes.
	warm := time.Now().Add(3 * checkInterval)
	for _, load := range []*loadgen.Load{ours, theirs} {
		load.WaitUntil("three health checks", func(loadgen.Records) bool { return time.Now().After(warm) })
		load.ExpectFailures()
	}
	meanwhile()
	wantServed("after")
	haproxy.collect(theirs)
	quorate.collect(ours)
	return quorate, haproxy
}

func (u *shopper) isOn(w *namedTomcat) bool { return strings.HasSuffix(u.session, "."+w.route) }

func (list shoppers) replies() (all loadgen.Records) {
	for _, u := range list {
		all = append(all, u.replies...)
	}
	return all
}

func (list shoppers) lostSessions() (n int) {
	for _, u := range list {
		if len(u.replies.Moved()) > 0 {
			n++
		}
	}
	return n
}

// logFigures logs what the shoppers of both products have seen.
func (s *shop) logFigures(quorate, haproxy shoppers) {
	s.T.Logf("figure: %s: of %d requests each, quorate failed %d and lost %d sessions, HAProxy failed %d and lost %d", s.T.Name(),
		len(quorate.replies()), len(quorate.replies().Failed()), quorate.lostSessions(), len(haproxy.replies().Failed()), haproxy.lostSessions())
}

// wantSessionKept fails the test if a shopper has lost its session.
func (s *shop) wantSessionKept(u *shopper, began time.Time) {
	s.T.Helper()
	if moved := u.replies.Moved(); len(moved) > 0 {
		s.T.Errorf("%s moved the session %s to %s in %d requests, first in one that was sent %.1f s after the fault began and took %.1f s",
			u.address, u.session, moved[0].Worker, len(moved), moved[0].Sent.Sub(began).Seconds(), moved[0].Took.Seconds())
	}
}
