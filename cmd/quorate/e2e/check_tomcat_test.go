//go:build check || soak

package e2e

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/internal/testutil/javatest"
)

// shopVisits is the request mix of the shop's clients: requests with a session, requests without
// one that any worker can serve, slow requests that ensure some are always in flight, and POSTs.
var shopVisits = []visit{
	{method: http.MethodGet, path: "/shop/session", session: true},
	{method: http.MethodGet, path: "/shop/", stranger: true},
	{method: http.MethodGet, path: "/shop/slow?ms=60", stranger: true},
	{method: http.MethodGet, path: "/shop/session", session: true},
	{method: http.MethodPost, path: "/shop/echo", body: "one article", stranger: true},
}

// Three Tomcats with the published mod_cluster client register with every replica. Workers and
// replicas are then stopped and killed, which clients must not notice.
func TestCheckTomcat(t *testing.T) {
	k := &tomcats{report: report{t: t}, workers: map[string]*tomcat{}}
	defer k.print()
	began := time.Now()
	k.classes = buildTomcat(t)
	k.add("worker built by Maven", "%s", textfmt.Seconds(time.Since(began)))
	const group, interval = "239.255.77.10", time.Second
	key := filepath.Join(t.TempDir(), "key")
	k.c = prepare(t, clusterConfig{Set: []string{"mcmp.advertise.enabled=true", "mcmp.advertise.group=" + group,
		"mcmp.advertise.interval=" + interval.String(), "mcmp.advertise.security_key_file=" + key}})
	k.c.write(key, "s3cret\n")
	k.c.startAll()
	k.traffic, k.mcmp = k.c.addresses()

	k.discover(group+":23364", "s3cret", interval)
	k.register()
	k.add("a session through the 3 replicas in turn", "%s", oneSession(t, k.traffic, "/shop/session", 12))
	k.redeploy("w1")
	k.stop("w2")
	k.killWorker("w3")
	k.killLeader()
	k.add("a session through the 3 replicas in turn", "%s", oneSession(t, k.traffic, "/shop/session", 12))
	for route, w := range k.workers {
		if err := w.Stop(); err != nil {
			t.Errorf("%s: %v after stop", route, err)
		}
	}
}

// tomcatScenario holds the state that the steps of TestCheckTomcat share.
type tomcats struct {
	report
	c             *cluster
	classes       string
	traffic, mcmp []string
	workers       map[string]*tomcat
}

func (k *tomcats) start(route string) {
	k.t.Helper()
	k.workers[route] = startTomcat(k.t, k.classes, route, k.mcmp)
}

func (k *tomcats) crowd(more ...visit) *crowd {
	k.t.Helper()
	return sendCrowd(k.t, k.traffic, 12, 120, append(more, shopVisits...))
}

// checkDiscovery starts two Tomcats without configured proxies, the first with the wrong security
// key. No other worker is running yet, so a replica that receives a STATUS message was discovered
// by the second Tomcat.
func (k *tomcats) discover(group, key string, interval time.Duration) {
	stranger := startTomcat(k.t, k.classes, "stranger", []string{"other@" + group})
	deaf, told := time.Now(), k.advertised()
	w := startTomcat(k.t, k.classes, "w0", []string{key + "@" + group})
	began := time.Now()
	for i, r := range k.c.Replicas {
		waitFor(k.t, patience, "w0 to find "+r.Name, func() error {
			if k.c.metric(i, "quorate_mcmp_messages_total", `command="STATUS"`) == 0 {
				return errors.New("no STATUS")
			}
			return nil
		})
	}
	k.c.waitUsable("w0", "/shop", "/api")
	took := time.Since(began)
	const exchange = 500 * time.Millisecond // allowance for the MCMP messages and a busy host
	if limit := slowdown * (interval + statusPeriod + exchange); took > limit {
		k.t.Errorf("w0 is registered after %s, want at most %s: an interval, a status period and %s", took, limit, exchange)
	}
	k.add("a session of the Tomcat found by advertising", "%s", oneSession(k.t, k.traffic, "/shop/session", 12))

	k.never("stranger", told+5)
	k.t.Logf("figure: a Tomcat by advertising alone: all 3 replicas found, and route to it, %s after it listens (interval %s, status period %s); one with another key: not within %s",
		took.Round(time.Millisecond), interval, statusPeriod, time.Since(deaf).Round(time.Millisecond))
	for _, w := range []*tomcat{w, stranger} {
		if err := w.Stop(); err != nil {
			k.t.Errorf("%s: %v after stop", w.route, err)
		}
	}
}

