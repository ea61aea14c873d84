//go:build (e2e || check) && linux

package agent

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

const serving = "100 /shop=ENABLED"

func TestRollingRestartsLoseNothing(t *testing.T) {
	t.Parallel()
	testRollingRestarts(t, goServer, 2)
}

func TestFailuresWithdrawTheWorker(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "shared.wait_worker=0s")
	w := goServer.worker(c, "w1").up()
	checkOutage := func() {
		t.Helper()
		await(t, "the outage to be reported", func() bool { return strings.Contains(fmt.Sprint(c.Status(0).Problems), "no_usable_worker") })
		if _, _, err := visit(newClient(), c.Replicas[1]); err == nil || !strings.Contains(err.Error(), "status 503") {
			t.Errorf("during the outage: %v", err)
		}
	}

	pid, _ := strconv.Atoi(w.page("pid"))
	c.Must(syscall.Kill(pid, syscall.SIGSTOP))
	defer syscall.Kill(pid, syscall.SIGCONT)
	t.Logf("figure: a hung application is withdrawn after %s", w.awaitView("100 /shop=STOPPED"))
	checkOutage()
	c.Must(syscall.Kill(pid, syscall.SIGCONT))
	w.awaitView(serving)

	c.Must(syscall.Kill(pid, syscall.SIGKILL))
	t.Logf("figure: a killed application is withdrawn after %s", w.awaitView("-1 /shop=ENABLED"))
	if status := w.wait(); status != 137 {
		t.Errorf("after SIGKILL, the agent exited with %d", status)
	}
	checkOutage()

	// The new flags replace the contexts that the crash has left behind.
	w.flags = []string{"--context", "/shop/visit,/other", "--alias", "Shop.example"}
	w.start().awaitView("100 /other=ENABLED /shop/visit=ENABLED")
	if w.page("exit"); w.wait() != 7 {
		t.Errorf("the agent exited with %d instead of 7", w.wait())
	}

	w.flags = nil
	w.start().awaitView(serving)
	c.Must(w.Kill())
	began := time.Now()
	await(t, "the application to end with its agent", func() bool { return w.page("pid") == "" })
	t.Logf("figure: the application ends %s after its agent is killed", time.Since(began).Round(time.Millisecond))

	// No failed request has shown that the old address is unreachable.
	w.address = e2ekit.FreeAddress(t)
	began = time.Now()
	w.up()
	t.Logf("figure: serving at another address after %s", time.Since(began).Round(10*time.Millisecond))
	if got := newSessions(c, 3); got["w1"] != 3 {
		t.Errorf("at the new address: %v", got)
	}
}

func TestReplicasComeAndGo(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{})
	killAll := func() {
		for i := range c.Replicas {
			c.KillReplica(i)
		}
	}
	w := goServer.worker(c, "w1", "--stop-timeout", "2s").start()
	w.awaitLog("the application is ready")
	c.StartAll()
	t.Logf("figure: registered %s after the replicas were healthy", w.awaitView(serving))

	killAll()
	for _, r := range c.Replicas {
		c.Must(os.RemoveAll(r.Dir))
	}
	c.StartAll()
	t.Logf("figure: registered %s after the empty cluster was healthy", w.awaitView(serving))

	// Without a quorum, the surviving replica still follows the application's readiness.
	c.KillReplica(1)
	c.KillReplica(2)
	w.page("ready?set=503")
	await(t, "the application to be withdrawn", func() bool { return newSessions(c, 1)["w1"] == 0 })
	w.page("ready?set=200")
	await(t, "the application to return", func() bool { return newSessions(c, 1)["w1"] == 1 })

	// It cannot report the idle time, so the drain lasts until its deadline.
	w.stop()
	w.flags = []string{"--idle", "100ms", "--stop-timeout", "3s"}
	w.start().awaitLog("msg=registered")
	w.stop()
	w.awaitLog("sessions are still active")

	w.flags = []string{"--stop-timeout", "2s"}
	w.start().awaitLog("msg=registered")
	c.KillReplica(0)
	began := time.Now()
	if status := w.stop(); status != 143 || strings.Contains(w.Said(10), "no replica has confirmed") { // that is logged only after 5 s
		t.Errorf("exit status %d", status)
	}
	t.Logf("figure: stopped without replicas after %s, with --stop-timeout 2s", time.Since(began).Round(10*time.Millisecond))
}

