//go:build check || soak

package interop

import (
	"archive/zip"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/childproc"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/javatest"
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
	k := &wildflyScenario{serverScenario: serverScenario{Report: e2ekit.Report{T: t}, faults: serverFaults{refusesSessions: true}}}
	defer k.Print()
	began := time.Now()
	k.home = unpackWildFly(t)
	k.Add("WildFly fetched by Maven and unpacked", "%s", textfmt.Seconds(time.Since(began)))
	m := newMatrix(t, t.TempDir(), "upstream.tls.verify=none") // WildFly generates a self-signed certificate
	defer m.printResults("WildFly 39")
	m.deploySuite(k.home)
	buildWar(t, k.home, "shop", t.TempDir(), shopSource)

	k.c = e2ekit.NewCluster(t, localcluster.Config{Set: []string{"upstream.tls.verify=none"}})
	k.c.StartAll()
	traffic, mcmp := k.c.Addresses()
	k.traffic, k.mcmp = traffic, append(slices.Clone(mcmp), m.c.Replicas[0].MCMP)
	began = time.Now()
	w := k.start("wf", listener, nil)
	k.Add("with its "+listener+" listener", "registered at all 3 replicas %s after its start", textfmt.Seconds(time.Since(began)))
	k.Add("a session through the 3 replicas in turn", "%s", checkStickySession(t, traffic, "/shop/session", 12))
	m.runWildFly(listener, "wf")
	mate := startTomcat(t, buildTomcat(t), "stays", mcmp)
	waitUsable(k.c, "stays", "/shop")
	k.run(listener, w)
	if err := mate.Stop(); err != nil {
		t.Errorf("the Tomcat: %v", err)
	}
}

// deploySuite installs the connector suite's application, which WildFly serves from its next start.
func (m *matrix) deploySuite(home string) {
	m.t.Helper()
	war := filepath.Join(m.dir, "war")
	buildWar(m.t, home, "suite", war, filepath.Join(m.dir, "App.java"))
}

// runWildFly runs the suite through the connector that WildFly has registered.
func (m *matrix) runWildFly(connector, route string) {
	m.t.Helper()
	waitUsable(m.c, route, "/suite")
	if w := m.c.WorkerAt(0, route); w.Type != connector {
		m.t.Errorf("%s registered as %s, not as %s", route, w.Type, connector)
	}
	m.addCell("WildFly 39", connector, route, "/suite").run()
}

// unpackWildFly unpacks a fresh WildFly and returns its home directory.
func unpackWildFly(t *testing.T) string {
	t.Helper()
	return unpackProduct(t, filepath.Join(sourceDir, "wildfly"))
}

// sourceDir holds the Maven projects of the servers.
var sourceDir = filepath.Join(e2ekit.Root, "cmd/quorate/e2e/interop/testdata")

// shopSource is the servlet of the shop application for WildFly.
var shopSource = filepath.Join(sourceDir, "wildfly", "Shop.java")

// unpackProduct runs a Maven project whose directory is named after a product, and returns the
// directory that it has unpacked.
func unpackProduct(t *testing.T, project string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(project)); err != nil {
		t.Fatal(err)
	}
	javatest.Maven(t, dir)
	homes, err := filepath.Glob(filepath.Join(dir, "target", filepath.Base(project)+"-*"))
	if err != nil || len(homes) != 1 {
		t.Fatalf("unpacked: %v, %v", homes, err)
	}
	return homes[0]
}

// wildflyPorts maps listener names to ports.
type wildflyPorts map[string]string

// wildfly is a WildFly or JBoss AS server process.
type wildfly struct {
	*serverProcess
	home  string
	ports wildflyPorts
	shop  string // path of the shop deployment; marker files add a suffix to it
}

// proxyProperties lets system properties override some defaults of the mod_cluster subsystem.
const proxyProperties = `status-interval="${statusInterval:10}" ping="${ping:10}" max-attempts="${maxAttempts:1}"` +
	` balancer="${balancer:mycluster}" proxy-url="${proxyURL:/}"`