// checkNeverRegisters checks that route stays unknown to all replicas until each has sent the given
// number of advertisements.
func (k *tomcats) never(route string, often float64) {
	k.t.Helper()
	waitFor(k.t, patience, "the replicas to advertise themselves", func() error {
		for i, r := range k.c.Replicas {
			if w := k.c.workerAt(i, route); w != nil {
				k.t.Fatalf("%s knows %s: %+v", r.Name, route, w)
			}
		}
		if n := k.advertised(); n < often {
			return fmt.Errorf("%v times, not %v", n, often)
		}
		return nil
	})
}

// minAdvertisements returns the lowest number of advertisements that any replica has sent.
func (k *tomcats) advertised() float64 {
	k.t.Helper()
	least := math.Inf(1)
	for i := range k.c.Replicas {
		least = min(least, k.c.metric(i, "quorate_advertisements_sent_total"))
	}
	return least
}

func (k *tomcats) register() {
	var slowest time.Duration
	for _, route := range []string{"w1", "w2", "w3"} {
		k.start(route)
		began := time.Now()
		k.c.waitUsable(route, "/shop", "/api")
		slowest = max(slowest, time.Since(began))
	}
	k.add("registration: all 3 replicas route to a Tomcat", "%s after it listens, at most (3 Tomcats)", textfmt.Seconds(slowest))
}

func (k *tomcats) redeploy(route string) {
	users := k.crowd()
	users.untilUsed(k.t, route, true)
	k.workers[route].Do("undeploy /shop")
	for i, r := range k.c.Replicas {
		if w := k.c.workerAt(i, route); hasContext(w, "/shop", "") || !hasContext(w, "/api", "enabled") {
			k.t.Errorf("%s: after the undeploy %s has %+v", r.Name, route, w.Contexts)
		}
	}
	users.during(k.t, 30) // let in-flight requests finish
	before := users.answersOf(route)
	users.during(k.t, 120)
	if n := users.answersOf(route) - before; n != 0 {
		k.t.Errorf("%s answered %d requests for /shop after the undeploy", route, n)
	}
	k.workers[route].Do("deploy /shop")
	users.untilUsed(k.t, route, true)
	k.total("undeploy and redeploy of /shop on "+route, users.sendHome(), false)
}

func (k *tomcats) stop(route string) {
	users := k.crowd()
	users.untilUsed(k.t, route, true)
	if err := k.workers[route].Stop(); err != nil {
		k.t.Errorf("%s: %v after stop", route, err)
	}
	users.during(k.t, 120)
	k.total("graceful stop of "+route, users.sendHome(), false)
	k.start(route)
	k.c.waitUsable(route, "/shop", "/api")
}

func (k *tomcats) killWorker(route string) {
	users := k.crowd(visit{method: http.MethodGet, path: "/shop/drip?ms=400", stranger: true, drips: 10})
	users.untilUsed(k.t, route, true)
	users.during(k.t, 60)
	k.workers[route].Kill()
	users.during(k.t, 240)
	for i, r := range k.c.Replicas {
		for healthy := range k.workers {
			if w := k.c.workerAt(i, healthy); healthy != route && w.Status != "up" {
				k.t.Errorf("%s: %s was killed, and %s is %s: %s", r.Name, route, healthy, w.Status, w.Why)
			}
		}
	}
	k.start(route)
	k.c.waitUsable(route, "/shop", "/api")
	users.untilUsed(k.t, route, true)
	k.total("kill -9 of "+route+", later started again", users.sendHome(), true)
}