func TestDrainEndsWithTimeoutOrSecondSignal(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, "")
	w := goServer.worker(c, "w1", "--stop-timeout", "2s").up()
	var request sync.WaitGroup
	defer request.Wait()
	request.Go(func() { fetch(newClient(), "POST", "http://"+c.Replicas[0].Traffic+"/shop/hang") })
	await(t, "a request in flight", func() bool { return strings.Contains(c.Info(0), "Connected: 1") })
	w.stop()
	w.awaitLog("raise --stop-timeout")

	w.flags = []string{"--idle", "1h", "--stop-timeout", "2h"}
	c.Must(w.up().Signal(syscall.SIGINT))
	w.awaitView("100 /shop=DISABLED")
	awaitNextRequest := func() {
		received := time.Now()
		await(t, "a further signal to count as a new request", func() bool { return time.Since(received) > time.Second })
	}
	awaitNextRequest()
	if status := w.stop(); status != 143 {
		t.Errorf("exit status %d", status)
	}
	w.awaitView("")

	// The third signal ends a command that ignores SIGTERM.
	w.command = []string{"sh", "-c", `trap "echo ignored" TERM; "$0" shop & while :; do sleep 1; done`, os.Args[0]}
	c.Must(w.up().Signal(syscall.SIGTERM))
	w.awaitLog("draining")
	awaitNextRequest()
	c.Must(w.Signal(syscall.SIGTERM))
	w.awaitLog("ignored")
	awaitNextRequest()
	if status := w.stop(); status != 137 {
		t.Errorf("exit status %d", status)
	}
}

func TestAgentLeavesOthersUnchanged(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, "")
	mcmp := c.Replicas[0].MCMP
	e2ekit.MustSendMCMP(t, mcmp, "CONFIG", "/", e2ekit.ConfigBody("java", e2ekit.StartStubWorkers(t, 1)[0])+"&StickySessionCookie=SID&StickySessionRemove=yes&Maxattempts=3")
	balancer := func() string {
		line, _, _ := strings.Cut(e2ekit.MustSendMCMP(t, mcmp, "DUMP", "/", "").Body, "\n")
		return line
	}
	before := balancer()
	w := goServer.worker(c, "w1", "--load", "/shop/load", "--status-interval", "1s").up()
	if after := balancer(); after != before || !strings.Contains(before, "[SID]") {
		t.Errorf("the balancer was %q, and is %q", before, after)
	}

	// An agent with the same name neither takes over the registration nor ends it.
	twin := goServer.worker(c, "w1").start()
	twin.awaitLog("change --name")
	twin.stop()
	twin.address = w.address
	if twin.start().awaitLog("change --port"); twin.wait() != 2 {
		t.Errorf("the same command a second time exited with %d", twin.wait())
	}
	if got := newSessions(c, 2); got["w1"] != 2 {
		t.Errorf("after the duplicate has stopped: %v", got)
	}

	// An agent whose application has stopped leaves its successor alone.
	old := goServer.worker(c, "unregistered", "--mcmp", e2ekit.FreeAddress(t)).start()
	watcher := server{}.worker(c, "w2", "--check-interval", "100ms", "--status-interval", "1s")
	watcher.address = old.address
	watcher.up()
	old.stop()
	watcher.awaitView("100 /shop=STOPPED")
	successor := goServer.worker(c, "w2").up()
	watcher.awaitLog("change --name")
	if watcher.stop(); c.WorkerAt(0, "w2").Status == "removed" {
		t.Error("the successor was removed")
	}
	successor.awaitView(serving)

	if code, _, stderr := c.RunCLI(0, "hold", "w1"); code != 0 {
		t.Fatal(stderr)
	}
	w.page("load?set=90")
	await(t, "the load factor", func() bool { return c.WorkerAt(0, "w1").Load == 90 })
	if got := newSessions(c, 2); got["w1"] != 0 {
		t.Errorf("a held worker received requests: %v", got)
	}
}

