//go:build check

package tomcat

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// Three Tomcats with the published mod_cluster client register with every replica. Workers and
// replicas are then stopped and killed, which clients must not notice.
func TestCheckTomcat(t *testing.T) {
	k := &tomcatScenario{T: t, workers: map[string]*appserver.Tomcat{}}
	defer k.Print()
	began := time.Now()
	k.classes = appserver.BuildTomcat(t)
	k.Add("worker built by Maven", "%s", textfmt.Seconds(time.Since(began)))
	const group, interval = "239.255.77.10", time.Second
	key := filepath.Join(t.TempDir(), "key")
	k.c = e2ekit.NewCluster(t, localcluster.Config{Set: []string{"mcmp.advertise.enabled=true", "mcmp.advertise.group=" + group,
		"mcmp.advertise.interval=" + interval.String(), "mcmp.advertise.security_key_file=" + key}})
	k.c.WriteFile(key, "s3cret\n")
	k.c.StartAll()
	k.traffic, k.mcmp = k.c.Addresses()

	k.checkDiscovery(group+":23364", "s3cret", interval)
	k.registerWorkers()
	k.Add("host names", "%s", appserver.CheckAnyHostName(t, k.traffic[0], "/shop/session"))
	k.Add("a session through the 3 replicas in turn", "%s", appserver.CheckStickySession(t, k.traffic, "/shop/session", 12))
	k.redeploy("w1")
	k.restartWorker("w2")
	k.killWorker("w3")
	k.killLeader()
	k.Add("a session through the 3 replicas in turn", "%s", appserver.CheckStickySession(t, k.traffic, "/shop/session", 12))
	for route, w := range k.workers {
		if err := w.Stop(); err != nil {
			t.Errorf("%s: %v after stop", route, err)
		}
	}
}

// tomcatScenario holds the state that the steps of TestCheckTomcat share.
type tomcatScenario struct {
	e2ekit.Report
	c             *e2ekit.Cluster
	classes       string
	traffic, mcmp []string
	workers       map[string]*appserver.Tomcat
}

func (k *tomcatScenario) start(route string) {
	k.T.Helper()
	k.workers[route] = appserver.StartTomcat(k.T, k.classes, route, k.mcmp)
}

func (k *tomcatScenario) startBrowsers(more ...loadgen.Request) *loadgen.Load {
	k.T.Helper()
	return e2ekit.StartBrowsers(k.T, k.traffic, 12, 120, append(more, appserver.ShopRequests...))
}

// checkDiscovery starts two Tomcats without configured proxies, the first with the wrong security
// key. No other worker is running yet, so a STATUS message at a replica proves that the second
// Tomcat has discovered that replica. That first STATUS ends the registration: the replica must
// route to the Tomcat without waiting for another message.
func (k *tomcatScenario) checkDiscovery(group, key string, interval time.Duration) {
	stranger := appserver.StartTomcat(k.T, k.classes, "stranger", []string{"other@" + group})
	deaf, told := time.Now(), k.minAdvertisements()
	w := appserver.StartTomcat(k.T, k.classes, "w0", []string{key + "@" + group})
	began := time.Now()
	for i, r := range k.c.Replicas {
		e2ekit.WaitFor(k.T, e2ekit.Timeout, "w0 to find "+r.Name, func() error {
			if k.c.Metric(i, "quorate_mcmp_messages_total", `command="STATUS"`) == 0 {
				return errors.New("no STATUS")
			}
			return nil
		})
		err := appserver.CheckUsable(k.c, i, "w0", "/shop", "/api")
		if err != nil {
			k.T.Fatalf("%s does not use w0 after its first STATUS: %v", r.Name, err)
		}
	}
	took := time.Since(began)
	k.Add("a session of the Tomcat found by advertising", "%s", appserver.CheckStickySession(k.T, k.traffic, "/shop/session", 12))

	k.checkNeverRegisters("stranger", told+5)
	k.T.Logf("figure: a Tomcat by advertising alone: all 3 replicas found, and route to it, %s after it listens (interval %s, status period %s); one with another key: not within %s",
		took.Round(time.Millisecond), interval, appserver.StatusPeriod, time.Since(deaf).Round(time.Millisecond))
	for _, w := range []*appserver.Tomcat{w, stranger} {
		if err := w.Stop(); err != nil {
			k.T.Errorf("%s: %v after stop", w.Route, err)
		}
	}
}

// checkNeverRegisters checks that the worker with the given route stays unknown to all replicas
// until each has sent the given number of advertisements.
func (k *tomcatScenario) checkNeverRegisters(route string, often float64) {
	k.T.Helper()
	e2ekit.WaitFor(k.T, e2ekit.Timeout, "the replicas to advertise themselves", func() error {
		for i, r := range k.c.Replicas {
			if w := k.c.WorkerAt(i, route); w != nil {
				k.T.Fatalf("%s knows %s: %+v", r.Name, route, w)
			}
		}
		if n := k.minAdvertisements(); n < often {
			return fmt.Errorf("%v times, not %v", n, often)
		}
		return nil
	})
}

