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
	singleReplicaFile = `traffic:
  listeners:
    - {address: "0.0.0.0:443", tls: {cert_file: /etc/quorate/shop.pem, key_file: /etc/quorate/shop.pem}}
access_log: {output: /var/log/quorate/access.log}
shared:
  floating_ips: [10.0.0.10]
  workers: [{name: w1, url: "http://10.0.0.30:8080"}]
`
)

// A single replica with TLS and a floating IP address is replaced three times under load.
func TestCheckRestartUnderSystemd(t *testing.T) {
	if !e2ekit.InNamespaces() {
		t.Setenv(debVariable, makePackages(t, "v0.9.0")["deb"])
		t.Setenv(nextDebVariable, makePackages(t, "v0.9.1-rc1")["deb"])
		t.Setenv(debianVariable, bootstrapDebian(t))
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
	mainPID := func() string { return d.run("systemctl show --value --property MainPID quorate") }
	install := "apt-get install -y --reinstall " + d.copyIn(os.Getenv(nextDebVariable))
	var sockets []*websocket.Conn
	for _, replace := range []string{install, "quorate restart", install} {
		sockets = append(sockets, openEchoSocket(t, clientTLS))
		before := mainPID()
		d.run(replace)
		if mainPID() == before {
			t.Fatalf("%s has kept the process", replace)
		}
		loads[0].WaitRequests(100)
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

	processes := func() string { return d.run("grep -lx quorate /proc/[0-9]*/comm | wc -l") }
	if n := processes(); n != "4\n" {
		t.Errorf("%s processes", n)
	}
	d.run("systemctl stop quorate")
	if n, result := processes(), d.run("systemctl show --value --property Result,NRestarts quorate"); n != "0\n" || result != "success\n0\n" {
		t.Errorf("after the stop: %s processes, and the result %q", n, result)
	}
	log := d.run("cat /var/log/quorate/access.log")
	if posts, tunnels := strings.Count(log, "/order"), strings.Count(log, "/socket"); posts != requests || tunnels != len(sockets) {
		t.Errorf("the access log has %d of %d requests, and %d WebSockets", posts, requests, tunnels)
	}
	if journal := d.run("journalctl --no-pager"); strings.Count(journal, "replaced process stopped") != 3 || strings.Contains(journal, "not our child") {
		t.Errorf("the journal:\n%s", journal)
	}
	t.Logf("%d requests", requests)

	// systemd must notice the crash of a successor at once, although its predecessor is still running.
	d.run("systemctl start quorate")
	awaitFloatingAddress(t, clientTLS)
	openEchoSocket(t, clientTLS)
	d.run("quorate restart; systemctl kill --kill-who=main --signal=KILL quorate")
	e2ekit.WaitFor(t, e2ekit.Timeout, "systemd to restart the service", func() error {
		return d.command(`test "$(systemctl show --value --property NRestarts quorate)" = 1 && quorate status`).Run()
	})
}

// startSingleReplica installs the package under systemd, with a worker in the test's network namespace.
func startSingleReplica(t *testing.T) (*debian, *tls.Config) {
	e2ekit.RunCommand(t, "sh", "-ec", "mount --make-rprivate /; mount -t proc proc /proc; ip link set lo up")
	d := bootSystemd(t, os.Getenv(debianVariable))
	e2ekit.RunCommand(t, "sh", "-ec", fmt.Sprintf(`ip link add lan type veth peer name eth0 netns %[1]d
		ip address add 10.0.0.30/24 dev lan; ip link set lan up
		nsenter --target %[1]d --net sh -ec 'ip address add 10.0.0.11/24 dev eth0; ip link set eth0 up'`, d.holder))
	pages := http.NewServeMux()
	pages.Handle("/socket", websocket.Handler(func(conn *websocket.Conn) { io.Copy(conn, conn) }))
	pages.HandleFunc("/", func(http.ResponseWriter, *http.Request) {})
	l, err := net.Listen("tcp", "10.0.0.30:8080")
	appserver.Must(t, err)
	worker := &http.Server{Handler: pages}
	go worker.Serve(l)
	t.Cleanup(func() { worker.Close() })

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
