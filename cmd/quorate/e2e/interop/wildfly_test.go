//go:build check || soak

package interop

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
)

// A WildFly has the three replicas in its proxy list. It is taken out of service and brought back
// in every possible way while a Tomcat serves the same application.
func TestCheckWildFly(t *testing.T) {
	t.Parallel() // safe in parallel: mostly idle, and measures no timings
	testWildFly(t, "ajp")
}

// Repeats TestCheckWildFly with the other listeners. Each takes several minutes.
func TestSoakWildFly(t *testing.T) {
	for _, listener := range []string{"http", "https"} {
		t.Run(listener, func(t *testing.T) { testWildFly(t, listener) })
	}
}

func testWildFly(t *testing.T, listener string) {
	k := &wildflyScenario{T: t, Faults: appserver.Faults{RefusesSessions: true}}
	defer k.Print()
	began := time.Now()
	k.home = appserver.UnpackWildFly(t)
	k.Add("WildFly fetched by Maven and unpacked", "%s", textfmt.Seconds(time.Since(began)))
	m := newMatrix(t, t.TempDir(), "upstream.tls.verify=none") // WildFly generates a self-signed certificate
	defer m.printResults("WildFly 39")
	m.deploySuite(k.home)
	appserver.BuildWar(t, k.home, "shop", t.TempDir(), appserver.ShopSource)

	k.Cluster = e2ekit.NewCluster(t, localcluster.Config{Set: []string{"upstream.tls.verify=none"}})
	k.Cluster.StartAll()
	traffic, mcmp := k.Cluster.Addresses()
	k.Traffic, k.MCMP = traffic, append(slices.Clone(mcmp), m.c.Replicas[0].MCMP)
	began = time.Now()
	w := k.start("wf", listener, nil)
	k.Add("with its "+listener+" listener", "registered at all 3 replicas %s after its start", textfmt.Seconds(time.Since(began)))
	k.Add("a session through the 3 replicas in turn", "%s", appserver.CheckStickySession(t, traffic, "/shop/session", 12))
	k.Add("host names", "%s", appserver.CheckAnyHostName(t, traffic[0], "/shop/session"))
	m.runWildFly(listener, "wf")
	mate := appserver.StartTomcat(t, appserver.BuildTomcat(t), "stays", mcmp)
	appserver.WaitUsable(k.Cluster, "stays", "/shop")
	k.run(listener, w)
	if err := mate.Stop(); err != nil {
		t.Errorf("the Tomcat: %v", err)
	}
}

// deploySuite installs the connector suite's application, which WildFly serves from its next start.
func (m *matrix) deploySuite(home string) {
	m.t.Helper()
	war := filepath.Join(m.dir, "war")
	appserver.BuildWar(m.t, home, "suite", war, filepath.Join(m.dir, "App.java"))
}

// runWildFly runs the suite through the connector that WildFly has registered.
func (m *matrix) runWildFly(connector, route string) {
	m.t.Helper()
	appserver.WaitUsable(m.c, route, "/suite")
	if w := m.c.WorkerAt(0, route); w.Type != connector {
		m.t.Errorf("%s registered as %s, not as %s", route, w.Type, connector)
	}
	m.addCell("WildFly 39", connector, route, "/suite").run()
}
