//go:build check

package interop

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// Two workers restart in turn with a changed node setting and a changed balancer setting. The run with
// a quorum is the control: it shows which failures the server itself causes.
func TestCheckRestartWithChangedSettings(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for _, kind := range []serverKind{
		{name: "Tomcat", install: installRestartableTomcat},
		{name: "Tomcat-one-address", install: installTomcatWithOneAddress},
		{name: "WildFly", install: installRestartableWildFly, faults: appserver.Faults{RefusesSessions: true}},
	} {
		t.Run(kind.name+"/control", func(t *testing.T) {
			k := startSettingsScenario(t, kind)
			defer k.finish()
			k.restartWorkers()
			k.awaitStored()
		})
		t.Run(kind.name+"/no-quorum", func(t *testing.T) {
			k := startSettingsScenario(t, kind)
			defer k.finish()
			k.loseQuorum()
			k.restartWorkers()
			k.restoreQuorum()
			k.awaitStored()
		})
	}
}

// serverKind describes an application server whose workers serve restartedContexts.
type serverKind struct {
	name    string
	install func(t *testing.T, route string, mcmp []string) startServer
	faults  appserver.Faults
}

// startServer starts a worker with the given system properties, always at the same address.
type startServer func(properties ...string) (stop func() error)

var restartedContexts = []string{"/shop", "/api"}

func installRestartableTomcat(t *testing.T, route string, mcmp []string) startServer {
	classes := appserver.BuildTomcat(t)
	_, port, _ := net.SplitHostPort(e2ekit.FreeAddress(t))
	return func(properties ...string) func() error {
		return appserver.StartTomcat(t, classes, route, mcmp, append(properties, "-Dport="+port)...).Stop
	}
}

// installTomcatWithOneAddress connects a Tomcat through a TCP load balancer to the replica that keeps running.
func installTomcatWithOneAddress(t *testing.T, route string, mcmp []string) startServer {
	return installRestartableTomcat(t, route, []string{startTCPBalancer(t, mcmp[:1], math.MaxInt)})
}

func installRestartableWildFly(t *testing.T, route string, mcmp []string) startServer {
	home := appserver.UnpackWildFly(t)
	for _, path := range restartedContexts {
		appserver.BuildWar(t, home, path[1:], t.TempDir(), appserver.ShopSource)
	}
	var ports appserver.WildFlyPorts
	return func(properties ...string) func() error {
		w := appserver.StartWildFly(t, home, route, "ajp", mcmp, ports, append(properties, "-DstatusInterval=1")...)
		ports = w.Ports
		return w.Stop
	}
}

type restartableWorker struct {
	route string
	start startServer
	stop  func() error
}

// settingsScenario sends uninterrupted traffic through the first replica, and counts it by phase.
type settingsScenario struct {
	e2ekit.Report
	c       *e2ekit.Cluster
	faults  appserver.Faults
	workers []restartableWorker
	phase   string
	crowds  []*loadgen.Load // one for each of restartedContexts
}

func startSettingsScenario(t *testing.T, kind serverKind) *settingsScenario {
	k := &settingsScenario{T: t, c: e2ekit.StartCluster(t), faults: kind.faults}
	_, mcmp := k.c.Addresses()
	for _, route := range []string{"w1", "w2"} {
		start := kind.install(t, route, mcmp)
		k.workers = append(k.workers, restartableWorker{route: route, start: start, stop: start()})
		appserver.WaitUsable(k.c, route, restartedContexts...)
	}
	return k
}

// longSessionVisits counts few requests towards the end of a session, so sessions outlast a shutdown.
func longSessionVisits(path string) []loadgen.Request {
	return []loadgen.Request{
		{Method: http.MethodGet, Path: path + "/session", Counted: true},
		{Method: http.MethodGet, Path: path + "/"},
		{Method: http.MethodGet, Path: path + "/", NoCookie: true},
		{Method: http.MethodGet, Path: path + "/slow?ms=60"},
		{Method: http.MethodGet, Path: path + "/slow?ms=60", NoCookie: true},
		{Method: http.MethodPost, Path: path + "/echo", Body: "one article"},
		{Method: http.MethodPost, Path: path + "/echo", Body: "one article", NoCookie: true},
	}
}

// beginPhase starts new clients before it ends the previous phase.
func (k *settingsScenario) beginPhase(name string) {
	var crowds []*loadgen.Load
	for _, path := range restartedContexts {
		crowds = append(crowds, e2ekit.StartBrowsers(k.T, []string{k.c.Replicas[0].Traffic}, 14, 100, longSessionVisits(path)))
	}
	k.endPhase()
	k.phase, k.crowds = name, crowds
}

func (k *settingsScenario) endPhase() {
	for i, users := range k.crowds {
		k.AddRequests(k.phase+", "+restartedContexts[i], users.Stop())
	}
}

// finish must run before the test's cleanup kills the workers.
func (k *settingsScenario) finish() {
	k.endPhase()
	k.Print()
}

func (k *settingsScenario) loseQuorum() {
	k.beginPhase("loss of the quorum")
	k.c.KillReplica(1)
	k.c.KillReplica(2)
	e2ekit.WaitFor(k.T, e2ekit.Timeout, "the loss of the quorum", func() error {
		if k.c.Status(0).Cluster.Leader != "" {
			return errors.New("there is a leader")
		}
		return nil
	})
}

func (k *settingsScenario) restartWorkers() {
	for _, w := range k.workers {
		k.shutDown(w)
		k.beginPhase("start of " + w.route)
		w.start("-Dping=7", "-DmaxAttempts=3")
		for _, users := range k.crowds {
			users.WaitUsed(w.route)
		}
	}
}

func (k *settingsScenario) shutDown(w restartableWorker) {
	k.beginPhase("shutdown of " + w.route)
	for _, users := range k.crowds {
		users.WaitSession(w.route)
		users.WaitRequests(100) // every client has a session
		if k.faults.RefusesSessions {
			appserver.TolerateRefusedSessions(users, w.route)
		}
	}
	before := countMessages(k.c, 0, `command="STOP-APP"`)
	if err := w.stop(); err != nil {
		k.T.Errorf("%s: %v after stop", w.route, err)
	}
	k.crowds[0].WaitRequests(50)
	k.Add(k.phase, "%d STOP-APP received", countMessages(k.c, 0, `command="STOP-APP"`)-before)
}

func (k *settingsScenario) restoreQuorum() {
	k.beginPhase("heal")
	k.c.StartReplica(1)
	k.c.StartReplica(2)
	k.c.AwaitHealthy(0, 1, 2)
}

// awaitStored waits until every replica has the new settings, and then for three more status intervals.
func (k *settingsScenario) awaitStored() {
	for i, r := range k.c.Replicas {
		e2ekit.WaitFor(k.T, e2ekit.Timeout, r.Name+" to store the new settings", func() error { return k.checkStored(i) })
	}
	for _, w := range k.workers {
		appserver.WaitUsable(k.c, w.route, restartedContexts...)
	}
	k.crowds[0].WaitRequests(300)
}

func (k *settingsScenario) checkStored(replica int) error {
	for _, w := range k.c.Workers(replica) {
		if w.Provisional {
			return fmt.Errorf("%s is provisional", w.Route)
		}
	}
	dump := e2ekit.MustSendMCMP(k.T, k.c.Replicas[replica].MCMP, "DUMP", "/", "").Body
	if strings.Count(dump, "ping: 7,") != len(k.workers) || !strings.Contains(dump, "maxAttempts: 3\n") {
		return errors.New(dump)
	}
	return nil
}
