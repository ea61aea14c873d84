//go:build check

package olderservers

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
)

// olderServer is an application server with a mod_cluster 1.x client. The directories are those that
// `.ci/install older-servers` creates.
type olderServer struct {
	name string
	home string // directory of the distribution
	jdk  string // directory of the JDK

	faults appserver.Faults

	// For Tomcat.
	client   string // directory of the mod_cluster client
	listener string // class name of the client's listener
	adapter  string // directory in testdata/older that replaces a module missing from Maven Central

	// For JBoss AS and WildFly, which include the client.
	configure func(connector string, mcmp []string) [][2]string // returns the edits of standalone.xml
}

const (
	listener11 = "org.jboss.modcluster.catalina.ModClusterListener"
	listener13 = "org.jboss.modcluster.container.catalina.standalone.ModClusterListener"
	listener14 = "org.jboss.modcluster.container.tomcat.ModClusterListener"
)

var olderServers = []olderServer{
	{name: "tomcat6-client1.1.0", home: "apache-tomcat-6.0.53", jdk: "jdk7", client: "mod_cluster-1.1.0", listener: listener11,
		faults: appserver.Faults{OmitsStop: true}},
	{name: "tomcat6-client1.1.3", home: "apache-tomcat-6.0.53", jdk: "jdk7", client: "mod_cluster-1.1.3", listener: listener11},
	{name: "tomcat7-client1.1.3", home: "apache-tomcat-7.0.109", jdk: "jdk7", client: "mod_cluster-1.1.3", listener: listener11,
		faults: appserver.Faults{EnablesEarly: true}},
	{name: "tomcat7-client1.4", home: "apache-tomcat-7.0.109", jdk: "jdk8", client: "mod_cluster-1.4.4", listener: listener14,
		faults: appserver.Faults{EnablesEarly: true}},
	{name: "tomcat8.0-client1.3", home: "apache-tomcat-8.0.52", jdk: "jdk8", client: "mod_cluster-1.3.14", listener: listener13, adapter: "tomcat8.0",
		faults: appserver.Faults{EnablesEarly: true}},
	{name: "tomcat8.5-client1.4", home: "apache-tomcat-8.5.100", jdk: "jdk8", client: "mod_cluster-1.4.4", listener: listener14, adapter: "tomcat8.5",
		faults: appserver.Faults{EnablesEarly: true}},
	{name: "jboss7-client1.2", home: "jboss-as-7.1.1.Final", jdk: "jdk7", configure: configureJBoss7,
		faults: appserver.Faults{DisablesLate: true}},
	{name: "wildfly8-client1.3", home: "wildfly-8.2.1.Final", jdk: "jdk8", configure: configureWildFly8,
		faults: appserver.Faults{DisablesLate: true}},
	{name: "wildfly10-client1.3", home: "wildfly-10.1.0.Final", jdk: "jdk8", configure: configureWildFly10},
}

// Each older server registers its HTTP or AJP connector with three replicas and keeps a sticky
// session. Under load, it then undeploys its application, is killed and restarted, and stops
// gracefully, while a current Tomcat serves the same application.
//
// No avoidable request may fail. Only two kinds of failure are unavoidable:
//   - The server is killed after it may have received a POST, which must not be retried, or
//     after a part of its response has been forwarded.
//   - The server itself refuses a request that its last MCMP message asks for; see Faults.
func TestCheckOlderServers(t *testing.T) {
	t.Parallel() // safe in parallel: measures no timings
	shop, current := buildOlderShop(t), appserver.BuildTomcat(t)
	for _, s := range olderServers {
		for _, connector := range []string{"http", "ajp"} {
			t.Run(s.name+"/"+connector, func(t *testing.T) {
				t.Parallel()
				k := &appserver.Scenario{T: t, Cluster: e2ekit.StartCluster(t), Faults: s.faults}
				defer k.Print()
				k.Traffic, k.MCMP = k.Cluster.Addresses()
				launch := s.install(t, connector, shop, k.MCMP)
				var w appserver.Server
				start := func() appserver.Server {
					w = launch()
					appserver.WaitUsable(k.Cluster, w.Route(), "/shop")
					return w
				}
				if a := k.Cluster.WorkerAt(0, start().Route()); a.Type != connector {
					t.Errorf("registered as %s, want %s", a.Type, connector)
				}
				k.Add("host names", "%s", appserver.CheckAnyHostName(t, k.Traffic[0], "/shop/session"))
				appserver.StartTomcat(t, current, "stays", k.MCMP)
				appserver.WaitUsable(k.Cluster, "stays", "/shop")
				k.Add("sticky sessions", "%s", checkSessionAt(t, k.Traffic, w.Route()))
				k.CheckRedeploy(s.name, w)
				k.CheckKill(s.name, "return", w, start)
				k.CheckGracefulStop(s.name, w)
			})
		}
	}
}