func (k *tomcats) killLeader() {
	leader := k.c.leader()
	name := k.c.Replicas[leader].Name
	users := k.crowd()
	users.during(k.t, 120)
	users.dies(k.c.Replicas[leader].Traffic)
	killed := time.Now()
	k.c.kill(leader)
	next := leader
	waitFor(k.t, patience, "another leader", func() error {
		if next = k.c.leader(); next == leader {
			return errors.New("the old one is still called leader")
		}
		return nil
	})
	elected := time.Since(killed)
	users.during(k.t, 240)
	total := users.sendHome()
	if total.moved > 0 {
		k.t.Errorf("%d sessions moved when a replica was killed", total.moved)
	}
	k.total("kill -9 of the leader "+name, total, true)
	k.add("  the next leader", "%s after %s", k.c.Replicas[next].Name, textfmt.Seconds(elected))
	k.c.start(leader)
	k.c.waitHealthy(0, 1, 2)
	for route := range k.workers {
		k.c.waitUsable(route, "/shop", "/api")
	}
	k.add("  "+name+" started again", "healthy, routes to all workers")
}

// Addresses returns the traffic and MCMP addresses of all replicas.
func (c *cluster) addresses() (traffic, mcmp []string) {
	for _, r := range c.Replicas {
		traffic, mcmp = append(traffic, r.Traffic), append(mcmp, r.MCMP)
	}
	return traffic, mcmp
}

// waitUsable waits until every replica routes new sessions for the contexts to route.
func (c *cluster) waitUsable(route string, contexts ...string) {
	c.t.Helper()
	for i, r := range c.Replicas {
		waitFor(c.t, patience, r.Name+" to use "+route, func() error {
			w := c.workerAt(i, route)
			switch {
			case w == nil:
				return errors.New("not registered")
			case w.Status != "up":
				return fmt.Errorf("%s: %s", w.Status, w.Why)
			}
			for _, path := range contexts {
				if !hasContext(w, path, "enabled") {
					return fmt.Errorf("%s is not enabled: %+v", path, w.Contexts)
				}
			}
			return nil
		})
	}
}

// hasContext reports whether w has the context path with the given status. An empty status matches
// any.
func hasContext(w *admin.Worker, path, status string) bool {
	return slices.ContainsFunc(w.Contexts, func(x admin.Context) bool {
		return x.Path == path && (status == "" || strings.EqualFold(x.Effective, status))
	})
}

// checkStickySession sends n requests of one session, each through the next replica. All must reach
// the same worker, which counts them.
func oneSession(t *testing.T, targets []string, path string, n int) string {
	t.Helper()
	u := &user{conns: map[string]*userConn{}}
	defer u.leave()
	first, worker := "", ""
	for i := 1; i <= n; i++ {
		a, _, err := u.ask(targets[i%len(targets)], visit{method: http.MethodGet, path: path})
		if err != nil {
			t.Fatalf("visit %d: %v", i, err)
		}
		id, visits := a.session()
		if first == "" {
			first, worker = id, a.worker
		}
		if id == "" || id != first || visits != i || a.worker != worker {
			t.Fatalf("visit %d of session %s at %s: %d, worker %s: %s", i, first, worker, a.status, a.worker, a.body)
		}
	}
	return fmt.Sprintf("%d visits, all at %s, which counted 1 to %d", n, worker, n)
}

// tomcat is a Tomcat worker process; see Worker.java.
type tomcat struct {
	*javatest.Program
	route, port string
}

// statusPeriod is the interval between a Tomcat's STATUS messages.
const statusPeriod = time.Second

// buildTomcat builds testdata/tomcat and returns its class path.
func buildTomcat(t *testing.T) string { return javatest.Build(t, "testdata/tomcat") }

// startTomcat starts a Tomcat that registers with mcmp, which is either a list of addresses or a
// single KEY@GROUP:PORT for multicast discovery. options are passed to the JVM.
func startTomcat(t *testing.T, classes, route string, mcmp []string, options ...string) *tomcat {
	t.Helper()
	w := &tomcat{Program: javatest.Start(t, classes, options, "quorate.Worker",
		route, strconv.Itoa(int(statusPeriod.Milliseconds())), strings.Join(mcmp, ","), "/shop,/api"), route: route}
	t.Cleanup(w.Kill) // skip unregistering, because the replicas may have exited
	w.port = w.Expect("listening")[0]
	return w
}