func TestDoctorSuggestsSessionCookie(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, "")
	suggests := func() bool {
		newSessions(c, 2)
		_, out, _ := c.RunCLI(0, "doctor")
		return strings.Contains(out, "affinity_cookie: ROUTEID")
	}
	if goServer.worker(c, "w1").up(); suggests() {
		t.Error("one worker needs no cookie")
	}
	if goServer.worker(c, "w2").up(); !suggests() {
		t.Error("no suggestion for two workers")
	}
	file := filepath.Join(t.TempDir(), "shared.yaml")
	c.WriteFile(file, "shared: {applications: [{context: /shop, affinity_cookie: ROUTEID}]}")
	if code, _, stderr := c.RunCLI(0, "config", "apply", file); code != 0 || suggests() {
		t.Errorf("the suggestion outlasts the setting: %d, %s", code, stderr)
	}
}

func TestMistakesGetOneMessageWithTheFlag(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	tokens, wrong := filepath.Join(dir, "tokens"), filepath.Join(dir, "wrong")
	if err := errors.Join(os.WriteFile(tokens, []byte("# workers\nright-secret+%41\n"), 0o600), os.WriteFile(wrong, []byte("wrong-secret\r\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	c := startCluster(t, 3, "mcmp.tokens_file="+tokens)
	for flag, args := range map[string][]string{
		"--token-file": {"--token-file", wrong},
		"--mcmp":       {"--mcmp", c.Replicas[0].Traffic},
		"--ready":      {"--ready", "/missing"},
		"--context":    {"--context", "/store"},
		"--scheme":     {"--scheme", "ajp", "--ready", ""},
		"--load":       {"--load", "/shop/visit", "--status-interval", "1s"},
	} {
		w := goServer.worker(c, flag[2:], append([]string{"--token-file", tokens}, args...)...).start()
		defer func() {
			w.awaitLog(flag)
			if log := w.Said(1000); strings.Count(log, flag) != 1 || strings.Contains(log, "-secret") {
				t.Errorf("want one message with %s, and no token:\n%s", flag, log)
			}
		}()
	}
	watcher := server{}.worker(c, "watcher", "--token-file", tokens).start()
	watcher.awaitLog("check --port")

	// The agent reads a corrected token without a restart.
	late := filepath.Join(dir, "late")
	c.WriteFile(late, "old")
	w := goServer.worker(c, "late", "--token-file", late).start()
	w.awaitLog("--token-file")
	c.WriteFile(late, "\ufeffright-secret+%41\r\n")
	w.awaitView(serving)
}

func TestBoundToken(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("shop-secret balancer=shop\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := startCluster(t, 3, "mcmp.tokens_file="+tokens)
	goServer.worker(c, "w1", "--token-file", tokens, "--balancer", "shop").up()
	goServer.worker(c, "stray", "--token-file", tokens).start().awaitLog("change the worker's balancer or token")
}

func TestMutualTLS(t *testing.T) {
	t.Parallel()
	cert, key := e2ekit.WriteCertificate(t, "127.0.0.1")
	const tls = " mcmp.listeners[1].tls."
	secure := e2ekit.FreeAddress(t)
	c := startCluster(t, 1, "mcmp.listeners[1].address="+secure+tls+"cert_file="+cert+tls+"key_file="+key+tls+"client_auth=require"+tls+"client_ca_file="+cert)
	goServer.worker(c, "plain", "--mcmp", secure).start().awaitLog("https://")
	goServer.worker(c, "doubtful", "--mcmp", "https://"+secure).start().awaitLog("--ca-file")
	goServer.worker(c, "anonymous", "--mcmp", secure, "--ca-file", cert).start().awaitLog("--cert-file")
	goServer.worker(c, "w1", "--mcmp", secure, "--ca-file", cert, "--cert-file", cert, "--key-file", key).up()
}
