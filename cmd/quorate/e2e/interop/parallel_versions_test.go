//go:build check

package interop

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// versionsScenario observes the only worker of /shop through three replicas.
type versionsScenario struct {
	e2ekit.Report
	c             *e2ekit.Cluster
	traffic, mcmp []string
	sessions      []*versionSession
}

// A versionSession is a session of a running version.
type versionSession struct {
	client *loadgen.Client
	visits int
}

func newVersionsScenario(t *testing.T) *versionsScenario {
	k := &versionsScenario{T: t, c: e2ekit.StartCluster(t)}
	k.traffic, k.mcmp = k.c.Addresses()
	return k
}

func (k *versionsScenario) messages(replica int, command string) int {
	return int(k.c.Metric(replica, "quorate_mcmp_messages_total", `command="`+command+`"`))
}

func (k *versionsScenario) registrations() (sum int) {
	for i := range k.c.Replicas {
		sum += k.messages(i, "CONFIG")
	}
	return sum
}

// repeatFor calls f with one replica after the other until the given number of status intervals has passed.
func (k *versionsScenario) repeatFor(intervals, witness int, f func(replica int)) {
	k.T.Helper()
	end, calls := k.messages(witness, "STATUS")+intervals, 0
	e2ekit.WaitFor(k.T, 2*e2ekit.Timeout, "the worker's STATUS messages", func() error {
		f(calls % len(k.traffic))
		calls++
		if k.messages(witness, "STATUS") < end {
			return errors.New("too few")
		}
		return nil
	})
}

func (k *versionsScenario) startSession() {
	client := e2ekit.NewBrowser()
	k.T.Cleanup(client.Close)
	k.sessions = append(k.sessions, &versionSession{client: client})
	k.visitSessions(0)
}

func (k *versionsScenario) visitSessions(replica int) {
	for _, s := range k.sessions {
		s.visits++
		response := s.client.SendTo(k.traffic[replica], loadgen.Request{Method: http.MethodGet, Path: "/shop/session"})
		if _, visits := response.Count(); response.Err != nil || visits != s.visits {
			k.T.Fatalf("visit %d of a session: status %d, %v: %s", s.visits, response.Status, response.Err, response.Body)
		}
	}
}

// checkServed checks through one replica that the sessions continue, that new visitors are refused for at most two
// status intervals, and that the worker stops registering.
func (k *versionsScenario) checkServed(step string, witness int, act func()) {
	act()
	requests := 0
	var first, last time.Time
	refusedIn := map[int]bool{} // by the number of the status interval
	k.repeatFor(6, witness, func(int) {
		k.visitSessions(witness)
		requests += len(k.sessions)
		status, _, _ := e2ekit.Get(k.traffic[witness], "/shop/", "")
		if status != http.StatusOK {
			refusedIn[k.messages(witness, "STATUS")], last = true, time.Now()
			if first.IsZero() {
				first = last
			}
		}
	})
	k.c.AwaitHealthy(0, 1, 2)
	k.Add(step, "%d requests of sessions, none failed; new visitors refused for %s", requests, textfmt.Seconds(last.Sub(first)))
	if len(refusedIn) > 2 {
		k.T.Errorf("%s: new visitors were refused in %d status intervals", step, len(refusedIn))
	}
	k.checkStays(step, http.StatusOK)
}

// checkStays checks that all replicas keep responding with one status, and that the worker does not register.
func (k *versionsScenario) checkStays(step string, want int) {
	before := k.registrations()
	k.repeatFor(1, 0, func(int) {})
	k.repeatFor(3, 0, func(replica int) {
		k.visitSessions(replica)
		status, _, err := e2ekit.Get(k.traffic[replica], "/shop/", "")
		if status != want {
			k.T.Fatalf("%s: status %d, %v; want %d", step, status, err, want)
		}
	})
	if more := k.registrations() - before; more != 0 {
		k.T.Errorf("%s: %d further registrations", step, more)
	}
}

// checkReboot keeps a replica down until the worker has noticed that.
func (k *versionsScenario) checkReboot(replica int) {
	witness := (replica + 1) % 3
	k.c.KillReplica(replica)
	for _, s := range k.sessions {
		s.client.Close() // only its connections
	}
	k.repeatFor(3, witness, func(int) { k.visitSessions(witness) })
	k.checkServed("  reboot of "+k.c.Replicas[replica].Name, witness, func() {
		k.c.StartReplica(replica)
		e2ekit.WaitFor(k.T, e2ekit.Timeout, "the replica to start", func() error {
			k.visitSessions(witness)
			return k.c.CheckReady(replica)
		})
	})
}

