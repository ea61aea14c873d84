//go:build check || soak

package interop

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

// httpd and quorate listen on the same ports, each on its own address.
const (
	httpdAddress   = "127.0.0.1"
	quorateAddress = "127.0.0.2"
)

// site holds the ports, workers and files of a scenario while it runs.
type site struct {
	*scenario
	t       *testing.T
	dir     string
	ports   map[string]int // allocated port for each placeholder name
	workers []*echoWorker
	ca      testcert.Certificate // issues the client certificates
}

func newSite(t *testing.T, c *scenario) *site {
	t.Helper()
	s := &site{scenario: c, t: t, dir: t.TempDir(), ports: map[string]int{}, ca: testcert.New("Partners")}
	// httpd's child processes drop root privileges and must still read these directories.
	for _, dir := range []string{filepath.Dir(s.dir), s.dir} {
		s.must(os.Chmod(dir, 0o755))
	}
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

var placeholder = regexp.MustCompile(`@\w+@`)

// expand replaces the placeholders in text.
func (s *site) expand(text, address, root string) string {
	return placeholder.ReplaceAllStringFunc(text, func(p string) string {
		switch name := strings.Trim(p, "@"); name {
		case "address":
			return address
		case "root":
			return root
		default:
			return strconv.Itoa(s.port(name))
		}
	})
}

// port returns the port for a placeholder. A worker is started the first time its port is needed.
func (s *site) port(name string) int {
	if port, ok := s.ports[name]; ok {
		return port
	}
	if _, err := strconv.Atoi(name); err == nil || name == "mcmp" || name == "dead" {
		port, err := localcluster.FreePort(0)
		s.must(err)
		s.ports[name] = port
		return port
	}
	w := startEchoWorker(s.t, name)
	s.workers = append(s.workers, w)
	s.ports[name] = w.port
	return w.port
}

// writeServerRoot creates a ServerRoot directory with the scenario's files, each transformed by the
// change function.
func (s *site) writeServerRoot(name, address string, change func(string) string) (root string) {
	s.t.Helper()
	root = filepath.Join(s.dir, name)
	s.must(filepath.WalkDir(s.folder, func(path string, d fs.DirEntry, err error) error {
		to := filepath.Join(root, strings.TrimPrefix(path, s.folder))
		if err != nil || d.IsDir() {
			return errors.Join(err, os.MkdirAll(to, 0o755))
		}
		text, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(to, []byte(s.expand(change(string(text)), address, root)), 0o644))
	}))
	for _, dir := range []string{"logs", "run", "tls"} {
		s.must(os.MkdirAll(filepath.Join(root, dir), 0o755))
	}
	s.must(os.WriteFile(filepath.Join(root, "tls/ca.pem"), s.ca.CertPEM(), 0o644))
	_, _, err := testcert.New("shop.example", "*.shop.example").Write(filepath.Join(root, "tls"), "server")
	s.must(err)
	s.must(os.Symlink("/usr/lib/apache2/modules", filepath.Join(root, "modules")))
	return root
}

// modClusterDirective matches the directives that Debian's httpd does not support.
var modClusterDirective = regexp.MustCompile(`(?im)^[ \t]*(LoadModule\s+(proxy_cluster|manager|cluster_slotmem|advertise)_module|` +
	`Enable(MCPM|MCMP)Receive|EnableWsTunnel|EnableOptions|ManagerBalancerName|MemManagerFile|ServerAdvertise|Advertise\w+|` +
	`AllowDisplay|AllowCmd|CheckNonce|CreateBalancers|UseAlias|Max(node|host|context)|PersistSlots)\b`)

// httpdModules lists the modules that distributions typically load.
var httpdModules = strings.Fields(`mpm_event access_compat alias allowmethods auth_basic authn_core authn_file authz_core
	authz_host authz_user deflate dir env expires filter headers lbmethod_bybusyness lbmethod_byrequests lbmethod_bytraffic mime
	proxy proxy_ajp proxy_balancer proxy_http proxy_wstunnel remoteip reqtimeout rewrite setenvif slotmem_shm socache_shmcb ssl status`)

