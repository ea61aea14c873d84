//go:build check

package packaging

import (
	"crypto/tls"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/net/websocket"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testcert"
)

// bootScript makes the directory $0 the root, and runs systemd in it. The kernel's settings are read-only, and the
// only other unit is the journal, so that nothing can affect the host.
const bootScript = `mount --make-rprivate /; mount --bind "$0" "$0"; cd "$0"
rm -rf dev/console lib/systemd/system/*.wants etc/systemd/system/*.wants
mount -t proc proc proc; mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys; mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs tmpfs run; mkdir -p host; pivot_root . host; umount -l /host
exec setpriv --bounding-set=-sys_time,-sys_module,-sys_boot env -i container=test /lib/systemd/systemd --unit=systemd-journald.service`

// bootSystemd is like bootDebian, but the system's first process is systemd.
func bootSystemd(t *testing.T, archive string) *debian {
	d := unpackDebian(t, archive)
	d.root = "/"
	group := newControlGroup(t)
	cmd := exec.Command("sh", "-ec", bootScript, d.dir)
	const namespaces = syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC | syscall.CLONE_NEWCGROUP
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: namespaces, UseCgroupFD: true, CgroupFD: int(group.Fd())}
	cmd.Stderr = t.Output()
	appserver.Must(t, cmd.Start())
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	d.holder = cmd.Process.Pid
	e2ekit.WaitFor(t, e2ekit.Timeout, "systemd to start", func() error {
		if _, err := os.Stat(fmt.Sprintf("/proc/%d/root/run/systemd/journal/stdout", d.holder)); err != nil {
			return err
		}
		if name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", d.holder)); string(name) != "systemd\n" {
			return fmt.Errorf("the first process is %s", name)
		}
		return d.command("systemctl is-active systemd-journald").Run()
	})
	return d
}

// newControlGroup creates an empty group in the unified hierarchy, and deletes it with its children after the test.
func newControlGroup(t *testing.T) *os.File {
	mounts, err := procfs.GetMounts()
	appserver.Must(t, err)
	i := slices.IndexFunc(mounts, func(m *procfs.MountInfo) bool { return m.FSType == "cgroup2" })
	if i < 0 {
		t.Fatal("cgroup2 is not mounted")
	}
	dir, err := os.MkdirTemp(mounts[i].MountPoint, "quorate-test-")
	appserver.Must(t, err)
	group, err := os.Open(dir)
	appserver.Must(t, err)
	t.Cleanup(func() {
		group.Close()
		var groups []string
		filepath.WalkDir(dir, func(path string, entry fs.DirEntry, _ error) error {
			if entry.IsDir() {
				groups = append(groups, path)
			}
			return nil
		})
		for _, path := range slices.Backward(groups) {
			e2ekit.WaitFor(t, e2ekit.Timeout, "an empty control group", func() error { return os.Remove(path) })
		}
	})
	return group
}

const (
	nextDebVariable = "QUORATE_TEST_NEXT_DEB"

	floatingAddress   = "10.0.0.10:443"
	hostAddress       = "10.0.0.11:443"
	tcpAddress        = "10.0.0.11:5432"
	singleReplicaFile = `replica: {drain_timeout: 12s}
traffic:
  listeners:
    - {address: "0.0.0.0:443", tls: {cert_file: /etc/quorate/shop.pem, key_file: /etc/quorate/shop.pem}}
    - {address: "0.0.0.0:5432", balancer: db, allowed_cidrs: [10.0.0.0/24]}
access_log: {output: /var/log/quorate/access.log}
shared:
  floating_ips: [10.0.0.10]
  workers:
    - {name: w1, url: "http://10.0.0.30:8080"}
    - {name: db1, url: "tcp://10.0.0.30:5432", balancer: db}
`
)

