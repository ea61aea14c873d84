//go:build check

package interop

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
)

// A tcpTrio is a cluster whose replicas each have a TCP listener for the balancer "tcp".
type tcpTrio struct {
	*e2ekit.Cluster
	ports []string // of those listeners, on 127.0.0.1
}

// startTCPTrio starts a tcpTrio with a static worker at the given address. The settings are keys of the listeners.
func startTCPTrio(t *testing.T, worker string, settings ...string) *tcpTrio {
	c := &tcpTrio{Cluster: e2ekit.NewCluster(t, localcluster.Config{})}
	for _, r := range c.Replicas {
		port := appserver.FreePort(t)
		c.ports = append(c.ports, port)
		r.Command = func(cmd *exec.Cmd) {
			for _, setting := range append([]string{"address=127.0.0.1:" + port, "balancer=tcp"}, settings...) {
				cmd.Args = append(cmd.Args, "--set", "traffic.listeners[1]."+setting)
			}
		}
	}
	c.StartAll()
	e2ekit.WaitFor(t, e2ekit.Timeout, "the server to listen", func() error {
		conn, err := net.Dial("tcp", worker)
		if err == nil {
			conn.Close()
		}
		return err
	})
	c.WantOutput("workers add server --balancer tcp --url tcp://"+worker, 0)
	c.AwaitWorkersUp("server")
	return c
}

// outputOf runs a client, and returns its standard output without the final line break.
func outputOf(t *testing.T, input, program string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), e2ekit.Timeout)
	defer cancel()
	var errors strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &errors)
	}
	return strings.TrimSuffix(string(out), "\n")
}

// The replicas terminate TLS. A subscriber on one of them receives what is published through the others, also after
// its replica has been replaced in place.
func TestCheckTCPMosquitto(t *testing.T) {
	port, conf := appserver.FreePort(t), filepath.Join(t.TempDir(), "mosquitto.conf")
	appserver.Must(t, os.WriteFile(conf, []byte("listener "+port+" 127.0.0.1\nallow_anonymous true\nuser root\nlog_type subscribe\n"), 0o644))
	broker := appserver.StartProcess(t, "Mosquitto", exec.Command("mosquitto", "-c", conf))
	cert, key := e2ekit.WriteCertificate(t, "127.0.0.1")
	c := startTCPTrio(t, "127.0.0.1:"+port, "tls.cert_file="+cert, "tls.key_file="+key)
	through := func(replica int, more ...string) []string {
		return append([]string{"-h", "127.0.0.1", "-p", c.ports[replica], "--cafile", cert, "-t", "plant/1", "-q", "1"}, more...)
	}
	subscriber := appserver.StartProcess(t, "subscriber", exec.Command("mosquitto_sub", through(0, "-C", "2")...))
	subscriptions := func() int { return strings.Count(appserver.ReadText(t, broker.LogFile), "plant/1") }
	e2ekit.WaitFor(t, e2ekit.Timeout, "the subscription", func() error {
		if subscriptions() == 0 {
			return io.EOF
		}
		return nil
	})

	outputOf(t, "", "mosquitto_pub", through(1, "-m", "before")...)
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	c.Must(c.Replicas[0].RestartInPlace())
	outputOf(t, "", "mosquitto_pub", through(2, "-m", "after")...)
	select {
	case <-subscriber.Ended:
	case <-ctx.Done():
	}
	if got := appserver.ReadText(t, subscriber.LogFile); got != "before\nafter\n" || subscriptions() != 1 {
		t.Errorf("received %q with %d subscriptions", got, subscriptions())
	}
}

