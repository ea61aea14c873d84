//go:build check && linux

package agent

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/procstat"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
	"github.com/quorate/quorate/test/testenv"
)

var java = []string{"java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-jar"}

// build packages a Maven project, and returns the command that runs the jar.
func build(t *testing.T, project, jar string, changes ...string) []string {
	target, _, _ := strings.Cut(javatest.Build(t, "testdata/"+project, changes...), "*")
	return append(slices.Clone(java), target+jar)
}

func springBoot(t *testing.T, container string) server {
	return server{"/shop/actuator/health/readiness", build(t, "spring", "shop.jar", "<server>tomcat", "<server>"+container)}
}

func express(t *testing.T) server {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/express")); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("npm", "install", "--silent", "--no-audit", "--prefix", dir).CombinedOutput(); err != nil {
		t.Fatalf("npm install: %v\n%s", err, out)
	}
	return server{"/shop/ready", []string{"node", filepath.Join(dir, "shop.js")}}
}

// Neither this test nor its subtests are parallel, because other clients would starve a starting JVM.
func TestCheckRollingRestarts(t *testing.T) {
	for name, newServer := range map[string]func(*testing.T) server{
		"Spring Boot with Tomcat": func(t *testing.T) server { return springBoot(t, "tomcat") },
		"Spring Boot with Jetty":  func(t *testing.T) server { return springBoot(t, "jetty") },
		"Quarkus": func(t *testing.T) server {
			return server{"/shop/q/health/ready", build(t, "quarkus", "quarkus-app/quarkus-run.jar")}
		},
		"Express": express,
	} {
		t.Run(name, func(t *testing.T) {
			if name != "Express" { // the others start a JVM for each restart
				testenv.SkipIfShort(t)
			}
			testRollingRestarts(t, newServer(t), testenv.IfShort(1, 10))
		})
	}
}

// limitCPU returns a command prefix that runs a program in a new cgroup with a quarter of a CPU.
func limitCPU(t *testing.T) []string {
	dir, file, value := "/sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "25000"
	if _, err := os.Stat(dir); err != nil {
		dir, file, value = "/sys/fs/cgroup", "cpu.max", "25000 100000"
	}
	dir, err := os.MkdirTemp(dir, "quorate-")
	if err == nil {
		t.Cleanup(func() {
			e2ekit.WaitFor(t, e2ekit.Timeout, "the cgroup to be empty", func() error { return os.Remove(dir) })
		})
		err = os.WriteFile(filepath.Join(dir, file), []byte(value), 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return []string{"sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, dir}
}

func TestCheckSaturatedWorkerGetsFewerSessions(t *testing.T) {
	limited, c, s := limitCPU(t), startCluster(t, 3, withCookie), express(t)
	s.worker(c, "idle", "--load", "cpu").up()
	busy := s.worker(c, "busy", "--load", "cpu")
	busy.prefix, busy.command = limited, append([]string{"sh", "-c", `"$@"; true`, "sh"}, s.command...)
	before := newSessions(busy.up().c, 120)
	defer busy.stop() // killing the agent would end only the shell
	busy.page("burn")
	began := time.Now()
	// Without regard to the cgroup, the load factor would stay at 75 or more.
	await(t, "a low load factor", func() bool { return c.WorkerAt(0, "busy").Load <= 15 })
	took, after := time.Since(began), newSessions(c, 120)
	if after[""] > 0 || after["busy"]*3 > after["idle"] {
		t.Errorf("new sessions: %v", after)
	}
	t.Logf("figure: new sessions before: %v; after %s of saturation: %v", before, took.Round(time.Second), after)
}

func TestCheckIdleAgentIsSmall(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel() // safe in parallel: the test sleeps for two minutes
	w := goServer.worker(startCluster(t, 3, ""), "w1").up()
	cpuTime := func() (sum time.Duration) { // more precise than /proc/PID/stat
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", w.PID()))
		for _, file := range files {
			text, _ := os.ReadFile(file)
			var ns time.Duration
			fmt.Sscan(string(text), &ns)
			sum += ns
		}
		return sum
	}
	const period = 2 * time.Minute // includes a garbage collection
	before := cpuTime()
	<-time.After(period)
	share := 100 * float64(cpuTime()-before) / float64(period)
	memory, err := procstat.ReadStatus(w.PID()) // RssFile counts the pages of the executable, which processes share
	w.c.Must(err)
	if memory.RssAnon > 25<<20 || share <= 0 {
		t.Errorf("%d bytes, %f%% of a core", memory.RssAnon, share)
	}
	w.awaitView(serving)
	t.Logf("figure: %.1f MiB private, %.1f MiB shared, and %.3f%% of a core", float64(memory.RssAnon)/(1<<20), float64(memory.RssFile)/(1<<20), share)
}

func TestCheckProcess1ReapsOrphans(t *testing.T) {
	w := goServer.worker(startCluster(t, 1, ""), "w1")
	w.prefix = []string{"unshare", "--pid", "--fork", "--kill-child"}
	w.command = []string{"sh", "-c", `for i in 1 2 3; do (true &); done; exec "$0" shop`, os.Args[0]}
	w.up()
	var tree []procstat.Stat
	await(t, "only unshare, the agent and the application to remain", func() bool {
		tree, _ = procstat.Tree(w.PID())
		return len(tree) == 3
	})
	w.c.Must(syscall.Kill(tree[1].PID, syscall.SIGTERM))
	if status := w.wait(); status != 143 {
		t.Errorf("exit status %d", status)
	}
	w.awaitView("")
}

// The example unit is valid, and its command line works as systemd runs it with KillMode=mixed.
func TestCheckExampleUnit(t *testing.T) {
	c, s := startCluster(t, 3, ""), springBoot(t, "tomcat")
	text, err := os.ReadFile(filepath.Join(e2ekit.Root, "deploy", "agent", "shop.service"))
	c.Must(err)
	unit := strings.NewReplacer("/usr/bin/quorate", e2ekit.Binary, "/opt/shop/shop.jar", s.command[len(java)]).Replace(string(text))
	file := filepath.Join(t.TempDir(), "shop.service")
	c.WriteFile(file, unit)
	if out, err := exec.Command("systemd-analyze", "verify", "--man=no", file).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
	systemd := e2ekit.NewServiceManager(t, fmt.Sprint("@quorate-agent-", os.Getpid()))
	w := s.worker(c, "w1")
	w.prefix = []string{"env", "NOTIFY_SOCKET=" + systemd.NotifySocket, "sh", "-c", "exec " + regexp.MustCompile(`ExecStart=(.*)`).FindStringSubmatch(unit)[1]}
	w.start()
	systemd.WaitNotification("READY=1")
	if got := newSessions(c, 3); got["w1"] != 3 {
		t.Errorf("when the unit is active: %v", got)
	}
	if status := w.stop(); !strings.Contains(unit, fmt.Sprintf("SuccessExitStatus=%d\n", status)) {
		t.Errorf("exit status %d", status)
	}
	if limit := systemd.Microseconds(systemd.WaitNotification("STOPPING=1"), "EXTEND_TIMEOUT_USEC"); limit <= 25*time.Second {
		t.Errorf("the unit has only %s to stop", limit)
	}
}