// emptyDocumentRoot returns a directive that keeps httpd from its built-in document root, in which the host can have files.
func emptyDocumentRoot(t testing.TB, parent string) string {
	dir := filepath.Join(parent, "empty")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return "DocumentRoot " + dir + "\n"
}

// startHTTPD runs httpd until the test ends.
func (s *site) startHTTPD() *server {
	s.t.Helper()
	root := s.writeServerRoot("httpd", httpdAddress, func(text string) string { return modClusterDirective.ReplaceAllString(text, "#$0") })
	var b strings.Builder
	for _, m := range httpdModules {
		fmt.Fprintf(&b, "LoadModule %s_module modules/mod_%s.so\n", m, m)
	}
	// MaxKeepAliveRequests is unlimited, so that earlier requests cannot cause httpd to close a
	// connection. AsyncRequestWorkerFactor is high, because the clients keep one connection per
	// host open, and a connection above httpd's limit would have to wait for KeepAliveTimeout.
	b.WriteString(`DefaultRuntimeDir run
PidFile run/httpd.pid
TypesConfig /dev/null
ErrorLog logs/error_log
ServerName localhost
User www-data
Group www-data
ServerLimit 1
StartServers 1
ThreadsPerChild 32
MaxRequestWorkers 32
MaxSpareThreads 32
AsyncRequestWorkerFactor 20
KeepAliveTimeout 60
MaxKeepAliveRequests 0
`)
	b.WriteString(emptyDocumentRoot(s.t, root))
	for _, name := range s.dynamicBalancers() {
		kind := "http"
		if s.AJP {
			kind = "ajp"
		}
		fmt.Fprintf(&b, "<Proxy balancer://%s>\n", name)
		for _, w := range membersOf(name) {
			fmt.Fprintf(&b, "BalancerMember %s://127.0.0.1:%d route=%s\n", kind, s.port(w), w)
		}
		b.WriteString("ProxySet stickysession=JSESSIONID|jsessionid\n</Proxy>\n")
	}
	s.must(os.WriteFile(filepath.Join(root, "before.conf"), []byte(b.String()), 0o644))
	p, err := localcluster.Start(exec.Command("/usr/sbin/apache2", "-D", "FOREGROUND", "-d", root, "-C", "Include before.conf", "-f", "httpd.conf"),
		filepath.Join(root, "httpd.log"))
	if err != nil {
		s.t.Fatalf("%v: .ci/install check", err)
	}
	s.t.Cleanup(func() {
		if err := p.Stop(e2ekit.Timeout); err != nil {
			s.t.Error(err)
		}
	})
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	err = p.Await(ctx, "httpd to listen", func() error {
		_, err := os.Stat(filepath.Join(root, "run/httpd.pid"))
		return err
	})
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(root, "logs/error_log"))
		s.t.Fatalf("%v\n%s", err, e2ekit.Tail(log, 5))
	}
	return s.newServer(httpdAddress)
}

var balancerPattern = regexp.MustCompile(`(?i)(<Proxy\s+"?)?balancer://([\w.-]+)`)

