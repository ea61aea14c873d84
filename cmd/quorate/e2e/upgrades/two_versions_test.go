//go:build check

package upgrades

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// buildPatched builds quorate with patches to files of package fsm, given as pairs of old and new
// text. It uses a build overlay, so the source files are not modified.
func buildPatched(t *testing.T, name string, files map[string][]string) (binary string) {
	t.Helper()
	dir := t.TempDir()
	replaced := map[string]string{}
	for file, changes := range files {
		from, err := filepath.Abs(filepath.Join(e2ekit.Root, "fsm", file))
		if err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		text := string(b)
		for i := 0; i < len(changes); i += 2 {
			if strings.Count(text, changes[i]) != 1 {
				t.Fatalf("%s does not have once:\n%s", file, changes[i])
			}
			text = strings.Replace(text, changes[i], changes[i+1], 1)
		}
		replaced[from] = filepath.Join(dir, file)
		if err := os.WriteFile(replaced[from], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	overlay := filepath.Join(dir, "overlay.json")
	b, err := json.Marshal(map[string]any{"Replace": replaced})
	if err == nil {
		err = os.WriteFile(overlay, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	binary = filepath.Join(dir, "quorate")
	cmd := exec.Command("go", "build", "-buildvcs=false", "-overlay", overlay, "-ldflags=-X main.version="+name, "-o", binary, filepath.Join(e2ekit.Root, "cmd", "quorate"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return binary
}

const schemaLine = "const SchemaVersion uint16 = "

// schemaVersion returns the newest log schema version that the source code supports.
func schemaVersion(t *testing.T) int {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(e2ekit.Root, "fsm", "state.go"))
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(schemaLine + `(\d+)`).FindStringSubmatch(string(b))
	if found == nil {
		t.Fatal("fsm/state.go has no SchemaVersion")
	}
	n, _ := strconv.Atoi(found[1])
	return n
}

// buildNextVersion builds a simulated future release, with a different version number, a newer log
// schema and an additional field in a state record.
func buildNextVersion(t *testing.T) (binary, schema string) {
	t.Helper()
	known := strconv.Itoa(schemaVersion(t))
	schema = strconv.Itoa(schemaVersion(t) + 1)
	return buildPatched(t, "next", map[string][]string{
		"state.go": {schemaLine + known, schemaLine + schema},
		"recordcodec.go": {
			"func (c *cluster) write(w *writer) {\n\tw.array(4)\n",
			"func (c *cluster) write(w *writer) {\n\tif c.Schema > " + known + " {\n\t\tw.array(5)\n\t\tdefer w.str(\"new\")\n\t} else {\n\t\tw.array(4)\n\t}\n",
			"func (c *cluster) read(r *reader) {\n\tr.array(4)\n",
			"func (c *cluster) read(r *reader) {\n\tif r.arrayLen() == 5 {\n\t\tdefer r.str()\n\t}\n",
		},
	}), schema
}

// Runs two versions in one cluster under load: two replicas are upgraded and rolled back, then all
// three are upgraded. After that, a rollback is refused.
func TestCheckTwoVersions(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel() // safe in parallel: mostly builds and waits, and measures no timings
	next, schema := buildNextVersion(t)
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	// This worker never repeats its messages, so a lost registration would stay lost.
	e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "CONFIG", "/", e2ekit.ConfigBody("raw", e2ekit.StartStubWorkers(t, 1)[0]))
	var targets []string
	for _, r := range c.Replicas {
		targets = append(targets, r.Traffic)
	}
	u := loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 20, Rate: 100, Failover: true, Sessions: true, Visit: loadgen.Get("/shop/")})
	run := func(cmd *exec.Cmd) { cmd.Path = next }
	// to(i, version) restarts replica i with the given version. Changes acknowledged between
	// restarts must reach all replicas.
	apps := 0
	to := func(i int, version func(*exec.Cmd)) {
		t.Helper()
		c.Replicas[i].Command = version
		c.StopReplica(i)
		c.StartReplica(i)
		c.AwaitHealthy(0, 1, 2)
		if code, text, _ := c.RunCLI(c.OtherReplica(i), "status", "--wait", "60s"); code != 0 {
			t.Errorf("status --wait, two versions being there: exit %d\n%s", code, text)
		}
		for _, r := range c.Replicas {
			apps++
			e2ekit.MustSendMCMP(t, r.MCMP, "ENABLE-APP", "/", e2ekit.AppBody("raw", "/app"+strconv.Itoa(apps)))
		}
		c.CheckSameState()
	}
	raised := func() error {
		for i := range c.Replicas {
			to := func(line map[string]any) bool { return strings.HasSuffix(fmt.Sprint(line["what"]), "-> "+schema) }
			if !slices.ContainsFunc(c.LogLines(i, "log version raised"), to) {
				return errors.New(c.Replicas[i].Name + " has not")
			}
		}
		return nil
	}
	to(0, run)
	to(1, run)
	if raised() == nil {
		t.Error("the log's version was raised though a replica does not know it")
	}
	to(0, nil)
	to(1, nil)
	for i := range c.Replicas {
		to(i, run)
	}
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, "Finalized")
	e2ekit.WaitFor(t, e2ekit.Timeout, "all to raise the log's version", raised)

	got := u.Stop()
	t.Logf("figure: 2 of 3 replicas updated and taken back, then all 3 updated, under 100 requests/s: %s; %d contexts enabled", got, apps)
	if len(got.Moved()) > 0 {
		t.Errorf("%d sessions moved, want none", len(got.Moved()))
	}
	text := c.Info(0)
	for n := range apps {
		if path := fmt.Sprintf("Context: /app%d, ", n+1); !strings.Contains(text, path) {
			t.Errorf("INFO lacks %q, which was acknowledged", path)
		}
	}
	for i, r := range c.Replicas {
		if n := c.Metric(i, "quorate_state_differs"); n != 0 || len(c.LogLines(i, "state differs")) > 0 {
			t.Errorf("%s: false alarm: a state differs", r.Name)
		}
	}

	// The old binary detects that the log is too new and explains what to do.
	c.StopReplica(0)
	c.Replicas[0].Command = nil
	c.StartReplica(0)
	select {
	case <-c.Replicas[0].Process().Ended():
	case <-time.After(e2ekit.Timeout):
		t.Fatal("the old program runs on a newer log")
	}
	if last := c.LastLogLine(0); c.Replicas[0].Process().State().ExitCode() != 1 || last != "  The data was written by a newer version of quorate: reinstall that version" {
		t.Errorf("the old program on a newer log: %s, %q", c.Replicas[0].Process().State(), last)
	}
}
