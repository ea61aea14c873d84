//go:build check || soak

package e2e

import (
	"cmp"
	"net"
	"os"
	"testing"

	"github.com/quorate/quorate/internal/testutil/javatest"
)

// tomcatVersionEdits lists the text replacements that adapt testdata/tomcat to each Tomcat version.
var otherTomcats = map[string][]string{
	"9":    {"10.1.60", "9.0.120", "jakarta.servlet", "javax.servlet"},
	"10.1": nil,
	"11":   {"10.1.60", "11.0.27"},
}

// Three Tomcats serve one application. One with HTTP and one with AJP leave and return in every
// possible way, while clients with and without sessions send 100 requests per second. The remaining
// workers can serve every request, so none may fail. Set TOMCAT=9 or TOMCAT=11 to test another
// version.
func TestCheckWorkersLeave(t *testing.T) {
	version := cmp.Or(os.Getenv("TOMCAT"), "10.1")
	changes, known := otherTomcats[version]
	if !known {
		t.Fatalf("TOMCAT: no version %s", version)
	}
	k := &leaving{report: report{t: t}, c: startCluster(t), classes: javatest.Build(t, "testdata/tomcat", changes...)}
	defer k.print()
	k.traffic, k.mcmp = k.c.addresses()
	k.start("stays", "HTTP/1.1", k.port())
	http, ajp := k.start("http", "HTTP/1.1", k.port()), k.start("ajp", "AJP/1.3", k.port())
	for protocol, w := range map[string]*tomcat{"HTTP/1.1": http, "AJP/1.3": ajp} {
		name := "Tomcat " + version + ", " + protocol
		w = k.inOrder(name, protocol, w)
		k.killed(name, protocol, w)
	}
}

// leaveScenario holds the state that the steps of TestCheckWorkersLeave share.
type leaving struct {
	report
	c             *cluster
	classes       string
	traffic, mcmp []string
}

func (k *leaving) port() string {
	k.t.Helper()
	_, port, _ := net.SplitHostPort(reserve(k.t))
	return port
}

func (k *leaving) start(route, protocol, port string) *tomcat {
	k.t.Helper()
	w := startTomcat(k.t, k.classes, route, k.mcmp, "-Dprotocol="+protocol, "-Dport="+port)
	k.c.waitUsable(route, "/shop")
	return w
}

// leaveGracefully reloads and undeploys the application, then restarts the worker. It returns the
// new process.
func (k *leaving) inOrder(name, protocol string, w *tomcat) *tomcat {
	users := sendCrowd(k.t, k.traffic, 12, 100, shopVisits)
	users.untilUsed(k.t, w.route, true)
	w.Do("reload /shop")
	users.untilUsed(k.t, w.route, true)
	w.Do("undeploy /shop")
	users.during(k.t, 50)
	w.Do("deploy /shop")
	users.untilUsed(k.t, w.route, true)
	if err := w.Stop(); err != nil {
		k.t.Errorf("%s: %v after stop", name, err)
	}
	users.during(k.t, 50)
	w = k.start(w.route, protocol, w.port)
	users.untilUsed(k.t, w.route, true)
	k.total(name+": reload, undeploy, stop", users.sendHome(), false)
	return w
}

// leaveByKill kills the worker twice. It returns first on another port and then with another route.
func (k *leaving) killed(name, protocol string, w *tomcat) {
	users := sendCrowd(k.t, k.traffic, 12, 100, shopVisits)
	users.untilUsed(k.t, w.route, true)
	w.Kill()
	users.during(k.t, 50)
	w = k.start(w.route, protocol, k.port())
	users.untilUsed(k.t, w.route, true)
	w.Kill()
	users.during(k.t, 50)
	w = k.start(w.route+"-renamed", protocol, w.port)
	users.untilUsed(k.t, w.route, true)
	k.total(name+": kill -9, at another port, kill -9, with another route", users.sendHome(), true)
}