// A single replica with TLS and a floating IP address is replaced three times under load. It is then reloaded,
// restarted and killed, with and without an old process.
func TestCheckRestartUnderSystemd(t *testing.T) {
	if !e2ekit.InNamespaces() {
		t.Setenv(debVariable, makePackages(t, "v0.9.0")["deb"])
		t.Setenv(nextDebVariable, makePackages(t, "v0.9.1-rc1")["deb"])
		t.Setenv(debianVariable, bootstrapDebian(t, "needrestart"))
		t.Log(e2ekit.OutputInNamespaces(t, 10*time.Minute))
		return
	}
	d, clientTLS := startSingleReplica(t)
	post := loadgen.Browse(loadgen.Request{Method: http.MethodPost, Path: "/order"})
	var loads []*loadgen.Load
	// With Failover, an idle client notices GOAWAY, as a browser does.
	for _, cfg := range []loadgen.Config{{}, {Fresh: true}, {HTTP2: true, Failover: true}} {
		cfg.Targets = []string{floatingAddress}
		cfg.TLS = clientTLS
		cfg.Clients = 4
		cfg.Rate = 50
		cfg.Visit = post
		loads = append(loads, loadgen.Start(t, cfg))
	}
	mainPID := d.mainPID
	install := "apt-get install -y --reinstall " + d.copyIn(os.Getenv(nextDebVariable))
	var sockets []*websocket.Conn
	connection, slow := openEchoConnection(t), startSlowRequest(t, clientTLS)
	for i, replace := range []string{install, "quorate restart", install} {
		sockets = append(sockets, openEchoSocket(t, clientTLS))
		before := mainPID()
		d.run(replace)
		if mainPID() == before {
			t.Fatalf("%s has kept the process", replace)
		}
		loads[0].WaitRequests(100)
		if i == 0 {
			d.checkMaintenanceKeepsTheProcesses(slow)
		}
	}
	if out := d.run("quorate status -o json"); !strings.Contains(out, "v0.9.1-rc1") {
		t.Errorf("the status is %s", out)
	}

	before := mainPID()
	out, err := d.command("echo 'unknown_key: 1' >>/etc/quorate/quorate.yaml; " + install).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "unknown_key") || mainPID() != before {
		t.Errorf("an upgrade with an invalid file: %v\n%s", err, out)
	}
	d.run("sed -i /unknown_key/d /etc/quorate/quorate.yaml")
	loads[0].WaitRequests(300) // longer than WatchdogSec
	requests := 0
	for _, load := range loads {
		requests += len(load.Stop())
	}
	for i, conn := range sockets {
		message := "x"
		if websocket.Message.Send(conn, message) != nil || websocket.Message.Receive(conn, &message) != nil {
			t.Errorf("WebSocket %d was dropped", i)
		}
	}
	if err := echoByte(connection); err != nil {
		t.Errorf("the TCP connection was dropped: %v", err)
	}

	processes := func() string { return d.run("grep -lx quorate /proc/[0-9]*/comm | wc -l") }
	if n := processes(); n != "4\n" {
		t.Errorf("%s processes", n)
	}
	d.run("systemctl stop quorate")
	if n, result := processes(), d.run("systemctl show --value --property Result,NRestarts quorate"); n != "0\n" || result != "success\n0\n" {
		t.Errorf("after the stop: %s processes, and the result %q", n, result)
	}
	log := d.run("cat /var/log/quorate/access.log*")
	if posts, tunnels := strings.Count(log, "/order"), strings.Count(log, "/socket"); posts != requests || tunnels != len(sockets) {
		t.Errorf("the access log has %d of %d requests, and %d WebSockets", posts, requests, tunnels)
	}
	if journal := d.run("journalctl --no-pager"); strings.Count(journal, "replaced process stopped") != 3 || strings.Contains(journal, "not our child") {
		t.Errorf("the journal:\n%s", journal)
	}
	t.Logf("%d requests", requests)

	d.run("systemctl start quorate")
	d.checkOldProcessCostsNothing(clientTLS)
	d.checkReload()

	// Without the package's file, needrestart does restart the unit.
	openEchoConnection(t)
	d.run("dpkg --install " + d.copyIn(os.Getenv(nextDebVariable))) // apt cannot reinstall what has failed to upgrade
	before = mainPID()
	if out := d.run("rm /etc/needrestart/conf.d/quorate.conf; needrestart -r a"); mainPID() == before {
		t.Errorf("needrestart does not notice the old process:\n%s", out)
	}
}