// checkSessionAt checks new sessions until one belongs to the given worker.
func checkSessionAt(t *testing.T, targets []string, route string) (result string) {
	t.Helper()
	e2ekit.WaitFor(t, e2ekit.Timeout, "a session at "+route, func() error {
		if result = appserver.CheckStickySession(t, targets, "/shop/session", 12); !strings.Contains(result, " at "+route+",") {
			return errors.New(result)
		}
		return nil
	})
	return result
}

// olderPath returns the path of a file that `.ci/install older-servers` has installed.
func olderPath(t *testing.T, elements ...string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	path := filepath.Join(cache, "quorate", "older-servers", filepath.Join(elements...))
	if err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		t.Fatalf("%v; run .ci/install older-servers", err)
	}
	return path
}

// buildOlderShop builds the shop for Java 7 and Servlet 2.5, and returns its unpacked WAR.
func buildOlderShop(t *testing.T) string {
	t.Helper()
	war, source := t.TempDir(), filepath.Join(t.TempDir(), "Shop.java")
	text := regexp.MustCompile(`.*WebServlet.*`).ReplaceAllString(appserver.ReadText(t, appserver.ShopSource), "")
	appserver.Must(t, os.WriteFile(source, []byte(strings.ReplaceAll(text, "jakarta.", "javax.")), 0o644))
	classes := filepath.Join(war, "WEB-INF", "classes")
	appserver.Must(t, os.MkdirAll(classes, 0o755))
	// The current JDK cannot compile for Java 7.
	javac := exec.Command(olderPath(t, "jdk8", "bin", "javac"), "-source", "7", "-target", "7", "-encoding", "UTF-8",
		"-cp", olderPath(t, "apache-tomcat-6.0.53", "lib")+"/*", "-d", classes, source)
	if out, err := javac.CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	appserver.Must(t, os.WriteFile(filepath.Join(war, "WEB-INF", "web.xml"), []byte(appserver.ReadText(t, "testdata/older/web.xml")), 0o644))
	return war
}

// install configures a new instance of the server, and returns a function that starts it.
func (s olderServer) install(t *testing.T, connector, shop string, mcmp []string) (launch func() appserver.Server) {
	t.Helper()
	if s.configure == nil {
		return s.installTomcat(t, connector, shop, mcmp)
	}
	// The instance shares everything with the distribution except the standalone directory.
	home, dist := t.TempDir(), olderPath(t, s.home)
	for _, name := range []string{"bin", "modules", "jboss-modules.jar", "welcome-content"} {
		appserver.Must(t, os.Symlink(filepath.Join(dist, name), filepath.Join(home, name)))
	}
	appserver.Must(t, os.CopyFS(filepath.Join(home, "standalone"), os.DirFS(filepath.Join(dist, "standalone"))))
	appserver.ConfigureStandalone(t, home, "standalone.xml", appserver.FreePort(t), s.configure(connector, mcmp)...)
	appserver.WriteWar(t, filepath.Join(home, "standalone", "deployments", "shop.war"), shop)
	return func() appserver.Server {
		return appserver.LaunchWildFly(t, home, "older", []string{"JAVA_HOME=" + olderPath(t, s.jdk), "JAVA="})
	}
}

// addModCluster returns the replacement that adds a mod_cluster subsystem with the given schema
// version and attributes. The load metric does not depend on how busy the host is.
func addModCluster(schema, attributes string) [2]string {
	return appserver.InsertAfter(`<profile>`, `<subsystem xmlns="urn:jboss:domain:modcluster:`+schema+`">
		<mod-cluster-config advertise="false" stop-context-timeout="3" `+attributes+`>
			<dynamic-load-provider><load-metric type="busyness"/></dynamic-load-provider>
		</mod-cluster-config></subsystem>`)
}

