package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// If the archive exists but is unreadable, the error explains which user can read it.
func TestReplayExplainsPermissionError(t *testing.T) {
	testenv.SkipOnWindows(t, "mode bits")
	archive := historytest.Sample(t)
	data := filepath.Join(t.TempDir(), "lb1")
	if err := os.CopyFS(filepath.Join(data, "archive"), os.DirFS(archive)); err != nil {
		t.Fatal(err)
	}
	for _, locked := range []string{filepath.Join(data, "archive"), data} {
		if err := os.Chmod(locked, 0); err != nil {
			t.Fatal(err)
		}
		var out, errs bytes.Buffer
		code := 0
		asNobody(t, func() { code = run([]string{"replay", "info", "--dir", data}, nil, &out, &errs) })
		if err := os.Chmod(locked, 0o700); err != nil {
			t.Fatal(err)
		}
		if said := errs.String(); code != 1 || !strings.Contains(said, "permission denied") || !strings.Contains(said, "as the service user or as root") {
			t.Errorf("%s cannot be read: exit %d, %s", filepath.Base(locked), code, said)
		}
	}
}

// Missing entries are reported, and bisect continues after them.
func TestReplayReportsAndSkipsGaps(t *testing.T) {
	p := historytest.New(t)
	p.Add(2, "20:00:00", historytest.Config("w1", "", "ajp://10.0.1.21:8009"), historytest.Load("w1", 50))
	p.Lose(3, "20:00:01", historytest.Load("w1", 40))
	p.Add(4, "20:00:02", historytest.Load("w1", 30))
	p.Add(5, "20:00:03", historytest.Load("w1", 20))
	dir := p.Close()
	for when, want := range map[string]string{
		`worker("w1").load < 25`: "first true at 5, 20:00:03 UTC: STATUS w1 load 30 -> 20 (3 steps)\nentries 3 to 3 are missing: the search started after the gap\n",
		`worker("w1").load < 90`: "already true at the start of the range, at 3 (3 steps)\nentries 3 to 3 are missing: the search started after the gap\n",
	} {
		var out, errs bytes.Buffer
		if code := run([]string{"replay", "bisect", "--dir", dir, "--when", when}, nil, &out, &errs); code != 0 || out.String() != want {
			t.Errorf("%s: exit %d, %s%s\nwant %s", when, code, &out, &errs, want)
		}
	}
}

// `replay verify` reports a replica's history as incomplete if it ends long before that of another
// replica, but accepts one that ends only slightly earlier.
func TestReplayVerifyDetectsTruncatedHistory(t *testing.T) {
	for last, want := range map[string]struct {
		code int
		says string
	}{
		"20:00:30": {3, "lb1: entries 3 to 4 are missing\n"},
		"20:00:03": {0, "lb1: ends earlier than the other archives; entries 3 to 4 are not included\n"},
	} {
		whole, short := historytest.New(t), historytest.New(t)
		first := historytest.Config("w1", "", "ajp://10.0.1.21:8009")
		whole.Add(2, "20:00:00", first)
		short.Add(2, "20:00:00", first)
		whole.Add(3, "20:00:02", historytest.Load("w1", 40))
		whole.Add(4, last, historytest.Load("w1", 30))
		var out, errs bytes.Buffer
		code := run([]string{"replay", "verify", "--dir", short.Close(), "--dir", whole.Close()}, nil, &out, &errs)
		if code != want.code || strings.Count(out.String(), want.says) != 1 {
			t.Errorf("exit %d, want %d and %q:\n%s%s", code, want.code, want.says, &out, &errs)
		}
	}
}

// A hold of an application on all workers appears in the output of the replay commands.
func TestReplayShowsApplicationHolds(t *testing.T) {
	p := historytest.New(t)
	p.Add(2, "20:00:00", fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion}, historytest.Config("w1", "", "ajp://10.0.1.21:8009"),
		historytest.Enable("w1", "/shop"), historytest.Load("w1", 50))
	p.Add(3, "20:00:02", fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: "/shop", By: "ops", Reason: "new version"})
	dir := p.Close()
	for args, want := range map[string]string{
		"diff 2 3":   "~ all workers  /shop hold \"new version\"\n",
		"log":        "HOLD    -       /shop",
		"state":      "hold by ops (\"new version\")",
		"why /shop/": "/shop is held on all workers, by ops (\"new version\")",
	} {
		var out bytes.Buffer
		if code := run(append(append([]string{"replay"}, strings.Fields(args)...), "--dir", dir), nil, &out, &out); code != 0 || !strings.Contains(out.String(), want) {
			t.Errorf("replay %s: exit %d\n%s\nwant %s", args, code, &out, want)
		}
	}
}

func TestExportedHistoryCanBeImported(t *testing.T) {
	t.Chdir(historytest.Sample(t))
	const summary = ":\nlb1: 8390 to 8412, ...\nno observations: ...\n"
	runStubbed(t, []stubbedCommand{
		{"replay export --dir absent out.tar", nil, 1, "quorate: ...absent...\n"},
		{"replay import absent.tar", nil, 1, "quorate: import: ...\n"},
		{"replay export --dir . out.tar", nil, 0, "out.tar" + summary},
		{"replay import out.tar", nil, 0, "out" + summary},
	})
}
