package check

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// testdata/short is a one-second run in the first version of the history format. It has no
// violation, but too few operations for a verdict.
func TestShortRunIsInconclusive(t *testing.T) {
	r, err := Load("testdata/short")
	if err != nil {
		t.Fatal(err)
	}
	all := All(r)
	for _, v := range all {
		want := Held
		switch v.Check {
		case "enough":
			want = Inconclusive
		case "operators", "registrations", "drained", "sessions", "failover", "reach", "leaderless", "balancers", "health", "convergence", "reports", "panics", "floating-ips", "resources", "rollouts", "sites",
			"declared-sites", "tcp", "scripts", "cache", "local-sessions", "shared-faults", "beliefs", "bad-versions", "outages", "zones", "alarms":
			want = LeftOut
		}
		if v.Result != want {
			t.Errorf("%s: %s, want %s: %v", v.Check, v.Result, want, v.Findings)
		}
	}
	if got := Worst(all); got != Inconclusive {
		t.Errorf("all together: %s, want %s", got, Inconclusive)
	}
}

// Each case corrupts one file of testdata/short.
func TestCorruptedResultsAreViolations(t *testing.T) {
	for _, test := range []struct {
		name, check, finding string
		spoil                func(t *testing.T, dir string)
	}{
		{"a message is missing in the history", "messages", "lb2 has app3 ENABLE /app3-1 in entry 50, which was never sent", func(t *testing.T, dir string) {
			editFile(t, filepath.Join(dir, "history.jsonl"), func(text []byte) []byte {
				lines := bytes.SplitAfter(text, []byte("\n"))
				return bytes.Join(slices.DeleteFunc(lines, func(l []byte) bool { return bytes.Contains(l, []byte(`"ENABLE /app3-1"`)) }), nil)
			})
		}},
		{"an archive has lost its end", "states", "lb1 is missing entries", func(t *testing.T, dir string) {
			editFile(t, filepath.Join(dir, "lb1/archive/000000000001.seg"), func(text []byte) []byte { return text[:len(text)/2] })
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS("testdata/short")); err != nil {
				t.Fatal(err)
			}
			test.spoil(t, dir)
			r, err := Load(dir)
			if err != nil {
				t.Fatal(err)
			}
			all := All(r)
			i := slices.IndexFunc(all, func(v Verdict) bool { return v.Check == test.check })
			if v := all[i]; v.Result != Violated || !strings.Contains(strings.Join(v.Findings, "\n"), test.finding) {
				t.Errorf("%s: %s %q, want %q", v.Check, v.Result, v.Findings, test.finding)
			}
			if got := Worst(all); got != Violated {
				t.Errorf("all together: %s, want %s", got, Violated)
			}
		})
	}
}

// Loading an incomplete results directory returns an error instead of a verdict.
func TestLoadRejectsIncompleteResults(t *testing.T) {
	for _, x := range []struct {
		want  string
		spoil func(dir string) error
	}{
		{"run.json does not specify the number of replicas", func(dir string) error {
			return os.WriteFile(filepath.Join(dir, "run.json"), []byte("{}"), 0o600)
		}},
		{"has no data for lb1, lb3", func(dir string) error {
			return errors.Join(os.RemoveAll(filepath.Join(dir, "lb1")), os.RemoveAll(filepath.Join(dir, "lb3")))
		}},
	} {
		dir := t.TempDir()
		if err := errors.Join(os.CopyFS(dir, os.DirFS("testdata/short")), x.spoil(dir)); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(dir); err == nil || !strings.Contains(err.Error(), x.want) {
			t.Errorf("%v, want %q", err, x.want)
		}
	}
}

// Data that replicas lose because the results disk is full is not a violation.
func TestFullDiskIsInconclusive(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/short")); err != nil {
		t.Fatal(err)
	}
	editFile(t, filepath.Join(dir, "lb1/archive/000000000001.seg"), func(text []byte) []byte { return text[:len(text)/2] })
	if err := history.SetFull(dir); err != nil {
		t.Fatal(err)
	}
	r, err := Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	if all := All(r); len(all) != 1 || all[0].Result != Inconclusive || !slices.Equal(all[0].Findings, []string{"the disk that holds the results is full"}) {
		t.Errorf("%+v", all)
	}
}

func editFile(t *testing.T, file string, change func([]byte) []byte) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, change(text), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// An interrupted run leaves truncated archives and requests without a response. Neither is a
// violation.
func TestInterruptedRunIsNotViolation(t *testing.T) {
	r, err := Load("testdata/short")
	if err != nil {
		t.Fatal(err)
	}
	r.Operations = slices.DeleteFunc(r.Operations, func(o history.Operation) bool { return o.Kind == history.End })
	for i := range r.Operations {
		if o := &r.Operations[i]; o.Kind == history.Request {
			o.Outcome = history.Unknown
			break
		}
	}
	c := &r.Copies[0]
	c.Entries = c.Entries[:len(c.Entries)/2]
	if all := All(r); Worst(all) != Inconclusive {
		t.Errorf("%s, want %s: %v", Worst(all), Inconclusive, all)
	}
}
