//go:build check || soak

package appserver

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/e2ekit"
)

// UnpackWildFly unpacks a fresh WildFly and returns its home directory.
func UnpackWildFly(t *testing.T) string {
	t.Helper()
	return UnpackProduct(t, filepath.Join(sourceDir, "wildfly"))
}

// WildFlyPorts maps listener names to ports.
type WildFlyPorts map[string]string

// WildFly is a WildFly or JBoss AS server process.
type WildFly struct {
	*Process
	Home  string
	Ports WildFlyPorts
	Shop  string // path of the shop deployment; marker files add a suffix to it
}

// proxyProperties lets system properties override some defaults of the mod_cluster subsystem.
const proxyProperties = `status-interval="${statusInterval:10}" ping="${ping:10}" max-attempts="${maxAttempts:1}"` +
	` balancer="${balancer:mycluster}" proxy-url="${proxyURL:/}"`

// StartWildFly starts a server whose mod_cluster subsystem lists the replicas, and waits until the
// shop application is deployed. listener selects the connector to register. If ports is nil, new
// ports are allocated. The remaining arguments are passed to the server.
func StartWildFly(t *testing.T, home, name, listener string, mcmp []string, ports WildFlyPorts, more ...string) *WildFly {
	t.Helper()
	if listener == "http" {
		listener = "default"
	}
	if ports == nil {
		ports = WildFlyPorts{}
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
	names, bindings := OutboundBindings("lb", mcmp)
	changed := ReplaceOnce(t, string(text), [][2]string{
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
	w := LaunchWildFly(t, home, name, nil, args...)
	w.Ports = ports
	return w
}

// LaunchWildFly starts a configured server with additional environment variables and arguments, and
// waits until the shop application is deployed.
func LaunchWildFly(t *testing.T, home, name string, env []string, args ...string) *WildFly {
	t.Helper()
	w := &WildFly{Process: &Process{T: t}, Home: home, Shop: findShop(home)}
	os.Remove(w.Shop + ".deployed") // remove the marker left by the previous start
	w.WriteMarker(".dodeploy")
	// If the test binary dies, only the shell receives SIGTERM, so it passes the signal on to its process group.
	const script = `trap 'trap "" TERM; kill 0' EXIT; . "$0"`
	cmd := exec.Command("bash", append([]string{"-c", script, filepath.Join(home, "bin", "standalone.sh"),
		"-Djboss.bind.address=127.0.0.1", "-Djboss.bind.address.management=127.0.0.1", "-Djboss.node.name=" + name}, args...)...)
	cmd.Env = slices.Concat(os.Environ(), env, []string{"JAVA_OPTS=" + JVMOptions})
	w.Process = StartProcess(t, name, cmd)
	w.WaitMarker(".deployed")
	return w
}

// findShop returns the path of shop.war, or that of ROOT.war if the server has only that.
func findShop(home string) string {
	shop := filepath.Join(home, "standalone", "deployments", "shop.war")
	root := filepath.Join(home, "standalone", "deployments", "ROOT.war")
	_, shopErr := os.Stat(shop)
	_, rootErr := os.Stat(root)
	if shopErr != nil && rootErr == nil {
		return root
	}
	return shop
}

// CloneWildFly returns a new home directory with the configuration and deployments of another, and
// links to its other files.
func CloneWildFly(t *testing.T, original string) string {
	t.Helper()
	home := t.TempDir()
	for _, name := range []string{"bin", "standalone"} {
		Must(t, os.CopyFS(filepath.Join(home, name), os.DirFS(filepath.Join(original, name))))
	}
	for _, name := range []string{"jboss-modules.jar", "modules", "welcome-content"} {
		Must(t, os.Symlink(filepath.Join(original, name), filepath.Join(home, name)))
	}
	return home
}

// WriteMarker writes a marker file for WildFly's deployment scanner.
func (w *WildFly) WriteMarker(suffix string) {
	w.T.Helper()
	if err := os.WriteFile(w.Shop+suffix, nil, 0o644); err != nil {
		w.T.Fatal(err)
	}
}

// WaitMarker waits until the deployment scanner has written a marker file.
func (w *WildFly) WaitMarker(suffix string) {
	w.T.Helper()
	e2ekit.WaitFor(w.T, 5*e2ekit.Timeout, filepath.Base(w.Shop)+suffix, func() error {
		if _, err := os.Stat(w.Shop + ".failed"); err == nil && suffix != ".failed" {
			w.T.Fatal("the deployment failed")
		}
		w.MustRun()
		_, err := os.Stat(w.Shop + suffix)
		return err
	})
}

// Deploy deploys the shop and waits until that is complete.
func (w *WildFly) Deploy() {
	w.T.Helper()
	w.WriteMarker(".dodeploy")
	w.WaitMarker(".deployed")
}

// Undeploy undeploys the shop and waits until that is complete.
func (w *WildFly) Undeploy() {
	w.T.Helper()
	if err := os.Remove(w.Shop + ".deployed"); err != nil {
		w.T.Fatal(err)
	}
	w.WaitMarker(".undeployed")
}

// RunCLI runs commands of jboss-cli.
func (w *WildFly) RunCLI(commands ...string) {
	w.T.Helper()
	script := filepath.Join(w.T.TempDir(), "commands.cli")
	Must(w.T, os.WriteFile(script, []byte(strings.Join(commands, "\n")), 0o644))
	cmd := exec.Command("bash", filepath.Join(w.Home, "bin", "jboss-cli.sh"), "--connect",
		"--controller=127.0.0.1:"+w.Ports["management.http"], "--timeout=60000", "--file="+script)
	cmd.SysProcAttr = childproc.Attributes()
	out, err := cmd.CombinedOutput()
	if err != nil {
		w.T.Fatalf("%s: %v\n%s", commands, err, out)
	}
}

// Reload restarts all services of the server within the same process.
func (w *WildFly) Reload() {
	w.T.Helper()
	starts := func() int {
		text, err := os.ReadFile(w.LogFile)
		if err != nil {
			w.T.Fatal(err)
		}
		return strings.Count(string(text), "WFLYSRV0025") // the "server started" message
	}
	before := starts()
	w.RunCLI(":reload")
	e2ekit.WaitFor(w.T, 5*e2ekit.Timeout, "the end of the reload", func() error {
		if starts() == before {
			return errors.New("not started again")
		}
		return nil
	})
}
