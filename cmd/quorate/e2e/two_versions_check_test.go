//go:build check

package e2e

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
)

// buildPatched builds quorate with patches to files of package fsm, given as pairs of old and new
// text. It uses a build overlay, so the source files are not modified.
func otherVersion(t *testing.T, name string, files map[string][]string) (binary string) {
	t.Helper()
	dir := t.TempDir()
	replaced := map[string]string{}
	for file, changes := range files {
		from, err := filepath.Abs(filepath.Join(root, "fsm", file))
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
	cmd := exec.Command("go", "build", "-buildvcs=false", "-overlay", overlay, "-ldflags=-X main.version="+name, "-o", binary, "..")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return binary
}

const schemaLine = "const SchemaVersion uint16 = "

// schemaVersion returns the newest log schema version that the source code supports.
func schemaVersion(t *testing.T) int {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root, "fsm", "state.go"))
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
func nextVersion(t *testing.T) (binary, schema string) {
	t.Helper()
	known := strconv.Itoa(schemaVersion(t))
	schema = strconv.Itoa(schemaVersion(t) + 1)
	return otherVersion(t, "next", map[string][]string{
		"state.go": {schemaLine + known, schemaLine + schema},
		"recordcodec.go": {
			"func (c *cluster) write(w *writer) {\n\tw.array(4)\n",
			"func (c *cluster) write(w *writer) {\n\tif c.Schema > " + known + " {\n\t\tw.array(5)\n\t\tdefer w.str(\"new\")\n\t} else {\n\t\tw.array(4)\n\t}\n",
			"func (c *cluster) read(r *reader) {\n\tr.array(4)\n",
			"func (c *cluster) read(r *reader) {\n\tif r.list() == 5 {\n\t\tdefer r.str()\n\t}\n",
		},
	}), schema
}

// While any replica runs a version that predates policy rules, such rules are rejected with a
// message that explains what to do. They are accepted after the last upgrade.
func TestCheckNewRulesWaitForTheLastUpdate(t *testing.T) {
	t.Parallel()
	old := otherVersion(t, "old", map[string][]string{"state.go": {schemaLine + strconv.Itoa(schemaVersion(t)), schemaLine + "2"}})
	c := prepare(t, clusterConfig{Program: old})
	c.startAll()
	c.worker("w1", "/shop")
	file := filepath.Join(t.TempDir(), "rules.yaml")
	c.write(file, "shared:\n  rules:\n    - {path_prefix: /old, action: reject}\n    - {path_prefix: /shop, request_headers: {set: {X-Real-IP: $client_ip}}}\n")
	const reason = "shared.rules[1].request_headers.set is new: upgrade all replicas first"
	for i := range c.Replicas {
		for asked := range c.Replicas { // includes old replicas, and a leader of either version
			for _, more := range [][]string{nil, {"--dry-run"}} {
				if code, out, errs := c.quorate(asked, append([]string{"config", "apply", file}, more...)...); code == 0 || !strings.Contains(errs, reason) {
					t.Errorf("%d of 3 replicas are updated, %s is asked %v: exit %d\n%s%s", i, c.Replicas[asked].Name, more, code, out, errs)
				}
			}
		}
		c.Replicas[i].Command = func(cmd *exec.Cmd) { cmd.Path = binary }
		c.stop(i)
		c.start(i)
		c.waitHealthy(0, 1, 2)
	}
	waitFor(t, patience, "the cluster to take the rules", func() error {
		if code, out, errs := c.quorate(0, "config", "apply", file); code != 0 {
			return fmt.Errorf("exit %d: %s%s", code, out, errs)
		}
		return nil
	})
	c.sameState()
	for i, r := range c.Replicas {
		if n := c.metric(i, "quorate_state_differs"); n != 0 {
			t.Errorf("%s: a state differs", r.Name)
		}
	}
}

// Runs two versions in one cluster under load: two replicas are upgraded and rolled back, then all
// three are upgraded. After that, a rollback is refused.
func TestCheckTwoVersions(t *testing.T) {
	t.Parallel() // mostly builds and waits, and makes no timing measurements
	next, schema := nextVersion(t)
	c := startCluster(t)
	c.worker("w1", "/shop")
	c.worker("w2", "/shop")
	// This worker never repeats its messages, so a lost registration would stay lost.
	mustSend(t, c.Replicas[0].MCMP, "CONFIG", "/", configOf("raw", farm(t, 1)[0]))
	var targets []string
	for _, r := range c.Replicas {
		targets = append(targets, r.Traffic)
	}
	u := startUsers(t, usersConfig{Targets: targets, Rate: 100, Move: true, Session: true, Path: "/shop/"})
	run := func(cmd *exec.Cmd) { cmd.Path = next }
	// to restarts replica i with the given version. Changes acknowledged between restarts must
	// reach all replicas.
	apps := 0
	to := func(i int, version func(*exec.Cmd)) {
		t.Helper()
		c.Replicas[i].Command = version
		c.stop(i)
		c.start(i)
		c.waitHealthy(0, 1, 2)
		if code, text, _ := c.quorate(c.another(i), "status", "--wait", "60s"); code != 0 {
			t.Errorf("status --wait, two versions being there: exit %d\n%s", code, text)
		}
		for _, r := range c.Replicas {
			apps++
			mustSend(t, r.MCMP, "ENABLE-APP", "/", appOf("raw", "/app"+strconv.Itoa(apps)))
		}
		c.sameState()
	}
	raised := func() error {
		for i := range c.Replicas {
			to := func(line map[string]any) bool { return strings.HasSuffix(fmt.Sprint(line["what"]), "-> "+schema) }
			if !slices.ContainsFunc(c.logLines(i, "log version raised"), to) {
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
	waitFor(t, patience, "all to raise the log's version", raised)

	got := u.End()
	t.Logf("figure: 2 of 3 replicas updated and taken back, then all 3 updated, under 100 requests/s: %s, %d sessions moved; %d contexts enabled", got, got.Switched, apps)
	if len(got.Failed) > 0 || got.Switched > 0 {
		t.Errorf("%d requests failed and %d sessions moved, want none", len(got.Failed), got.Switched)
	}
	text := c.info(0)
	for n := range apps {
		if path := fmt.Sprintf("Context: /app%d, ", n+1); !strings.Contains(text, path) {
			t.Errorf("INFO lacks %q, which was acknowledged", path)
		}
	}
	for i, r := range c.Replicas {
		if n := c.metric(i, "quorate_state_differs"); n != 0 || len(c.logLines(i, "state differs")) > 0 {
			t.Errorf("%s: false alarm: a state differs", r.Name)
		}
	}

	// The old binary detects that the log is too new and explains what to do.
	c.stop(0)
	c.Replicas[0].Command = nil
	c.start(0)
	select {
	case <-c.Replicas[0].Process().Ended():
	case <-time.After(patience):
		t.Fatal("the old program runs on a newer log")
	}
	if last := c.lastLine(0); c.Replicas[0].Process().State().ExitCode() != 1 || last != "  The data was written by a newer version of quorate: reinstall that version" {
		t.Errorf("the old program on a newer log: %s, %q", c.Replicas[0].Process().State(), last)
	}
}