func (d *debian) mainPID() string {
	return strings.TrimSpace(d.run("systemctl show --value --property MainPID quorate"))
}

// checkMaintenanceKeepsTheProcesses runs what follows an upgrade on a server, and then ends the old process's slow request.
func (d *debian) checkMaintenanceKeepsTheProcesses(slow *slowRequest) {
	t, before := d.t, d.mainPID()
	if out := d.run("needrestart -r a; logrotate --force /etc/logrotate.d/quorate; systemctl reload quorate"); d.mainPID() != before {
		t.Fatalf("the unit was restarted:\n%s", out)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "both processes to reopen their logs", func() error {
		return d.command(`test "$(journalctl --no-pager | grep -c 'logs reopened')" = 2`).Run()
	})
	if err := slow.finish(); err != nil {
		t.Errorf("the slow request: %v", err)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the slow request in the new access log", func() error {
		return d.command("grep -q /slow /var/log/quorate/access.log").Run()
	})
}

// maxExtraOutage allows for a busy host. It is below the 5 s at the end of replica.drain_timeout, in which a replica
// refuses clients if it still waits for a connection.
const maxExtraOutage = 3 * time.Second

// checkOldProcessCostsNothing compares how long restarts and crashes refuse clients with and without an old process.
func (d *debian) checkOldProcessCostsNothing(clientTLS *tls.Config) {
	t := d.t
	const crash = "systemctl kill --kill-who=main --signal=KILL quorate"
	for _, event := range []string{"systemctl restart quorate", crash} {
		without, with := d.measureOutage(clientTLS, event, false), d.measureOutage(clientTLS, event, true)
		t.Logf("%s: no service for %s without an old process, and for %s with one", event, without, with)
		if with > without+maxExtraOutage {
			t.Errorf("%s: the old process prolongs the outage", event)
		}
	}

	load := startProbes(t, clientTLS)
	old := d.mainPID()
	openEchoConnection(t)
	slow := startSlowRequest(t, clientTLS)
	d.run("quorate restart")
	load.WaitRequests(20) // its own requests have left the old process
	current := d.mainPID()
	d.run("kill -KILL " + old)
	load.WaitRequests(100)
	records := load.Stop()
	if len(records.Failed()) > 0 || d.mainPID() != current || slow.finish() == nil {
		t.Errorf("after a kill of the old process: %s", records)
	}
	t.Logf("kill of the old process: %d of %d requests failed", len(records.Failed()), len(records))
}

// startProbes sends a request on a new connection every 20 ms, once the replica serves. They may fail.
func startProbes(t *testing.T, clientTLS *tls.Config) *loadgen.Load {
	awaitFloatingAddress(t, clientTLS)
	return loadgen.Start(t, loadgen.Config{Targets: []string{hostAddress}, TLS: clientTLS, Rate: 50, Fresh: true, MayFail: true, Visit: loadgen.Get("/")})
}

