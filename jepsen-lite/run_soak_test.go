//go:build soak

package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/report"
)

// The test performs a short run, from building quorate to the verdict, and gets the same verdict
// from the results directory alone. It then removes an acknowledged message from the history and
// expects a violation.
func TestSoakRunDetectsTamperedHistory(t *testing.T) {
	dir := t.TempDir()
	code, out, last := invoke(t, "run", "--for", "4s", "--faults", "kill-leader", "--dir", dir)
	if code != 0 || last != "held" {
		t.Fatalf("exit %d, want 0:\n%s", code, out)
	}
	if p := reportOf(t, dir); p.Verdict != check.Held || len(p.Checks) != len(check.Checks) || !strings.Contains(out, p.Repeat) {
		t.Errorf("report.json: %+v", p)
	}
	if code, out, last := invoke(t, "check", dir); code != 0 || last != "held" {
		t.Errorf("check: exit %d, want 0:\n%s", code, out)
	}

	file := filepath.Join(dir, "history.jsonl")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var kept []string
	for line := range strings.Lines(string(text)) {
		if !strings.Contains(line, `"ENABLE /webapp3-0"`) {
			kept = append(kept, line)
		}
	}
	if err := os.WriteFile(file, []byte(strings.Join(kept, "")), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out, last := invoke(t, "check", dir); code != 1 || last != "violation" || !strings.Contains(out, "webapp3 ENABLE /webapp3-0") {
		t.Errorf("check after a message was removed: exit %d, want 1 and its name:\n%s", code, out)
	}

	// The report locates the violation, and its replay commands work.
	p := reportOf(t, dir)
	if len(p.Windows) == 0 || len(p.Windows[0].Commands) == 0 {
		t.Fatalf("the report has no moment: %+v", p)
	}
	for _, c := range p.Windows[0].Commands {
		shell := exec.Command("sh", "-c", c.Line)
		shell.Dir = dir
		if out, err := shell.CombinedOutput(); err != nil || len(out) == 0 {
			t.Errorf("%s: %v\n%s", c.Line, err, out)
		}
	}
}

func reportOf(t *testing.T, dir string) (p report.Report) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "report.json"))
	if err == nil {
		err = json.Unmarshal(text, &p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}