// minAdvertisements returns the lowest number of advertisements that any replica has sent.
func (k *tomcatScenario) minAdvertisements() float64 {
	k.T.Helper()
	least := math.Inf(1)
	for i := range k.c.Replicas {
		least = min(least, k.c.Metric(i, "quorate_advertisements_sent_total"))
	}
	return least
}

func (k *tomcatScenario) registerWorkers() {
	var slowest time.Duration
	for _, route := range []string{"w1", "w2", "w3"} {
		k.start(route)
		began := time.Now()
		appserver.WaitUsable(k.c, route, "/shop", "/api")
		slowest = max(slowest, time.Since(began))
	}
	k.Add("registration: all 3 replicas route to a Tomcat", "%s after it listens, at most (3 Tomcats)", textfmt.Seconds(slowest))
}

func (k *tomcatScenario) redeploy(route string) {
	users := k.startBrowsers()
	users.WaitSession(route)
	k.workers[route].Do("undeploy /shop")
	for i, r := range k.c.Replicas {
		if w := k.c.WorkerAt(i, route); appserver.HasContext(w, "/shop", "") || !appserver.HasContext(w, "/api", "enabled") {
			k.T.Errorf("%s: after the undeploy %s has %+v", r.Name, route, w.Contexts)
		}
	}
	users.WaitRequests(30) // let in-flight requests finish
	before := len(users.Records().ServedBy(route))
	users.WaitRequests(120)
	if n := len(users.Records().ServedBy(route)) - before; n != 0 {
		k.T.Errorf("%s answered %d requests for /shop after the undeploy", route, n)
	}
	k.workers[route].Do("deploy /shop")
	users.WaitSession(route)
	k.AddRequests("undeploy and redeploy of /shop on "+route, users.Stop())
}

func (k *tomcatScenario) restartWorker(route string) {
	users := k.startBrowsers()
	users.WaitSession(route)
	if err := k.workers[route].Stop(); err != nil {
		k.T.Errorf("%s: %v after stop", route, err)
	}
	users.WaitRequests(120)
	k.AddRequests("graceful stop of "+route, users.Stop())
	k.start(route)
	appserver.WaitUsable(k.c, route, "/shop", "/api")
}

func (k *tomcatScenario) killWorker(route string) {
	stream := loadgen.Request{Path: "/shop/drip?ms=400", NoCookie: true, Check: loadgen.WantBody(strings.Repeat("drip\n", 10))}
	users := k.startBrowsers(stream)
	users.WaitSession(route)
	users.WaitRequests(60)
	users.ExpectWorkerKill()
	users.Tolerate("truncated stream", func(r loadgen.Record) bool { return r.Stage == loadgen.Truncated && r.Request.Path == stream.Path })
	k.workers[route].Kill()
	users.WaitRequests(240)
	for i, r := range k.c.Replicas {
		for healthy := range k.workers {
			if w := k.c.WorkerAt(i, healthy); healthy != route && w.Status != "up" {
				k.T.Errorf("%s: %s was killed, and %s is %s: %s", r.Name, route, healthy, w.Status, w.Why)
			}
		}
	}
	k.start(route)
	appserver.WaitUsable(k.c, route, "/shop", "/api")
	users.WaitSession(route)
	k.AddRequests("kill -9 of "+route+", later started again", users.Stop())
}

func (k *tomcatScenario) killLeader() {
	leader := k.c.LeaderIndex()
	name := k.c.Replicas[leader].Name
	users := k.startBrowsers()
	users.WaitRequests(120)
	users.ExpectReplicaKill(k.c.Replicas[leader].Traffic)
	killed := time.Now()
	k.c.KillReplica(leader)
	next := leader
	e2ekit.WaitFor(k.T, e2ekit.Timeout, "another leader", func() error {
		if next = k.c.LeaderIndex(); next == leader {
			return errors.New("the old one is still called leader")
		}
		return nil
	})
	elected := time.Since(killed)
	users.WaitRequests(240)
	total := users.Stop()
	if len(total.Lost()) > 0 {
		k.T.Errorf("%d sessions moved when a replica was killed", len(total.Lost()))
	}
	k.AddRequests("kill -9 of the leader "+name, total)
	k.Add("  the next leader", "%s after %s", k.c.Replicas[next].Name, textfmt.Seconds(elected))
	k.c.StartReplica(leader)
	k.c.AwaitHealthy(0, 1, 2)
	for route := range k.workers {
		appserver.WaitUsable(k.c, route, "/shop", "/api")
	}
	k.Add("  "+name+" started again", "healthy, routes to all workers")
}
