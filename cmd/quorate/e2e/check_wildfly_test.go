//go:build check || soak

package e2e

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
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/childproc"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/internal/testutil/javatest"
)

// A WildFly has the three replicas as static proxies. It leaves and returns in every way, while a Tomcat
// serves the same application.
func TestCheckWildFly(t *testing.T) {
	t.Parallel() // it waits a lot, and measures nothing
	tryWildFly(t, "ajp")
}

// The same with its other listeners. Each takes minutes.
func TestSoakWildFly(t *testing.T) {
	for _, listener := range []string{"http", "https"} {
		t.Run(listener, func(t *testing.T) { tryWildFly(t, listener) })
	}
}

func tryWildFly(t *testing.T, listener string) {
	k := &wildflyLeaves{report: report{t: t}}
	defer k.print()
	began := time.Now()
	k.home = unpackWildFly(t)
	k.add("WildFly fetched by Maven and unpacked", "%s", textfmt.Seconds(time.Since(began)))
	m := newMatrix(t, t.TempDir(), "upstream.tls.verify=none") // WildFly makes its own certificate
	defer m.print("WildFly 39")
	m.deploy(k.home)
	buildWar(t, k.home, "shop", t.TempDir(), "testdata/wildfly/Shop.java")

	k.c = prepare(t, clusterConfig{Set: []string{"upstream.tls.verify=none"}})
	k.c.startAll()
	traffic, mcmp := k.c.addresses()
	k.traffic, k.mcmp = traffic, append(slices.Clone(mcmp), m.c.Replicas[0].MCMP)
	began = time.Now()
	w := k.start("wf", listener, nil)
	k.add("with its "+listener+" listener", "registered at all 3 replicas %s after its start", textfmt.Seconds(time.Since(began)))
	k.add("a session through the 3 replicas in turn", "%s", oneSession(t, traffic, "/shop/session", 12))
	m.wildfly(listener, "wf")
	mate := startTomcat(t, buildTomcat(t), "stays", mcmp)
	k.c.waitUsable("stays", "/shop")
	k.leaves(listener, w)
	if err := mate.Stop(); err != nil {
		t.Errorf("the Tomcat: %v", err)
	}
}

// deploy makes WildFly serve, from its next start on, what the suite asks for.
func (m *matrix) deploy(home string) {
	m.t.Helper()
	war := filepath.Join(m.dir, "war")
	buildWar(m.t, home, "suite", war, filepath.Join(m.dir, "App.java"))
}

// wildfly runs the suite through the connector that WildFly has registered.
func (m *matrix) wildfly(connector, route string) {
	m.t.Helper()
	m.c.waitUsable(route, "/suite")
	if w := m.c.workerAt(0, route); w.Type != connector {
		m.t.Errorf("%s registered as %s, not as %s", route, w.Type, connector)
	}
	m.cell("WildFly 39", connector, route, "/suite").run()
}

// unpackWildFly returns the folder of a fresh WildFly.
func unpackWildFly(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/wildfly")); err != nil {
		t.Fatal(err)
	}
	javatest.Maven(t, dir)
	homes, err := filepath.Glob(filepath.Join(dir, "target", "wildfly-*"))
	if err != nil || len(homes) != 1 {
		t.Fatalf("unpacked: %v, %v", homes, err)
	}
	return homes[0]
}

// wildflyPorts are the port of each listener.
type wildflyPorts map[string]string

// wildfly is one server process.
type wildfly struct {
	t      *testing.T
	name   string // its route
	home   string
	ports  wildflyPorts
	shop   string // the deployment's file, without the marker's suffix
	cmd    *exec.Cmd
	ended  chan error
	server string // its log
}

