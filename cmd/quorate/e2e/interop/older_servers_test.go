//go:build check || soak

package interop

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// olderServer is an application server with a mod_cluster 1.x client. The directories are those that
// `.ci/install older-servers` creates.
type olderServer struct {
	name string
	home string // directory of the distribution
	jdk  string // directory of the JDK

	faults serverFaults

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
		faults: serverFaults{omitsStop: true}},
	{name: "tomcat6-client1.1.3", home: "apache-tomcat-6.0.53", jdk: "jdk7", client: "mod_cluster-1.1.3", listener: listener11},
	{name: "tomcat7-client1.1.3", home: "apache-tomcat-7.0.109", jdk: "jdk7", client: "mod_cluster-1.1.3", listener: listener11,
		faults: serverFaults{enablesEarly: true}},
	{name: "tomcat7-client1.4", home: "apache-tomcat-7.0.109", jdk: "jdk8", client: "mod_cluster-1.4.4", listener: listener14,
		faults: serverFaults{enablesEarly: true}},
	{name: "tomcat8.0-client1.3", home: "apache-tomcat-8.0.52", jdk: "jdk8", client: "mod_cluster-1.3.14", listener: listener13, adapter: "tomcat8.0",
		faults: serverFaults{enablesEarly: true}},
	{name: "tomcat8.5-client1.4", home: "apache-tomcat-8.5.100", jdk: "jdk8", client: "mod_cluster-1.4.4", listener: listener14, adapter: "tomcat8.5",
		faults: serverFaults{enablesEarly: true}},
	{name: "jboss7-client1.2", home: "jboss-as-7.1.1.Final", jdk: "jdk7", configure: configureJBoss7,
		faults: serverFaults{disablesLate: true}},
	{name: "wildfly8-client1.3", home: "wildfly-8.2.1.Final", jdk: "jdk8", configure: configureWildFly8,
		faults: serverFaults{disablesLate: true}},
	{name: "wildfly10-client1.3", home: "wildfly-10.1.0.Final", jdk: "jdk8", configure: configureWildFly10},
}

// Each older server registers its HTTP or AJP connector with three replicas and keeps a sticky
// session. Under load, it then undeploys its application, is killed and restarted, and stops
// gracefully, while a current Tomcat serves the same application.
//
// No avoidable request may fail. Only two kinds of failure are unavoidable:
//   - The server is killed after it may have received a POST, which must not be retried, or
//     after a part of its response has been forwarded.
//   - The server itself refuses a request that its last MCMP message asks for; see serverFaults.
func TestCheckOlderServers(t *testing.T) {
	t.Parallel() // safe in parallel: measures no timings
	shop, current := buildOlderShop(t), buildTomcat(t)
	for _, s := range olderServers {
		for _, connector := range []string{"http", "ajp"} {
			t.Run(s.name+"/"+connector, func(t *testing.T) {
				t.Parallel()
				k := &serverScenario{Report: e2ekit.Report{T: t}, c: e2ekit.StartCluster(t), faults: s.faults}
				defer k.Print()
				k.traffic, k.mcmp = k.c.Addresses()
				launch := s.install(t, connector, shop, k.mcmp)
				var w appServer
				start := func() appServer {
					w = launch()
					waitUsable(k.c, w.route(), "/shop")
					return w
				}
				if a := k.c.WorkerAt(0, start().route()); a.Type != connector {
					t.Errorf("registered as %s, want %s", a.Type, connector)
				}
				startTomcat(t, current, "stays", k.mcmp)
				waitUsable(k.c, "stays", "/shop")
				k.Add("sticky sessions", "%s", checkSessionAt(t, k.traffic, w.route()))
				k.checkRedeploy(s.name, w)
				k.checkKill(s.name, "return", w, start)
				k.checkGracefulStop(s.name, w)
			})
		}
	}
}