// measureOutage runs a command that ends the main process, while the replica has a TCP connection and a slow request.
// It returns the time from the first failed request to the last.
func (d *debian) measureOutage(clientTLS *tls.Config, command string, hasOldProcess bool) time.Duration {
	t := d.t
	load := startProbes(t, clientTLS)
	openEchoConnection(t)
	slow := startSlowRequest(t, clientTLS)
	if hasOldProcess {
		d.run("quorate restart")
	}
	before, finished := d.mainPID(), make(chan error, 1)
	time.AfterFunc(2*time.Second, func() { finished <- slow.finish() })
	d.run(command)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the next process", func() error {
		if pid := d.mainPID(); pid == before || pid == "0" {
			return fmt.Errorf("the main process is %s", pid)
		}
		return nil
	})
	awaitFloatingAddress(t, clientTLS)
	if err := <-finished; err != nil && !strings.Contains(command, "KILL") {
		t.Errorf("%s: the slow request: %v", command, err)
	}
	failed := load.Stop().Where(func(r loadgen.Record) bool { return !r.IsServed() })
	if len(failed) == 0 {
		return 0
	}
	bySent := func(a, b loadgen.Record) int { return a.Sent.Compare(b.Sent) }
	return slices.MaxFunc(failed, bySent).Sent.Sub(slices.MinFunc(failed, bySent).Sent).Round(10 * time.Millisecond)
}

// checkReload protects the admin port, and checks that the unit's reload succeeds only if the whole file is in effect.
func (d *debian) checkReload() {
	const file = " /etc/quorate/quorate.yaml"
	d.run(`quorate tokens generate root --role admin --out /root/token >/etc/quorate/tokens
		chown quorate /etc/quorate/tokens; chmod 600 /etc/quorate/tokens
		echo 'admin: {tokens_file: /etc/quorate/tokens, tls: {cert_file: /etc/quorate/shop.pem, key_file: /etc/quorate/shop.pem}}' >>` + file + `
		quorate restart; systemctl reload quorate; cp` + file + ` /tmp/valid.yaml`)
	before := d.mainPID()
	for line, logged := range map[string]string{"shared:\\n  no_context_status: 410": "Not applied: shared.no_context_status", "unknown_too: 1\\nshared:": "unknown_too"} {
		if d.command("sed -i 's/^shared:/"+line+"/'"+file+"; systemctl reload quorate").Run() == nil {
			d.t.Errorf("the reload succeeds with %q", line)
		}
		e2ekit.WaitFor(d.t, e2ekit.Timeout, logged+" in the journal", func() error {
			return d.command("journalctl --no-pager | grep -q '" + logged + "'").Run()
		})
		d.run("cp /tmp/valid.yaml" + file)
	}
	if d.run("systemctl reload quorate"); d.mainPID() != before {
		d.t.Error("a failed reload has ended the process")
	}
}

// slowRequests passes each request for /slow from the worker to the test, which closes the channel to end it.
var slowRequests = make(chan chan struct{})

// A slowRequest is waiting at the worker.
type slowRequest struct {
	release chan struct{}
	result  chan error
}

func startSlowRequest(t *testing.T, clientTLS *tls.Config) *slowRequest {
	r := &slowRequest{result: make(chan error, 1)}
	go func() {
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: clientTLS, DisableKeepAlives: true}}
		response, err := client.Post("https://"+hostAddress+"/slow", "", nil)
		if err == nil {
			_, err = io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
		if err == nil && response.StatusCode != http.StatusOK {
			err = fmt.Errorf("status %d", response.StatusCode)
		}
		r.result <- err
	}()
	select {
	case r.release = <-slowRequests:
	case err := <-r.result:
		t.Fatalf("the slow request: %v", err)
	}
	return r
}

// finish lets the worker respond, and returns the client's error.
func (r *slowRequest) finish() error {
	close(r.release)
	return <-r.result
}

// serveSlowly responds with a byte every second, so that no timeout ends the request before the test does.
func serveSlowly(w http.ResponseWriter, r *http.Request) {
	release := make(chan struct{})
	slowRequests <- release
	for {
		select {
		case <-release:
			return
		case <-r.Context().Done():
			return
		case <-time.After(time.Second):
			io.WriteString(w, ".")
			http.NewResponseController(w).Flush()
		}
	}
}

// openEchoConnection returns a connection to the TCP worker.
func openEchoConnection(t *testing.T) (conn net.Conn) {
	e2ekit.WaitFor(t, e2ekit.Timeout, "the TCP worker", func() (err error) {
		if conn, err = net.Dial("tcp", tcpAddress); err != nil {
			return err
		}
		if err = echoByte(conn); err != nil {
			conn.Close()
		}
		return err
	})
	t.Cleanup(func() { conn.Close() })
	return conn
}