// startWildFly starts a server whose mod_cluster subsystem lists the replicas, and waits until the
// shop application is deployed. listener selects the connector to register. If ports is nil, new
// ports are allocated. The remaining arguments are passed to the server.
func startWildFly(t *testing.T, home, name, listener string, mcmp []string, ports wildflyPorts, more ...string) *wildfly {
	t.Helper()
	if listener == "http" {
		listener = "default"
	}
	if ports == nil {
		ports = wildflyPorts{}
		for _, p := range []string{"http", "https", "ajp", "management.http", "management.https"} {
			_, ports[p], _ = net.SplitHostPort(e2ekit.FreeAddress(t))
		}
	}
	file := filepath.Join(home, "standalone", "configuration", "standalone-ha.xml")
	fresh := file + ".fresh"
	text, err := os.ReadFile(fresh)
	if errors.Is(err, os.ErrNotExist) { // first start
		text, err = os.ReadFile(file)
		err = errors.Join(err, os.WriteFile(fresh, text, 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	names, bindings := outboundBindings("lb", mcmp)
	changed := replaceOnce(t, string(text), [][2]string{
		{`<proxy name="default" advertise-socket="modcluster" listener="ajp">`,
			fmt.Sprintf(`<proxy name="default" advertise="false" listener=%q stop-context-timeout="3" proxies=%q %s>`, listener, names, proxyProperties)},
		bindings,
		// AJP transmits the client address itself. The HTTP listeners must be told to read it from
		// the X-Forwarded headers.
		{`<http-listener name="default"`, `<http-listener name="default" proxy-address-forwarding="true" certificate-forwarding="true"`},
		{`<https-listener name="https"`, `<https-listener name="https" proxy-address-forwarding="true"`},
		{`port="55200"`, `port="0"`}, // use any free JGroups port, because another WildFly may be running
		// The default load metric is the host's CPU load, so a busy host would get hardly any
		// sessions.
		{`<load-metric type="cpu"/>`, `<load-metric type="heap"/>`},
	}...)
	if err := os.WriteFile(file, []byte(changed), 0o644); err != nil {
		t.Fatal(err)
	}

	args := append([]string{"-c", "standalone-ha.xml"}, more...)
	for p, port := range ports {
		args = append(args, fmt.Sprintf("-Djboss.%s.port=%s", p, port))
	}
	w := launchWildFly(t, home, name, nil, args...)
	w.ports = ports
	return w
}

// outboundBindings returns the space-separated names of one outbound socket binding for each
// address, and the replacement that adds the bindings to a server configuration.
func outboundBindings(prefix string, addresses []string) (names string, replacement [2]string) {
	const existing = `<outbound-socket-binding name="mail-smtp">`
	bindings := ""
	for i, addr := range addresses {
		host, port, _ := net.SplitHostPort(addr)
		name := fmt.Sprint(prefix, i+1)
		names += " " + name
		bindings += fmt.Sprintf(`<outbound-socket-binding name=%q><remote-destination host=%q port=%q/></outbound-socket-binding>`, name, host, port)
	}
	return strings.TrimSpace(names), [2]string{existing, bindings + existing}
}

// replaceOnce applies replacements, each a pair of old and new text. The old text must occur exactly
// once.
func replaceOnce(t *testing.T, text string, replacements ...[2]string) string {
	t.Helper()
	for _, r := range replacements {
		if n := strings.Count(text, r[0]); n != 1 {
			t.Fatalf("%s occurs %d times, want once", r[0], n)
		}
		text = strings.Replace(text, r[0], r[1], 1)
	}
	return text
}

// launchWildFly starts a configured server with additional environment variables and arguments, and
// waits until the shop application is deployed.
func launchWildFly(t *testing.T, home, name string, env []string, args ...string) *wildfly {
	t.Helper()
	w := &wildfly{serverProcess: &serverProcess{t: t}, home: home, shop: filepath.Join(home, "standalone", "deployments", "shop.war")}
	os.Remove(w.shop + ".deployed") // remove the marker left by the previous start
	w.writeMarker(".dodeploy")
	// If the test binary dies, only the shell receives SIGTERM, so it passes the signal on to its process group.
	const script = `trap 'trap "" TERM; kill 0' EXIT; . "$0"`
	cmd := exec.Command("bash", append([]string{"-c", script, filepath.Join(home, "bin", "standalone.sh"),
		"-Djboss.bind.address=127.0.0.1", "-Djboss.bind.address.management=127.0.0.1", "-Djboss.node.name=" + name}, args...)...)
	cmd.Env = slices.Concat(os.Environ(), env, []string{"JAVA_OPTS=" + serverJVMOptions})
	w.serverProcess = startServerProcess(t, name, cmd)
	w.waitMarker(".deployed")
	return w
}

// writeMarker writes a marker file for WildFly's deployment scanner.
func (w *wildfly) writeMarker(suffix string) {
	w.t.Helper()
	if err := os.WriteFile(w.shop+suffix, nil, 0o644); err != nil {
		w.t.Fatal(err)
	}
}

// waitMarker waits until the deployment scanner has written a marker file.
func (w *wildfly) waitMarker(suffix string) {
	w.t.Helper()
	e2ekit.WaitFor(w.t, 5*e2ekit.Timeout, filepath.Base(w.shop)+suffix, func() error {
		if _, err := os.Stat(w.shop + ".failed"); err == nil && suffix != ".failed" {
			w.t.Fatal("the deployment failed")
		}
		w.mustRun()
		_, err := os.Stat(w.shop + suffix)
		return err
	})
}

func (w *wildfly) deploy() {
	w.t.Helper()
	w.writeMarker(".dodeploy")
	w.waitMarker(".deployed")
}

func (w *wildfly) undeploy() {
	w.t.Helper()
	if err := os.Remove(w.shop + ".deployed"); err != nil {
		w.t.Fatal(err)
	}
	w.waitMarker(".undeployed")
}

// runCLI runs one command of jboss-cli.
func (w *wildfly) runCLI(command string) {
	w.t.Helper()
	cmd := exec.Command("bash", filepath.Join(w.home, "bin", "jboss-cli.sh"), "--connect",
		"--controller=127.0.0.1:"+w.ports["management.http"], "--timeout=60000", "--command="+command)
	cmd.SysProcAttr = childproc.Attributes()
	out, err := cmd.CombinedOutput()
	if err != nil {
		w.t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// reload restarts all services of the server within the same process.
func (w *wildfly) reload() {
	w.t.Helper()
	starts := func() int {
		text, err := os.ReadFile(w.logFile)
		if err != nil {
			w.t.Fatal(err)
		}
		return strings.Count(string(text), "WFLYSRV0025") // the "server started" message
	}
	before := starts()
	w.runCLI(":reload")
	e2ekit.WaitFor(w.t, 5*e2ekit.Timeout, "the end of the reload", func() error {
		if starts() == before {
			return errors.New("not started again")
		}
		return nil
	})
}

// buildWar compiles sources into dir and deploys the contents of dir as a WAR file.
func buildWar(t *testing.T, home, name, dir string, sources ...string) {
	t.Helper()
	compileJava(t, filepath.Join(home, "modules/system/layers/base/jakarta/servlet/api/main/*"), filepath.Join(dir, "WEB-INF/classes"), sources...)
	writeWar(t, filepath.Join(home, "standalone/deployments", name+".war"), dir)
}

// writeWar writes the contents of dir to a WAR file.
func writeWar(t *testing.T, file, dir string) {
	t.Helper()
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	z := zip.NewWriter(f)
	err = errors.Join(z.AddFS(os.DirFS(dir)), z.Close(), f.Close())
	if err != nil {
		t.Fatal(err)
	}
}