// checkUndeployed checks that no replica has /shop on the worker, now or later.
func (k *versionsScenario) checkUndeployed(route string) {
	k.checkStays("undeployment", http.StatusNotFound)
	for i, r := range k.c.Replicas {
		if appserver.HasContext(k.c.WorkerAt(i, route), "/shop", "") {
			k.T.Errorf("%s still has /shop", r.Name)
		}
	}
	k.Add("undeployment", "stays in effect, without a registration")
}

func TestCheckParallelDeployment(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel() // safe in parallel: counts status intervals
	k := newVersionsScenario(t)
	defer k.Print()
	w := appserver.StartTomcatWith(t, appserver.BuildTomcat(t), "versions", "/api", k.mcmp)
	appserver.WaitUsable(k.c, w.Route, "/api")
	w.Do("start-version /shop##1")
	appserver.WaitUsable(k.c, w.Route, "/shop")
	k.startSession()
	step := func(command string, rebooted int) {
		k.checkServed(command, rebooted, func() { w.Do(command) })
		k.startSession()
		k.checkReboot(rebooted)
	}
	step("start-version /shop##2", 0)
	step("fail-version /shop##3", 1)
	k.sessions = k.sessions[1:]
	step("stop-version /shop##1", 2)
	step("undeploy /shop##1", 0)
	step("undeploy /shop##3", 1) // only the undeployment that leaves one version causes a REMOVE-APP
	k.sessions = nil
	w.Do("undeploy /shop##2")
	k.checkUndeployed(w.Route)
}

func TestCheckShutdownDuringAConfirmation(t *testing.T) {
	t.Parallel() // safe in parallel: measures no timings
	k := newVersionsScenario(t)
	defer k.Print()
	classes := appserver.BuildTomcat(t)
	appserver.StartTomcat(t, classes, "stays", k.mcmp)
	w := appserver.StartTomcat(t, classes, "versions", k.mcmp)
	appserver.WaitUsable(k.c, "stays", "/shop")
	appserver.WaitUsable(k.c, w.Route, "/shop")
	w.Do("start-version /shop##2")
	users := e2ekit.StartBrowsers(t, k.traffic, 12, 100, appserver.ShopRequests)
	users.WaitSession(w.Route)
	w.Do("undeploy /shop")
	k.repeatFor(2, 0, func(int) {}) // one STATUS of each worker
	appserver.Must(t, w.Stop())
	users.WaitRequests(100)
	k.AddRequests("undeploy the old version, and shut down", users.Stop())
}

func TestCheckWildFlyStopsStayInEffect(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel() // safe in parallel: counts status intervals
	k := newVersionsScenario(t)
	defer k.Print()
	home := appserver.UnpackWildFly(t)
	appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
	w := appserver.StartWildFly(t, home, "wf", "ajp", k.mcmp, nil, "-DstatusInterval=2")
	appserver.WaitUsable(k.c, "wf", "/shop")
	const proxy, shop = "/subsystem=modcluster/proxy=default", "(virtualhost=default-host,context=/shop)"
	w.RunCLI(proxy + ":stop-context" + shop)
	k.checkStays(":stop-context", http.StatusServiceUnavailable)
	k.Add(":stop-context", "stays in effect, without a registration")
	w.RunCLI(proxy + ":enable-context" + shop)
	appserver.WaitUsable(k.c, "wf", "/shop")
	w.Undeploy()
	k.checkUndeployed("wf")
}

func TestCheckWildFlyStaysStoppedDuringItsShutdown(t *testing.T) {
	t.Parallel() // safe in parallel: measures no timings
	k := newVersionsScenario(t)
	home := appserver.UnpackWildFly(t)
	appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
	w := appserver.StartWildFly(t, home, "wf", "ajp", k.mcmp, nil, "-DstatusInterval=2")
	appserver.WaitUsable(k.c, "wf", "/shop")
	traffic, _ := k.c.Addresses()
	appserver.CheckStickySession(t, traffic, "/shop/session", 3)
	appserver.Must(t, w.Stop())
	_, events, _ := k.c.RunCLI(0, "events", "--op", "DISABLE", "--context", "/shop")
	if strings.Count(events, "DISABLE") != 1 {
		t.Errorf("/shop should be disabled once, before it is stopped:\n%s", events)
	}
}
