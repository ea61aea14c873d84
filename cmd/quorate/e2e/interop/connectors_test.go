//go:build check || soak

package interop

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// Runs one suite of requests through every connector of every Tomcat version. TestCheckWildFly runs
// the same suite through WildFly's connectors. Each cell of the matrix is a worker with its own
// context.
func TestCheckConnectorsPassRequestSuite(t *testing.T) {
	t.Parallel() // safe in parallel: mostly idle, and measures no timings
	dir := t.TempDir()
	cert, _, err := testcert.New("localhost", "127.0.0.1").Write(dir, "cert")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "secret"), []byte("geheim\n"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	m := newMatrix(t, dir, "upstream.tls.ca_file="+cert, "upstream.tls.server_name=localhost",
		"upstream.ajp.secret_file="+filepath.Join(dir, "secret"))
	containers := testenv.IfShort([]string{"11"}, []string{"9", "10.1", "11"})
	for _, container := range containers {
		m.testTomcat(container)
	}
	m.printResults("Tomcat " + strings.Join(containers, ", "))
}

// matrix holds the state that all cells share.
type matrix struct {
	t         *testing.T
	c         *e2ekit.Cluster
	secure    string // address of the TLS listener
	tlsConfig *tls.Config
	dir       string
	cells     []*cell
}

// connectors lists the name, protocol and AJP secret of each connector that every Tomcat gets.
var connectors = [][3]string{{"http", "http", ""}, {"https", "https", ""}, {"ajp", "ajp", ""}, {"ajp-secret", "ajp", "geheim"}, {"ajp-wrong", "ajp", "other"}}

// newMatrix starts a replica with the given settings and copies the containers' sources to dir.
func newMatrix(t *testing.T, dir string, set ...string) *matrix {
	t.Helper()
	if err := os.CopyFS(dir, os.DirFS("testdata/connectors")); err != nil {
		t.Fatal(err)
	}
	// Over AJP, Tomcat 10.1 and 11 do not signal that an application aborted a response. Such a
	// request fails only when the response timeout expires, so keep its timeout short.
	c, secure, how := e2ekit.StartStandalone(t, append(set, "shared.rules[0].path_regex=/broken$", "shared.rules[0].response_timeout=6s")...)
	return &matrix{t: t, c: c, secure: secure, tlsConfig: how, dir: dir}
}

// addCell adds a cell to the matrix and returns it.
func (m *matrix) addCell(container, connector, route, path string) *cell {
	x := &cell{m: m, container: container, connector: connector, route: route, path: path}
	x.initClients()
	m.cells = append(m.cells, x)
	return x
}

func (m *matrix) testTomcat(version string) {
	m.t.Helper()
	classes := m.compile(version)
	ports := m.start(version, classes)
	for i, k := range connectors {
		route := routeOf(version, k[0])
		m.register(m.addCell("Tomcat "+version, k[0], route, "/"+route), k[1], ports[i])
	}
	var wg sync.WaitGroup
	for _, x := range m.cells[len(m.cells)-len(connectors):] {
		m.c.AwaitWorkersUp(x.route)
		wg.Go(x.run)
	}
	wg.Wait()
}

func routeOf(version, connector string) string {
	return "t" + strings.ReplaceAll(version, ".", "") + "-" + connector
}

// compile compiles the application for a Tomcat version and returns the class path. Tomcat 9 uses
// the javax package names.
func (m *matrix) compile(version string) string {
	m.t.Helper()
	jars, dir := filepath.Join(javatest.Maven(m.t, "testdata/connectors"), version, "*"), filepath.Join(m.dir, version)
	var sources []string
	for _, name := range []string{"App.java", "Connectors.java"} {
		text, err := os.ReadFile(filepath.Join(m.dir, name))
		if version == "9" {
			text = bytes.ReplaceAll(text, []byte("jakarta.servlet"), []byte("javax.servlet"))
		}
		sources = append(sources, filepath.Join(dir, name))
		if err := errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, name), text, 0o644)); err != nil {
			m.t.Fatal(err)
		}
	}
	classes := filepath.Join(dir, "classes")
	appserver.CompileJava(m.t, jars, classes, sources...)
	return classes + ":" + jars
}

// start runs the container until the test ends, and returns the ports of its connectors.
func (m *matrix) start(version, classes string) (ports []int) {
	m.t.Helper()
	tutorial, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs", "getting-started-tomcat.md"))
	// Take the valve from the tutorial, to test the exact text that users copy.
	valve := regexp.MustCompile(`<Valve [^>]*RemoteIpValve"[^>]*/>`).Find(tutorial)
	if err != nil || valve == nil {
		m.t.Fatalf("docs/getting-started-tomcat.md has no RemoteIpValve: %v", err)
	}
	options := []string{"-Xmx256m", "-Dvalve=" + string(valve),
		"-Dcert=" + filepath.Join(m.dir, "cert.pem"), "-Dkey=" + filepath.Join(m.dir, "cert-key.pem")}
	var args []string
	for _, k := range connectors {
		args = append(args, routeOf(version, k[0])+","+k[1]+","+k[2])
	}
	words := javatest.Start(m.t, classes, options, "quorate.Connectors", args...).Expect("listening")
	if len(words) != 1+len(connectors) || !strings.HasPrefix(words[0], version+".") {
		m.t.Fatalf("Tomcat %s listens: %q", version, words)
	}
	for _, w := range words[1:] {
		port, err := strconv.Atoi(w)
		if err != nil {
			m.t.Fatal(err)
		}
		ports = append(ports, port)
	}
	return ports
}

// register registers a connector with quorate over MCMP, as a worker would.
func (m *matrix) register(x *cell, kind string, port int) {
	m.t.Helper()
	w, err := client.New(client.Config{
		Proxies:      []client.Proxy{{Address: m.c.Replicas[0].MCMP}},
		Node:         client.Node{Route: x.route, Host: "127.0.0.1", Port: port, Type: kind},
		Hosts:        []client.Host{{Name: "localhost", Contexts: []client.Context{{Path: x.path}}}},
		StatusPeriod: time.Second,
		Log:          slog.New(slog.DiscardHandler),
	})
	if err != nil {
		m.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { w.Run(ctx) })
	m.t.Cleanup(func() {
		cancel()
		wg.Wait()
		w.Close()
	})
}

func (m *matrix) printResults(whose string) {
	rows := e2ekit.Report{T: m.t}
	for _, x := range m.cells {
		rows.Add(x.container+", "+x.connector, "%2d of %d passed, %s", x.passed, len(x.testCases()), textfmt.Seconds(x.took))
	}
	rows.Print()
	passed, all := 0, 0
	for _, x := range m.cells {
		passed, all = passed+x.passed, all+len(x.testCases())
	}
	m.t.Logf("figure: connectors of %s: %d of %d cases in %d cells", whose, passed, all, len(m.cells))
}