// startWildFly starts a server whose mod_cluster subsystem names the replicas, with the shop
// deployed, and waits until the shop is served. listener is the one that it registers. It gets new
// ports if there are none.
func startWildFly(t *testing.T, home, name, listener string, mcmp []string, ports wildflyPorts) *wildfly {
	t.Helper()
	if listener == "http" {
		listener = "default"
	}
	if ports == nil {
		ports = wildflyPorts{}
		for _, p := range []string{"http", "https", "ajp", "management.http", "management.https"} {
			_, ports[p], _ = net.SplitHostPort(reserve(t))
		}
	}
	file := filepath.Join(home, "standalone", "configuration", "standalone-ha.xml")
	fresh := file + ".fresh"
	text, err := os.ReadFile(fresh)
	if errors.Is(err, os.ErrNotExist) { // the first start
		text, err = os.ReadFile(file)
		err = errors.Join(err, os.WriteFile(fresh, text, 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	var names, bindings []string
	for i, addr := range mcmp {
		host, port, err := net.SplitHostPort(addr)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, fmt.Sprintf("lb%d", i+1))
		bindings = append(bindings, fmt.Sprintf(`<outbound-socket-binding name=%q><remote-destination host=%q port=%q/></outbound-socket-binding>`, names[i], host, port))
	}
	changed := string(text)
	for _, r := range [][2]string{
		{`<proxy name="default" advertise-socket="modcluster" listener="ajp">`,
			fmt.Sprintf(`<proxy name="default" advertise="false" listener=%q stop-context-timeout="3" proxies=%q>`, listener, strings.Join(names, " "))},
		{`<outbound-socket-binding name="mail-smtp">`,
			strings.Join(bindings, "") + `<outbound-socket-binding name="mail-smtp">`},
		// AJP has the client's address, HTTP has it in headers.
		{`<http-listener name="default"`, `<http-listener name="default" proxy-address-forwarding="true"`},
		{`<https-listener name="https"`, `<https-listener name="https" proxy-address-forwarding="true"`},
		{`port="55200"`, `port="0"`}, // of JGroups: another WildFly may run here
		// By default the load is that of the machine. A busy one would get hardly any sessions.
		{`<load-metric type="cpu"/>`, `<load-metric type="heap"/>`},
	} {
		if strings.Count(changed, r[0]) != 1 {
			t.Fatalf("%s has no %s", file, r[0])
		}
		changed = strings.Replace(changed, r[0], r[1], 1)
	}
	if err := os.WriteFile(file, []byte(changed), 0o644); err != nil {
		t.Fatal(err)
	}

	w := &wildfly{
		t:      t,
		name:   name,
		home:   home,
		ports:  ports,
		shop:   filepath.Join(home, "standalone", "deployments", "shop.war"),
		ended:  make(chan error, 1),
		server: filepath.Join(home, "standalone", "log", "server.log"),
	}
	os.Remove(w.shop + ".deployed") // of the start before
	w.mark(".dodeploy")
	args := []string{filepath.Join(home, "bin", "standalone.sh"), "-c", "standalone-ha.xml",
		"-Djboss.bind.address=127.0.0.1", "-Djboss.bind.address.management=127.0.0.1", "-Djboss.node.name=" + name}
	for p, port := range ports {
		args = append(args, fmt.Sprintf("-Djboss.%s.port=%s", p, port))
	}
	w.cmd = exec.Command("bash", args...)
	w.cmd.Env = append(os.Environ(), "JAVA_OPTS=-Xms64m -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Djava.net.preferIPv4Stack=true")
	w.cmd.SysProcAttr = childproc.Attributes() // a process group: the script and its java
	if err := w.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { w.ended <- w.cmd.Wait() }()
	t.Cleanup(func() {
		w.kill()
		if text, err := os.ReadFile(w.server); err == nil && t.Failed() {
			t.Logf("%s:\n%s", name, tail(text, 60))
		}
	})
	w.waitMark(".deployed")
	return w
}

// mark writes the file that tells WildFly's scanner what to do.
func (w *wildfly) mark(suffix string) {
	w.t.Helper()
	if err := os.WriteFile(w.shop+suffix, nil, 0o644); err != nil {
		w.t.Fatal(err)
	}
}

// waitMark waits for the scanner's answer.
func (w *wildfly) waitMark(suffix string) {
	w.t.Helper()
	waitFor(w.t, 5*patience, filepath.Base(w.shop)+suffix, func() error {
		if _, err := os.Stat(w.shop + ".failed"); err == nil {
			w.t.Fatal("the deployment failed")
		}
		_, err := os.Stat(w.shop + suffix)
		return err
	})
}

func (w *wildfly) deploy() {
	w.t.Helper()
	w.mark(".dodeploy")
	w.waitMark(".deployed")
}

func (w *wildfly) undeploy() {
	w.t.Helper()
	if err := os.Remove(w.shop + ".deployed"); err != nil {
		w.t.Fatal(err)
	}
	w.waitMark(".undeployed")
}

// reload stops all services of the server and starts them again, in the same process.
func (w *wildfly) reload() {
	w.t.Helper()
	starts := func() int {
		text, err := os.ReadFile(w.server)
		if err != nil {
			w.t.Fatal(err)
		}
		return strings.Count(string(text), "WFLYSRV0025") // started
	}
	before := starts()
	cmd := exec.Command("bash", filepath.Join(w.home, "bin", "jboss-cli.sh"), "--connect",
		"--controller=127.0.0.1:"+w.ports["management.http"], "--timeout=60000", "--command=:reload")
	cmd.SysProcAttr = childproc.Attributes()
	if out, err := cmd.CombinedOutput(); err != nil {
		w.t.Fatalf("reload: %v\n%s", err, out)
	}
	waitFor(w.t, 5*patience, "the end of the reload", func() error {
		if starts() == before {
			return errors.New("not started again")
		}
		return nil
	})
}

// kill is kill -9 of the script and its server.
func (w *wildfly) kill() { syscall.Kill(-w.cmd.Process.Pid, syscall.SIGKILL) }

// stop sends SIGTERM to the server, which is a child of the script, and waits for its end.
func (w *wildfly) stop() error {
	script := w.cmd.Process.Pid
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", script, script))
	if err != nil {
		return err
	}
	var java int
	if _, err := fmt.Sscan(string(children), &java); err != nil {
		return fmt.Errorf("children of %d: %q: %w", script, children, err)
	}
	if err := syscall.Kill(java, syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case err := <-w.ended:
		var exit *exec.ExitError
		if errors.As(err, &exit) && exit.ExitCode() == 128+int(syscall.SIGTERM) {
			return nil // Java ends like this after SIGTERM, even when it ends in order
		}
		return err
	case <-time.After(patience):
		return errors.New("still runs")
	}
}

// buildWar makes a deployment of a source file and what else is in the folder dir.
func buildWar(t *testing.T, home, name, dir, source string) {
	t.Helper()
	javac(t, filepath.Join(home, "modules/system/layers/base/jakarta/servlet/api/main/*"), filepath.Join(dir, "WEB-INF/classes"), source)
	writeWar(t, filepath.Join(home, "standalone/deployments", name+".war"), dir)
}

// writeWar packs the files of a folder.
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