func echoByte(conn net.Conn) error {
	conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
	b := []byte("x")
	if _, err := conn.Write(b); err != nil {
		return err
	}
	_, err := conn.Read(b)
	return err
}

// startEchoServer starts the TCP worker. Its connections end with the replica.
func startEchoServer(t *testing.T) {
	l, err := net.Listen("tcp", "10.0.0.30:5432")
	appserver.Must(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				io.Copy(conn, conn)
			}()
		}
	}()
}

// startSingleReplica installs the package under systemd, with two workers in the test's network namespace.
func startSingleReplica(t *testing.T) (*debian, *tls.Config) {
	e2ekit.RunCommand(t, "sh", "-ec", "mount --make-rprivate /; mount -t proc proc /proc; ip link set lo up")
	d := bootSystemd(t, os.Getenv(debianVariable))
	e2ekit.RunCommand(t, "sh", "-ec", fmt.Sprintf(`ip link add lan type veth peer name eth0 netns %[1]d
		ip address add 10.0.0.30/24 dev lan; ip link set lan up
		nsenter --target %[1]d --net sh -ec 'ip address add 10.0.0.11/24 dev eth0; ip link set eth0 up'`, d.holder))
	pages := http.NewServeMux()
	pages.Handle("/socket", websocket.Handler(func(conn *websocket.Conn) { io.Copy(conn, conn) }))
	pages.HandleFunc("/slow", serveSlowly)
	pages.HandleFunc("/", func(http.ResponseWriter, *http.Request) {})
	l, err := net.Listen("tcp", "10.0.0.30:8080")
	appserver.Must(t, err)
	worker := &http.Server{Handler: pages}
	go worker.Serve(l)
	t.Cleanup(func() { worker.Close() })
	startEchoServer(t)

	d.run("apt-get install -y " + d.copyIn(os.Getenv(debVariable)))
	certificate := testcert.NewBetween(time.Now().Add(-time.Hour), time.Now().AddDate(0, 3, 0), "localhost")
	appserver.Must(t, os.WriteFile(d.dir+"/etc/quorate/shop.pem", slices.Concat(certificate.CertPEM(), certificate.KeyPEM()), 0o600))
	appserver.Must(t, os.WriteFile(d.dir+"/etc/quorate/quorate.yaml", []byte(singleReplicaFile), 0o644))
	d.run(`chown quorate /etc/quorate/shop.pem
		install -D -m 644 /usr/share/quorate/floating-ips.conf /etc/systemd/system/quorate.service.d/floating-ips.conf
		printf '[Service]\nWatchdogSec=5\n' >/etc/systemd/system/quorate.service.d/watchdog.conf
		systemctl daemon-reload; systemctl start quorate || { journalctl --no-pager; exit 1; }`)
	clientTLS := &tls.Config{RootCAs: certificate.Pool(), ServerName: "localhost"}
	awaitFloatingAddress(t, clientTLS)
	return d, clientTLS
}

func awaitFloatingAddress(t *testing.T, clientTLS *tls.Config) {
	client := &http.Client{Timeout: time.Second, Transport: &http.Transport{TLSClientConfig: clientTLS, DisableKeepAlives: true}}
	e2ekit.WaitFor(t, e2ekit.Timeout, "a response at the floating address", func() error {
		response, err := client.Get("https://" + floatingAddress)
		if err != nil {
			return err
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("status %d", response.StatusCode)
		}
		return nil
	})
}

func openEchoSocket(t *testing.T, clientTLS *tls.Config) *websocket.Conn {
	cfg, err := websocket.NewConfig("wss://"+floatingAddress+"/socket", "https://localhost")
	appserver.Must(t, err)
	cfg.TlsConfig = clientTLS
	conn, err := websocket.DialConfig(cfg)
	appserver.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}