// checkSessionAt checks new sessions until one belongs to the given worker.
func checkSessionAt(t *testing.T, targets []string, route string) (result string) {
	t.Helper()
	e2ekit.WaitFor(t, e2ekit.Timeout, "a session at "+route, func() error {
		if result = checkStickySession(t, targets, "/shop/session", 12); !strings.Contains(result, " at "+route+",") {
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

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

func freePort(t *testing.T) string {
	t.Helper()
	_, port, _ := net.SplitHostPort(e2ekit.FreeAddress(t))
	return port
}

// buildOlderShop builds the shop for Java 7 and Servlet 2.5, and returns its unpacked WAR.
func buildOlderShop(t *testing.T) string {
	t.Helper()
	war, source := t.TempDir(), filepath.Join(t.TempDir(), "Shop.java")
	text := regexp.MustCompile(`.*WebServlet.*`).ReplaceAllString(readText(t, shopSource), "")
	must(t, os.WriteFile(source, []byte(strings.ReplaceAll(text, "jakarta.", "javax.")), 0o644))
	compileJava(t, olderPath(t, "apache-tomcat-6.0.53", "lib")+"/*", filepath.Join(war, "WEB-INF", "classes"), "--release=7", source)
	must(t, os.WriteFile(filepath.Join(war, "WEB-INF", "web.xml"), []byte(readText(t, "testdata/older/web.xml")), 0o644))
	return war
}

// install configures a new instance of the server, and returns a function that starts it.
func (s olderServer) install(t *testing.T, connector, shop string, mcmp []string) (launch func() appServer) {
	t.Helper()
	if s.configure == nil {
		return s.installTomcat(t, connector, shop, mcmp)
	}
	// The instance shares everything with the distribution except the standalone directory.
	home, dist := t.TempDir(), olderPath(t, s.home)
	for _, name := range []string{"bin", "modules", "jboss-modules.jar", "welcome-content"} {
		must(t, os.Symlink(filepath.Join(dist, name), filepath.Join(home, name)))
	}
	must(t, os.CopyFS(filepath.Join(home, "standalone"), os.DirFS(filepath.Join(dist, "standalone"))))
	configureStandalone(t, home, "standalone.xml", freePort(t), s.configure(connector, mcmp)...)
	writeWar(t, filepath.Join(home, "standalone", "deployments", "shop.war"), shop)
	return func() appServer {
		return launchWildFly(t, home, "older", []string{"JAVA_HOME=" + olderPath(t, s.jdk), "JAVA="})
	}
}

// configureStandalone adds the mod_cluster extension to a configuration file of JBoss AS or WildFly,
// assigns the given HTTP port and free other ports, and applies the edits. The file should not be an
// HA profile, because those use multicast for JGroups.
func configureStandalone(t *testing.T, home, name, httpPort string, edits ...[2]string) {
	t.Helper()
	file := filepath.Join(home, "standalone", "configuration", name)
	binding := regexp.MustCompile(`(<socket-binding name="([^"]*)"[^>]* port=)"[^"]*"`)
	text := binding.ReplaceAllStringFunc(readText(t, file), func(element string) string {
		parts, port := binding.FindStringSubmatch(element), freePort(t)
		if parts[2] == "http" {
			port = httpPort
		}
		return fmt.Sprintf("%s%q", parts[1], port)
	})
	text = replaceOnce(t, text, append(edits,
		insertAfter(`<extensions>`, `<extension module="org.jboss.as.modcluster"/>`),
		[2]string{`scan-interval="5000"`, `scan-interval="500"`})...)
	must(t, os.WriteFile(file, []byte(text), 0o644))
}

// insertAfter returns the replacement that inserts text after anchor.
func insertAfter(anchor, text string) [2]string { return [2]string{anchor, anchor + text} }

// addModCluster returns the replacement that adds a mod_cluster subsystem with the given schema
// version and attributes. The load metric does not depend on how busy the host is.
func addModCluster(schema, attributes string) [2]string {
	return insertAfter(`<profile>`, `<subsystem xmlns="urn:jboss:domain:modcluster:`+schema+`">
		<mod-cluster-config advertise="false" stop-context-timeout="3" `+attributes+`>
			<dynamic-load-provider><load-metric type="busyness"/></dynamic-load-provider>
		</mod-cluster-config></subsystem>`)
}

// configureJBoss7 relies on the client to prefer an AJP connector, because it cannot select one.
func configureJBoss7(connector string, mcmp []string) [][2]string {
	edits := [][2]string{
		addModCluster("1.0", fmt.Sprintf(`proxy-list=%q`, strings.Join(mcmp, ","))),
		insertAfter(`<subsystem xmlns="urn:jboss:domain:web:1.1"`, ` instance-id="${jboss.node.name}"`),
	}
	if connector == "ajp" {
		edits = append(edits, insertAfter(`socket-binding="http"/>`, `<connector name="ajp" protocol="AJP/1.3" scheme="http" socket-binding="ajp"/>`))
	}
	return edits
}

// addAJPListener is the replacement that adds an AJP listener to WildFly.
var addAJPListener = insertAfter(`<server name="default-server">`, `<ajp-listener name="ajp" socket-binding="ajp"/>`)

// undertowListeners maps a connector type to the name of WildFly's listener.
var undertowListeners = map[string]string{"http": "default", "ajp": "ajp"}

func configureWildFly8(connector string, mcmp []string) [][2]string {
	return [][2]string{addAJPListener,
		addModCluster("1.2", fmt.Sprintf(`connector=%q proxy-list=%q`, undertowListeners[connector], strings.Join(mcmp, ",")))}
}

func configureWildFly10(connector string, mcmp []string) [][2]string {
	names, bindings := outboundBindings("lb", mcmp)
	return [][2]string{addAJPListener, bindings,
		addModCluster("2.0", fmt.Sprintf(`connector=%q proxies=%q status-interval="1"`, undertowListeners[connector], names))}
}

// standaloneTomcat is a Tomcat that is configured by a server.xml and deploys WAR files automatically.
type standaloneTomcat struct {
	*serverProcess
	shop     string // the unpacked WAR to deploy
	deployed string // the directory into which Tomcat unpacks the WAR file
}

func (s olderServer) installTomcat(t *testing.T, connector, shop string, mcmp []string) (launch func() appServer) {
	t.Helper()
	base, home := t.TempDir(), olderPath(t, s.home)
	for _, dir := range []string{"conf", "lib", "webapps"} {
		must(t, os.Mkdir(filepath.Join(base, dir), 0o755))
	}
	must(t, os.WriteFile(filepath.Join(base, "conf", "server.xml"), []byte(readText(t, "testdata/older/server.xml")), 0o644))
	classPath := fmt.Sprintf("%s/bin/*:%[1]s/lib/*:%s/*", home, olderPath(t, s.client))
	if s.adapter != "" {
		dir := t.TempDir()
		must(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata/older", s.adapter))))
		compileJava(t, classPath, dir, "--release=8", filepath.Join(dir, "Adapter.java"), "testdata/older/RequestValve.java")
		classPath += ":" + dir
	}
	args := append(strings.Fields(serverJVMOptions), "-cp", classPath, "-Dcatalina.base="+base, "-Dcatalina.home="+base,
		"-Djava.io.tmpdir="+t.TempDir(), "-Djboss.node.name=older", "-Dtest.listener="+s.listener, "-Dtest.proxies="+strings.Join(mcmp, ","),
		"-Dtest.port="+freePort(t), "-Dtest.protocol="+map[string]string{"http": "HTTP/1.1", "ajp": "AJP/1.3"}[connector],
		"-Dtomcat.util.scan.DefaultJarScanner.jarsToSkip=*.jar", "-Dtomcat.util.scan.StandardJarScanFilter.jarsToSkip=*.jar",
		"org.apache.catalina.startup.Bootstrap", "start")
	deployed := filepath.Join(base, "webapps", "shop")
	writeWar(t, deployed+".war", shop)
	return func() appServer {
		p := startServerProcess(t, "older", exec.Command(olderPath(t, s.jdk, "bin", "java"), args...))
		e2ekit.WaitFor(t, 5*e2ekit.Timeout, "Tomcat to start", func() error {
			p.mustRun()
			if !strings.Contains(readText(t, p.logFile), "Server startup in") {
				return errors.New("still starting")
			}
			return nil
		})
		return &standaloneTomcat{p, shop, deployed}
	}
}

// deploy renames the WAR file into place, so that Tomcat never sees an incomplete file.
func (w *standaloneTomcat) deploy() {
	w.t.Helper()
	writeWar(w.t, w.deployed+".new", w.shop)
	must(w.t, os.Rename(w.deployed+".new", w.deployed+".war"))
}

func (w *standaloneTomcat) undeploy() {
	w.t.Helper()
	must(w.t, os.Remove(w.deployed+".war"))
	e2ekit.WaitFor(w.t, e2ekit.Timeout, "Tomcat to undeploy /shop", func() error {
		if _, err := os.Stat(w.deployed); err == nil {
			return errors.New("its directory still exists")
		}
		return nil
	})
}
