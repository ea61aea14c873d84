//go:build check && linux

package platforms

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// A cluster of Windows replicas survives the loss of its leader under load, compacts its log, and
// keeps every acknowledged change when all replicas are killed.
func TestWindowsClusterSurvivesKills(t *testing.T) {
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{slowElections, "cluster.snapshot_threshold=4", "cluster.trailing_logs=2"}})
	for _, r := range c.Replicas {
		r.Command = windows(t).wrap
	}
	c.StartAll()
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	leader, follower := c.LeaderIndex(), c.FollowerIndex()
	register(c, follower, "CONFIG", e2ekit.ConfigBody("raw", e2ekit.StartStubWorkers(t, 1)[0]))
	acknowledged := 0
	deploy := func(n int) {
		for range n {
			register(c, follower, "ENABLE-APP", e2ekit.AppBody("raw", fmt.Sprintf("/app%d", acknowledged)))
			acknowledged++
		}
	}
	var survivors []string
	for i, r := range c.Replicas {
		if i != leader {
			survivors = append(survivors, r.Traffic)
		}
	}
	clients := loadgen.Start(t, loadgen.Config{Targets: survivors, Clients: 20, Rate: 300, Visit: loadgen.Get("/shop/"), Sessions: true})
	deploy(10)
	clients.WaitRequests(500)
	behind := c.Status(leader).Replica.LastIndex
	c.KillReplica(leader)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the survivors to compact the entries that the killed replica needs", func() error {
		deploy(1)
		for i, r := range c.Replicas {
			if i != leader && c.Status(i).Replica.FirstIndex <= behind+3 {
				return fmt.Errorf("%s still has them", r.Name)
			}
		}
		return nil
	})
	clients.WaitRequests(1000)
	t.Logf("figure: leader killed under load: %s", clients.Stop())
	c.StartReplica(leader) // catches up from a snapshot
	c.AwaitHealthy(0, 1, 2)
	deploy(5)

	for i := range c.Replicas {
		c.KillReplica(i)
	}
	c.StartAll()
	awaitEqualState(c)
	for i, r := range c.Replicas {
		info := c.Info(i)
		for k := range acknowledged {
			if !strings.Contains(info, fmt.Sprintf("Context: /app%d,", k)) {
				t.Errorf("%s has lost /app%d", r.Name, k)
			}
		}
	}
	t.Logf("figure: %d acknowledged changes checked on each replica after killing all three", acknowledged)
	if code, out := windows(t).run("replay", "verify", "--dir", c.Replicas[follower].Dir); code != 0 {
		t.Errorf("replay verify: exit %d: %s", code, out)
	}
}

// The service starts, locks its data directory, reloads, rotates its log, and completes an in-flight
// request when it is stopped.
func TestWindowsService(t *testing.T) {
	quorate := windows(t)
	sc := func(args ...string) string {
		out, _ := exec.Command(quorate.emulator, append([]string{"sc"}, args...)...).CombinedOutput()
		return string(out)
	}
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	r := c.Replicas[0]
	text, err := os.ReadFile(r.File)
	c.Must(err)
	config := strings.ReplaceAll(string(text), c.Dir, "Z:"+c.Dir) // Wine's drive for the root directory
	config = strings.Replace(config, fmt.Sprintf("  data_dir: %q\n", "Z:"+r.Dir), "", 1)
	c.WriteFile(r.File, config)
	// Depending on the state of its registry at boot, Wine sets a service's %ProgramData% to the Public profile.
	drive := filepath.Join(os.Getenv("WINEPREFIX"), "drive_c")
	serviceDir, publicDir := filepath.Join(drive, "ProgramData", "quorate"), filepath.Join(drive, "users", "Public", "quorate")
	remove := func() {
		sc("stop", "quorate")
		sc("delete", "quorate")
	}
	remove()
	c.Must(os.RemoveAll(serviceDir))
	c.Must(os.RemoveAll(publicDir))
	t.Cleanup(remove)
	sc("create", "quorate", "binPath=", fmt.Sprintf(`Z:%s serve --config Z:%s`, strings.ReplaceAll(quorate.binary, "/", `\`), r.File))
	started := sc("start", "quorate")
	e2ekit.WaitFor(t, e2ekit.Timeout, "the service to start: "+started, func() error { return c.CheckReady(0) })
	if _, err := os.Stat(publicDir); err == nil {
		serviceDir = publicDir
	}
	r.Log = filepath.Join(serviceDir, "service.log")
	_, err = os.Stat(filepath.Join(serviceDir, "data", "replica.json"))
	c.Must(err)

	expect := func(wantCode int, want string, args ...string) {
		t.Helper()
		if code, out := quorate.run(args...); code != wantCode || !strings.Contains(out, want) {
			t.Errorf("%v: exit %d, want %d and %q:\n%s", args, code, wantCode, want, out)
		}
	}
	expect(1, "in use", "serve", "--config", r.File, "--set", "replica.data_dir=Z:"+filepath.Join(serviceDir, "data"))
	expect(2, "floating IP addresses require Linux", "serve", "--set", "shared.floating_ips=192.0.2.10", "--set", "replica.data_dir="+t.TempDir(),
		"--set", "traffic.listeners=127.0.0.1:0", "--set", "mcmp.listeners=127.0.0.1:0", "--set", "admin.address=127.0.0.1:0")
	c.WriteFile(r.File, strings.Replace(config, "log:\n", "log:\n  level: debug\n", 1))
	expect(0, "Applied: log.level", "reload", "--addr", r.Admin)
	if out, err := exec.Command(quorate.emulator, "cmd", "/c", "ren", "Z:"+strings.ReplaceAll(r.AccessLog, "/", `\`), "rotated.log").CombinedOutput(); err != nil {
		t.Errorf("rename the open access log: %v: %s", err, out)
	}
	expect(0, "Log files reopened", "reload", "--logs", "--addr", r.Admin)

	worker := e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: "w1", Contexts: []string{"/shop"}, Balancers: []string{r.MCMP}})
	worker.Register()
	e2ekit.WaitFor(t, e2ekit.Timeout, "the worker", func() error { return expectOK(r.Traffic, "/shop/") })
	worker.Freeze()
	inFlight := make(chan error, 1)
	go func() { inFlight <- expectOK(r.Traffic, "/shop/in-flight") }()
	e2ekit.WaitFor(t, e2ekit.Timeout, "the request to be in flight", func() error {
		if t := c.Status(0).Traffic; t.InFlight == 0 {
			return fmt.Errorf("%+v", t)
		}
		return nil
	})
	awaitLogLine := func(message string) {
		e2ekit.WaitFor(t, e2ekit.Timeout, "the log line "+message, func() error {
			if len(c.LogLines(0, message)) == 0 {
				return fmt.Errorf("last line: %s", c.LastLogLine(0))
			}
			return nil
		})
	}
	sc("stop", "quorate")
	awaitLogLine("stopping")
	worker.Thaw()
	c.Must(<-inFlight)
	awaitLogLine("stopped")
	if log, err := os.ReadFile(r.AccessLog); err != nil || !strings.Contains(string(log), "/shop/in-flight") {
		t.Errorf("the reopened access log lacks the request: %v\n%s", err, log)
	}
	_, err = os.Stat(filepath.Join(c.Dir, "rotated.log"))
	c.Must(err)
}

func expectOK(address, path string) error {
	status, _, err := e2ekit.Get(address, path, "")
	if err == nil && status != 200 {
		err = fmt.Errorf("GET %s: status %d", path, status)
	}
	return err
}