// configureJBoss7 relies on the client to prefer an AJP connector, because it cannot select one.
func configureJBoss7(connector string, mcmp []string) [][2]string {
	edits := [][2]string{
		addModCluster("1.0", fmt.Sprintf(`proxy-list=%q`, strings.Join(mcmp, ","))),
		appserver.InsertAfter(`<subsystem xmlns="urn:jboss:domain:web:1.1"`, ` instance-id="${jboss.node.name}"`),
	}
	if connector == "ajp" {
		edits = append(edits, appserver.InsertAfter(`socket-binding="http"/>`, `<connector name="ajp" protocol="AJP/1.3" scheme="http" socket-binding="ajp"/>`))
	}
	return edits
}

func configureWildFly8(connector string, mcmp []string) [][2]string {
	return [][2]string{appserver.AddAJPListener,
		addModCluster("1.2", fmt.Sprintf(`connector=%q proxy-list=%q`, appserver.UndertowListeners[connector], strings.Join(mcmp, ",")))}
}

func configureWildFly10(connector string, mcmp []string) [][2]string {
	names, bindings := appserver.OutboundBindings("lb", mcmp)
	return [][2]string{appserver.AddAJPListener, bindings,
		addModCluster("2.0", fmt.Sprintf(`connector=%q proxies=%q status-interval="1"`, appserver.UndertowListeners[connector], names))}
}

// standaloneTomcat is a Tomcat that is configured by a server.xml and deploys WAR files automatically.
type standaloneTomcat struct {
	*appserver.Process
	shop     string // the unpacked WAR to deploy
	deployed string // the directory into which Tomcat unpacks the WAR file
}

func (s olderServer) installTomcat(t *testing.T, connector, shop string, mcmp []string) (launch func() appserver.Server) {
	t.Helper()
	base, home := t.TempDir(), olderPath(t, s.home)
	for _, dir := range []string{"conf", "lib", "webapps"} {
		appserver.Must(t, os.Mkdir(filepath.Join(base, dir), 0o755))
	}
	appserver.Must(t, os.WriteFile(filepath.Join(base, "conf", "server.xml"), []byte(appserver.ReadText(t, "testdata/older/server.xml")), 0o644))
	classPath := fmt.Sprintf("%s/bin/*:%[1]s/lib/*:%s/*", home, olderPath(t, s.client))
	if s.adapter != "" {
		dir := t.TempDir()
		appserver.Must(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata/older", s.adapter))))
		appserver.CompileJava(t, classPath, dir, "--release=8", filepath.Join(dir, "Adapter.java"), "testdata/older/RequestValve.java")
		classPath += ":" + dir
	}
	args := append(strings.Fields(appserver.JVMOptions), "-cp", classPath, "-Dcatalina.base="+base, "-Dcatalina.home="+base,
		"-Djava.io.tmpdir="+t.TempDir(), "-Djboss.node.name=older", "-Dtest.listener="+s.listener, "-Dtest.proxies="+strings.Join(mcmp, ","),
		"-Dtest.port="+appserver.FreePort(t), "-Dtest.protocol="+map[string]string{"http": "HTTP/1.1", "ajp": "AJP/1.3"}[connector],
		"-Dtomcat.util.scan.DefaultJarScanner.jarsToSkip=*.jar", "-Dtomcat.util.scan.StandardJarScanFilter.jarsToSkip=*.jar",
		"org.apache.catalina.startup.Bootstrap", "start")
	deployed := filepath.Join(base, "webapps", "shop")
	appserver.WriteWar(t, deployed+".war", shop)
	return func() appserver.Server {
		p := appserver.StartProcess(t, "older", exec.Command(olderPath(t, s.jdk, "bin", "java"), args...))
		e2ekit.WaitFor(t, 5*e2ekit.Timeout, "Tomcat to start", func() error {
			p.MustRun()
			if !strings.Contains(appserver.ReadText(t, p.LogFile), "Server startup in") {
				return errors.New("still starting")
			}
			return nil
		})
		return &standaloneTomcat{p, shop, deployed}
	}
}

// Deploy renames the WAR file into place, so that Tomcat never sees an incomplete file.
func (w *standaloneTomcat) Deploy() {
	w.T.Helper()
	appserver.WriteWar(w.T, w.deployed+".new", w.shop)
	appserver.Must(w.T, os.Rename(w.deployed+".new", w.deployed+".war"))
}

func (w *standaloneTomcat) Undeploy() {
	w.T.Helper()
	appserver.Must(w.T, os.Remove(w.deployed+".war"))
	e2ekit.WaitFor(w.T, e2ekit.Timeout, "Tomcat to undeploy /shop", func() error {
		if _, err := os.Stat(w.deployed); err == nil {
			return errors.New("its directory still exists")
		}
		return nil
	})
}
