package historyfile

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

func open(t *testing.T, place string) *History {
	t.Helper()
	h, err := Open(place)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	return h
}

func writeFile(t *testing.T, write func(io.Writer) error) string {
	t.Helper()
	var b bytes.Buffer
	file := filepath.Join(t.TempDir(), "file")
	if err := errors.Join(write(&b), os.WriteFile(file, b.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	return file
}

// bundleOf returns a support bundle that has a file under the given name.
func bundleOf(t *testing.T, name, file string) string {
	return writeFile(t, func(w io.Writer) error {
		content, readErr := os.ReadFile(file)
		zipped := gzip.NewWriter(w)
		out := tar.NewWriter(zipped)
		headerErr := out.WriteHeader(&tar.Header{Name: name, Size: int64(len(content))})
		_, err := out.Write(content)
		return errors.Join(readErr, headerErr, err, out.Close(), zipped.Close())
	})
}

func observed(h *History) string {
	return fmt.Sprint(slices.Collect(h.Observations.Events(time.Time{}, time.Time{})), slices.Collect(h.Observations.Minutes(time.Time{}, h.Observations.Last())))
}

func TestEveryFormHasTheSameObservations(t *testing.T) {
	original := open(t, historytest.Incident(t))
	exported := writeFile(t, func(w io.Writer) error { return original.Export(w, false) })
	recent := writeFile(t, func(w io.Writer) error { return original.ExportRecent(w, historytest.At("22:00:00")) })
	bundle, imported := bundleOf(t, "lb1/"+BundleName, recent), filepath.Join(t.TempDir(), "imported")
	if err := Import(bundle, imported); err != nil {
		t.Fatal(err)
	}
	for _, place := range []string{exported, bundle, imported} {
		h := open(t, place)
		if got := observed(h); got != observed(original) || !strings.Contains(got, "connection refused") || history.LastIndex(h.Entries) != 6 {
			t.Errorf("%s ends at %d, and has %s", place, history.LastIndex(h.Entries), got)
		}
		h.Close()
		for _, dir := range h.temporary {
			if _, err := os.Stat(dir); err == nil {
				t.Errorf("%s is left", dir)
			}
		}
	}
	if _, err := Open(bundleOf(t, "lb1/status.json", exported)); !errors.Is(err, archive.ErrNone) {
		t.Errorf("a bundle without a history: %v", err)
	}
}

func TestRedactedObservationsMatchTheEntries(t *testing.T) {
	dir := historytest.Incident(t)
	historytest.Observe(t, dir, "paris", "21:20:00").See("21:20:01", 6, api.Event{Op: "LOST", Peer: "rome"}, api.Event{Op: "TRANSFER", Source: "cli:ops"})
	original := open(t, dir)
	h := open(t, writeFile(t, func(w io.Writer) error { return original.Export(w, true) }))
	for _, name := range []string{"app-1", "paris", "rome", "ops", "/shop", "/wiki", "refused"} {
		if strings.Contains(observed(h), name) {
			t.Errorf("the observations have %q", name)
		}
	}
	past, err := history.PastAt(h.Entries, h.Observations, history.Moment{Time: historytest.At("21:04:00")}, false)
	if err != nil {
		t.Fatal(err)
	}
	var statuses []string
	for _, w := range past.Workers().Workers {
		statuses = append(statuses, w.Status)
	}
	slices.Sort(statuses)
	if strings.Join(statuses, " ") != "unreachable unreachable up" {
		t.Error(statuses)
	}
}

func TestRecentHistoryHasAStateAndNoSecrets(t *testing.T) {
	p := historytest.New(t)
	settings := fsm.DefaultSettings()
	settings.Rules = []fsm.Rule{{Action: "redirect", Status: 302, To: "https://auth.example/?token=hunter2", PathPrefix: "/a"}}
	p.Add(1, "10:00:00", historytest.Config("app-1", "", "http://10.0.1.21:8080"))
	p.Add(2, "11:00:00", fsm.Command{Op: fsm.OpSchema, Version: 5}, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
	p.Add(3, "12:00:00", historytest.Load("app-1", 50))
	original := open(t, p.Close())
	for clock, first := range map[string]uint64{"10:30:00": 2, "11:30:00": 3, "23:00:00": 3} {
		h := open(t, writeFile(t, func(w io.Writer) error { return original.ExportRecent(w, historytest.At(clock).Add(RecentAge)) }))
		state, _, err := h.Entries.StateAt(3)
		if err != nil {
			t.Fatal(err)
		}
		rules := fmt.Sprint(state.Settings().Rules)
		if history.FirstIndex(h.Entries) != first || state.Node("app-1").Load != 50 || strings.Contains(rules, "hunter2") || !strings.Contains(rules, "auth.example") {
			t.Errorf("since %s: starts at %d, with the rules %s", clock, history.FirstIndex(h.Entries), rules)
		}
	}
}

func TestRecentHistoryNeedsNoTemporaryDirectory(t *testing.T) {
	dir := historytest.Incident(t)
	h := open(t, dir)
	useTemporaryDir(t, filepath.Join(dir, "missing"))
	if err := h.ExportRecent(io.Discard, historytest.At("22:00:00")); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*", "export*")); left != nil {
		t.Error(left)
	}
}

// useTemporaryDir makes dir the system's temporary directory.
func useTemporaryDir(t *testing.T, dir string) {
	for _, name := range []string{"TMPDIR", "TMP", "TEMP"} {
		t.Setenv(name, dir)
	}
}

const observationsName = "1795554000000-0000abcd.obs"

func TestFailedOpenOrImportExplainsWhyAndLeavesNoFiles(t *testing.T) {
	original := open(t, historytest.Sample(t))
	exported := writeFile(t, func(w io.Writer) error { return original.Export(w, false) })
	oversized := writeFile(t, func(w io.Writer) error {
		return tar.NewWriter(w).WriteHeader(&tar.Header{Name: observationsName, Size: maxExtractedBytes + 1})
	})
	empty, temporary := t.TempDir(), t.TempDir()
	missing := filepath.Join(empty, "missing")
	bundle := bundleOf(t, "status.json", exported)
	useTemporaryDir(t, temporary)
	for place, want := range map[string]error{missing: fs.ErrNotExist, empty: archive.ErrNone} {
		if _, err := Open(place); !errors.Is(err, want) {
			t.Errorf("open %s: %v, want %v", place, err, want)
		}
	}
	if _, err := Open(oversized); !strings.HasSuffix(fmt.Sprint(err), "has 2147483649 bytes, but the limit is 2147483648") {
		t.Errorf("an oversized file: %v", err)
	}
	for file, want := range map[string]error{missing: fs.ErrNotExist, bundle: archive.ErrNone, exported: fs.ErrExist} {
		if err := Import(file, empty); !errors.Is(err, want) {
			t.Errorf("import %s: %v, want %v", file, err, want)
		}
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("left: %v, error %v", left, err)
	}

	useTemporaryDir(t, missing)
	if _, err := Open(exported); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("open without a temporary directory: %v", err)
	}
	if err := Import(exported, filepath.Join(empty, "new")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("import without a temporary directory: %v", err)
	}
}
