//go:build check || soak

package interop

import (
	"cmp"
	"net"
	"os"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// tomcatVersionEdits lists the text replacements that adapt the worker to each Tomcat version.
var tomcatVersionEdits = map[string][]string{
	"9":    {"10.1.60", "9.0.120", "jakarta.servlet", "javax.servlet"},
	"10.1": nil,
	"11":   {"10.1.60", "11.0.27"},
}

// Three Tomcats serve one application. Two of them, one using HTTP and one using AJP, are taken out
// of service and brought back in every possible way, while clients with and without sessions send
// 100 requests per second. The remaining workers can serve every request, so no request may fail.
// Set TOMCAT=9 or TOMCAT=11 to test another version.
func TestCheckWorkersLeave(t *testing.T) {
	testenv.SkipIfShort(t)
	version := cmp.Or(os.Getenv("TOMCAT"), "10.1")
	changes, known := tomcatVersionEdits[version]
	if !known {
		t.Fatalf("TOMCAT: no version %s", version)
	}
	k := &leaveScenario{T: t, c: e2ekit.StartCluster(t), classes: appserver.BuildTomcat(t, changes...)}
	defer k.Print()
	k.traffic, k.mcmp = k.c.Addresses()
	k.start("stays", "HTTP/1.1", k.freePort())
	http, ajp := k.start("http", "HTTP/1.1", k.freePort()), k.start("ajp", "AJP/1.3", k.freePort())
	for protocol, w := range map[string]*appserver.Tomcat{"HTTP/1.1": http, "AJP/1.3": ajp} {
		name := "Tomcat " + version + ", " + protocol
		w = k.leaveGracefully(name, protocol, w)
		k.leaveByKill(name, protocol, w)
	}
}

// leaveScenario holds the state that the steps of TestCheckWorkersLeave share.
type leaveScenario struct {
	e2ekit.Report
	c             *e2ekit.Cluster
	classes       string
	traffic, mcmp []string
}

func (k *leaveScenario) freePort() string {
	k.T.Helper()
	_, port, _ := net.SplitHostPort(e2ekit.FreeAddress(k.T))
	return port
}

func (k *leaveScenario) start(route, protocol, port string) *appserver.Tomcat {
	k.T.Helper()
	w := appserver.StartTomcat(k.T, k.classes, route, k.mcmp, "-Dprotocol="+protocol, "-Dport="+port)
	appserver.WaitUsable(k.c, route, "/shop")
	return w
}

// leaveGracefully reloads and undeploys the application, then restarts the worker. It returns the
// new process.
func (k *leaveScenario) leaveGracefully(name, protocol string, w *appserver.Tomcat) *appserver.Tomcat {
	users := e2ekit.StartBrowsers(k.T, k.traffic, 12, 100, appserver.ShopRequests)
	users.WaitSession(w.Route)
	w.Do("reload /shop")
	users.WaitSession(w.Route)
	w.Do("undeploy /shop")
	users.WaitRequests(50)
	w.Do("deploy /shop")
	users.WaitSession(w.Route)
	if err := w.Stop(); err != nil {
		k.T.Errorf("%s: %v after stop", name, err)
	}
	users.WaitRequests(50)
	w = k.start(w.Route, protocol, w.Port)
	users.WaitSession(w.Route)
	k.AddRequests(name+": reload, undeploy, stop", users.Stop())
	return w
}

// leaveByKill kills the worker twice. It restarts the worker on another port the first time, and
// with another route the second time.
func (k *leaveScenario) leaveByKill(name, protocol string, w *appserver.Tomcat) {
	users := e2ekit.StartBrowsers(k.T, k.traffic, 12, 100, appserver.ShopRequests)
	users.WaitSession(w.Route)
	users.ExpectWorkerKill()
	w.Kill()
	users.WaitRequests(50)
	w = k.start(w.Route, protocol, k.freePort())
	users.WaitSession(w.Route)
	w.Kill()
	users.WaitRequests(50)
	w = k.start(w.Route+"-renamed", protocol, w.Port)
	users.WaitSession(w.Route)
	k.AddRequests(name+": kill -9, at another port, kill -9, with another route", users.Stop())
}