// dynamicBalancers returns the balancers that have no <Proxy> section. Their workers register over
// MCMP.
func (c *scenario) dynamicBalancers() (names []string) {
	var fixed []string
	for _, l := range c.lines {
		for _, m := range balancerPattern.FindAllStringSubmatch(l.text, -1) {
			if m[1] != "" {
				fixed = append(fixed, m[2])
			} else if !slices.Contains(names, m[2]) {
				names = append(names, m[2])
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(fixed, name) })
}

// membersOf returns the names of the workers that register for a balancer.
func membersOf(balancer string) []string { return []string{balancer + "1", balancer + "2"} }

// startQuorate starts a replica with the converted configuration. It also returns the report items
// that need manual action.
func (s *site) startQuorate() (*server, []string, error) {
	s.t.Helper()
	root := s.writeServerRoot("quorate", quorateAddress, func(text string) string { return text })
	file := filepath.Join(root, "quorate.yaml")
	report, fixed := s.migrate(root, file)
	_, listens := s.ports["mcmp"]
	mcmp := net.JoinHostPort(quorateAddress, strconv.Itoa(s.port("mcmp")))
	admin, err := localcluster.FreeAddress(0)
	s.must(err)
	sets := []string{"replica.data_dir=" + root + "/data", "replica.name=lb1", "replica.drain_timeout=1s", "admin.address=" + admin,
		"log.output=stderr", "access_log.output=" + root + "/access.log"}
	if !listens {
		sets = append(sets, "mcmp.listeners="+mcmp)
	}
	args := []string{"serve", "--config", file}
	for _, set := range sets {
		args = append(args, "--set", set)
	}
	p := e2ekit.StartServer(s.t, root+"/quorate.log", args...)
	s.t.Cleanup(func() {
		localcluster.CloseIdle()
		if text, err := os.ReadFile(file); s.t.Failed() && err == nil {
			s.t.Logf("quorate.yaml:\n%s", text)
		}
	})
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	replica := &localcluster.Replica{Admin: admin}
	err = p.Await(ctx, "quorate", func() error {
		status, err := replica.Status(ctx)
		if err == nil && (!status.Replica.Ready || status.Cluster.Leader == "") {
			err = errors.New("not ready")
		}
		return err
	})
	if err != nil {
		return nil, report, fmt.Errorf("%w\n%s", err, p.Said(5))
	}
	for _, balancer := range s.dynamicBalancers() {
		for _, w := range membersOf(balancer) {
			s.register(ctx, balancer, w, mcmp)
		}
	}
	return s.newServer(quorateAddress), report, p.Await(ctx, "workers", func() error {
		workers, err := replica.Workers(ctx)
		if len(workers) < fixed {
			err = errors.Join(err, fmt.Errorf("%d of %d", len(workers), fixed))
		}
		for _, w := range workers {
			if w.Port != s.ports["dead"] && (w.Status == "new" || w.Status == "unreachable" || w.Status == "suspect") {
				err = errors.Join(err, fmt.Errorf("%s: %s: %s", w.Route, w.Status, w.Why))
			}
		}
		return err
	})
}

// migrate converts httpd.conf and writes the result to file. It returns the "!" items and warnings,
// and the number of static workers in the result.
func (s *site) migrate(root, file string) (report []string, workers int) {
	s.t.Helper()
	var complaints bytes.Buffer
	cmd := exec.Command(e2ekit.Binary, "migrate", "--output", "json", "--secrets", "secrets", "httpd.conf")
	cmd.Dir, cmd.Stderr = root, &complaints
	out, err := cmd.Output()
	if code := cmd.ProcessState.ExitCode(); code != 0 && code != 3 {
		s.t.Fatalf("migrate: %v\n%s", err, &complaints)
	}
	var result struct {
		YAML            string
		Report          []struct{ Directive, Value, Kind, Path, Note string }
		Warnings, Hints []string
	}
	s.must(json.Unmarshal(out, &result))
	s.must(os.WriteFile(file, []byte(result.YAML), 0o600))
	for _, i := range result.Report {
		if i.Kind == "!" {
			report = append(report, fmt.Sprintf("! %s %s -> %s: %s", i.Directive, i.Value, i.Path, i.Note))
		}
	}
	var made struct{ Shared struct{ Workers []any } }
	s.must(yaml.Unmarshal([]byte(result.YAML), &made))
	return slices.Concat(report, result.Warnings, result.Hints), len(made.Shared.Workers)
}

// register registers a worker for the root context over MCMP.
func (s *site) register(ctx context.Context, balancer, name, at string) {
	s.t.Helper()
	node := client.Node{Route: name, Balancer: balancer, Host: "127.0.0.1", Port: s.port(name)}
	if s.AJP {
		node.Type = "ajp"
	}
	w, err := client.New(client.Config{
		Proxies: []client.Proxy{{Address: at}},
		Node:    node,
		Hosts:   []client.Host{{Name: "localhost", Contexts: []client.Context{{Path: "/"}}}},
	})
	s.must(err)
	defer w.Close()
	if err := w.Cycle(ctx); err != nil {
		s.t.Errorf("%s cannot register: %v", name, err)
	}
}
