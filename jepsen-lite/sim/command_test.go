package sim

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/test/testenv"
)

func runSimCommand(t *testing.T, args ...string) (code int, said string) {
	var out bytes.Buffer
	code = Command(t.Context(), args, &out, &out)
	return code, out.String()
}

func TestCommandRunsSeeds(t *testing.T) {
	testenv.SkipIfShort(t)
	dir := filepath.Join(t.TempDir(), "records")
	code, said := runSimCommand(t, "--seeds", "2", "--seed", "7", "--for", "20s", "--faults", "transfer,kill-worker", "--dir", dir)
	if lines := strings.Split(strings.TrimSpace(said), "\n"); code != 0 || lines[len(lines)-1] != "held" || !strings.Contains(said, "faults of 2 types") {
		t.Errorf("exit code %d\n%s", code, said)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the record of a seed that held is still there")
	}
}

// A seed that is too short is inconclusive. The output gives its results directory and the command
// that repeats it.
func TestShortSeedIsInconclusive(t *testing.T) {
	testenv.SkipIfShort(t)
	dir := t.TempDir()
	o := options{seeds: 2, jobs: 2, first: 7, length: 2 * time.Second, faults: "transfer", features: "none", dir: dir}
	var out bytes.Buffer
	sum, err := o.run(t.Context(), &out)
	if err != nil {
		t.Fatal(err)
	}
	sum.print(&out)
	said := out.String()
	for _, want := range []string{
		"seed 8: inconclusive", "messages were acknowledged, want 100", "results: " + filepath.Join(dir, "8"),
		"repeat: go run ./jepsen-lite sim --seeds 1 --seed 8 --for 2s --faults transfer --features none",
	} {
		if sum.overallResult() != check.Inconclusive || !strings.Contains(said, want) {
			t.Errorf("%s, and it did not say %q\n%s", sum.overallResult(), want, said)
		}
	}
	for _, file := range []string{"run.json", "history.jsonl", "report.html", "lb1/archive", "lb1.log"} {
		if _, err := os.Stat(filepath.Join(dir, "8", file)); err != nil {
			t.Error(err)
		}
	}
}

// An interrupted run leaves no files that its output does not mention.
func TestInterruptedRunCleansUp(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "records")
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(300*time.Millisecond, cancel)
	var out bytes.Buffer
	code := Command(ctx, []string{"--seeds", "50", "--for", "1h", "--dir", dir}, &out, &out)
	if said := out.String(); code != 2 || !strings.HasPrefix(said, "seeds from ") || !strings.Contains(said, "\ninterrupted\n") {
		t.Errorf("exit code %d\n%s", code, said)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("%s is still there", dir)
	}
}

func TestInvalidArgumentsAreRejected(t *testing.T) {
	for _, args := range [][]string{{"--seeds", "0"}, {"--faults", "rain"}, {"more"}, {"--features", "rain"}, {"--features", "rules,compression"}, {"--for", "10s"}} {
		if code, said := runSimCommand(t, args...); code != 2 || said == "" {
			t.Errorf("%q: exit code %d, %q", args, code, said)
		}
	}
}