// startPostgreSQL returns the address of a new server, which refuses to run as root.
func startPostgreSQL(t *testing.T) string {
	programs := postgreSQLPrograms(t)
	dir, err := os.MkdirTemp("", "quorate-postgresql-")
	appserver.Must(t, err, os.Chmod(dir, 0o777))
	t.Cleanup(func() { os.RemoveAll(dir) })
	unprivileged := func(program string, args ...string) []string {
		return append(asNobody(filepath.Join(programs, program), "-D", dir+"/data"), args...)
	}
	outputOf(t, "", "setpriv", unprivileged("initdb", "--username=app", "--auth=trust", "--no-sync")...)
	port := appserver.FreePort(t)
	appserver.StartProcess(t, "PostgreSQL", exec.Command("setpriv", unprivileged("postgres", "-h", "127.0.0.1", "-p", port, "-k", dir, "-F")...))
	e2ekit.WaitFor(t, e2ekit.Timeout, "PostgreSQL to start", func() error { return exec.Command("pg_isready", "-h", "127.0.0.1", "-p", port).Run() })
	return "127.0.0.1:" + port
}

func TestCheckTCPPostgreSQL(t *testing.T) {
	c := startTCPTrio(t, startPostgreSQL(t))
	query := func(replica int, input, statement string) string {
		return outputOf(t, input, "psql", "-X", "-At", "-h", "127.0.0.1", "-p", c.ports[replica], "-U", "app", "-d", "postgres", "-c", statement)
	}
	var rows strings.Builder
	for i := range 200_000 {
		fmt.Fprintf(&rows, "%d\trow %d of a table that takes several megabytes\n", i, i)
	}
	query(0, "", "CREATE TABLE rows (number integer, words text)")
	query(1, rows.String(), "COPY rows FROM STDIN")
	if got := query(2, "", "COPY (SELECT * FROM rows ORDER BY number) TO STDOUT") + "\n"; got != rows.String() {
		t.Errorf("read %d bytes back, want %d", len(got), rows.Len())
	}
}

// The replicas have no certificate, so a client that verifies Tomcat's has reached it.
func TestCheckTCPPassesTLSThroughToTomcat(t *testing.T) {
	m := newMatrix(t, t.TempDir())
	cert, key := e2ekit.WriteCertificate(t, "127.0.0.1")
	appserver.Must(t, os.Rename(cert, filepath.Join(m.dir, "cert.pem")), os.Rename(key, filepath.Join(m.dir, "cert-key.pem")))
	const version, https = "11", 1
	ports := m.start(version, m.compile(version))
	c := startTCPTrio(t, fmt.Sprint("127.0.0.1:", ports[https]))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(appserver.ReadText(t, filepath.Join(m.dir, "cert.pem"))))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	defer transport.CloseIdleConnections()
	for _, port := range c.ports {
		resp, err := (&http.Client{Transport: transport}).Get("https://127.0.0.1:" + port + "/" + routeOf(version, "https") + "/session")
		appserver.Must(t, err)
		resp.Body.Close()
		if cookies := resp.Cookies(); resp.StatusCode != http.StatusOK || len(cookies) != 1 || !cookies[0].Secure {
			t.Errorf("%s with the cookies %v", resp.Status, cookies)
		}
	}
}

// The client closes its sending side after the request.
func TestCheckTCPSendsPROXYHeaderToNginx(t *testing.T) {
	port, dir := appserver.FreePort(t), t.TempDir()
	conf := `daemon off; master_process off; pid nginx.pid; events {}
		http { access_log off; server { listen 127.0.0.1:` + port + ` proxy_protocol; return 200 "$proxy_protocol_addr:$proxy_protocol_port"; } }`
	appserver.Must(t, os.WriteFile(dir+"/nginx.conf", []byte(conf), 0o644))
	appserver.StartProcess(t, "nginx", exec.Command("nginx", "-p", dir, "-e", "stderr", "-c", dir+"/nginx.conf"))
	for _, version := range []string{"v1", "v2"} {
		t.Run(version, func(t *testing.T) {
			c := startTCPTrio(t, "127.0.0.1:"+port, "send_proxy_protocol="+version)
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 7)}}
			conn, err := dialer.Dial("tcp", "127.0.0.1:"+c.ports[0])
			appserver.Must(t, err)
			defer conn.Close()
			io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n")
			conn.(*net.TCPConn).CloseWrite()
			response, err := io.ReadAll(conn)
			if err != nil || !strings.HasSuffix(string(response), "\r\n\r\n"+conn.LocalAddr().String()) {
				t.Errorf("nginx has responded to %s with %q, %v", conn.LocalAddr(), response, err)
			}
		})
	}
}
