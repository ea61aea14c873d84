package archive

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// threeSegments returns an archive of lb1 whose segments have the entries 2 to 4, 5 to 7 and 8 to 10.
func threeSegments(t *testing.T) (*Reader, []*segment) {
	t.Helper()
	w, h := New(Config{Dir: t.TempDir(), Replica: "lb1"}), newHistory()
	for range 3 {
		for range 3 {
			w.Append(h.next(nthCommand(h.count)))
		}
		w.drainQueue(nil)
		w.finishLive()
	}
	drainAndClose(t, w)
	r := mustOpen(t, w.cfg.Dir)
	return r, r.copies[0].segments
}

// exportAndOpen returns a reader for a new bundle, and the names of its files.
func exportAndOpen(t *testing.T, r *Reader, o ExportOptions) (bundle *Reader, names []string) {
	t.Helper()
	var b bytes.Buffer
	file := filepath.Join(t.TempDir(), "history.tar")
	if err := errors.Join(r.ExportWith(&b, o), os.WriteFile(file, b.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	in := tar.NewReader(&b)
	for h, err := in.Next(); err == nil; h, err = in.Next() {
		names = append(names, h.Name)
	}
	return mustOpen(t, file), names
}

func damageLastBlock(t *testing.T, file string) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)-10] ^= 1
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func wantIndexes(t *testing.T, r *Reader, want ...uint64) {
	t.Helper()
	var got []uint64
	for rec, err := range r.Records(0, 0) {
		if err == nil {
			got = append(got, rec.Index)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the entries %v, want %v", got, want)
	}
	if v, err := r.Verify(); err != nil || len(v[0].Findings) > 0 {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestRewrittenBundleOmitsEarlyAndDamagedEntries(t *testing.T) {
	r, segments := threeSegments(t)
	bundle, _ := exportAndOpen(t, r, ExportOptions{Mask: true, After: 5})
	wantIndexes(t, bundle, 6, 7, 8, 9, 10)

	damageLastBlock(t, segments[1].path)
	bundle, names := exportAndOpen(t, r, ExportOptions{Redact: true})
	wantIndexes(t, bundle, 2, 3, 4, 8, 9, 10)
	if want := []string{"redacted/000000000001.seg", "redacted/000000000002.seg"}; !slices.Equal(names, want) {
		t.Errorf("got the files %q, want %q", names, want)
	}
	if err := r.ExportWith(io.Discard, ExportOptions{Mask: true, After: 10}); !errors.Is(err, ErrNone) {
		t.Errorf("without any entry: %v", err)
	}
}

func TestRewrittenBundleOmitsEntriesWithoutASnapshot(t *testing.T) {
	dir, h := t.TempDir(), newHistory()
	out, err := createSegment(filepath.Join(dir, "000000000001.seg"), "lb1", 0, 0, h.state)
	if err != nil {
		t.Fatal(err)
	}
	for n := range 3 {
		rec, _, after := h.next(nthCommand(n))
		rec.Hash = after.Hash()
		if err := errors.Join(out.addRecord(&rec), out.flush()); err != nil {
			t.Fatal(err)
		}
		if n == 1 {
			damageLastBlock(t, out.path)
		}
	}
	if err := out.f.Close(); err != nil {
		t.Fatal(err)
	}
	bundle, _ := exportAndOpen(t, mustOpen(t, dir), ExportOptions{Mask: true})
	wantIndexes(t, bundle, 2)
}

func TestMaskHidesTheSecretsOfEarlierSchemaVersions(t *testing.T) {
	w, h := New(Config{Dir: t.TempDir(), Replica: "lb1"}), newHistory()
	settings := fsm.DefaultSettings()
	settings.Rules = []fsm.Rule{{PathPrefix: "/", Action: "redirect", Status: 302, To: "https://sso.example/#access_token=hush"}}
	w.Append(h.next(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromSystem, Settings: &settings}))
	w.Append(h.next(nthCommand(0)))
	drainAndClose(t, w)
	for _, o := range []ExportOptions{{}, {Mask: true}, {Mask: true, After: 2}} {
		bundle, _ := exportAndOpen(t, mustOpen(t, w.cfg.Dir), o)
		state, _, err := bundle.StateAt(h.last)
		if err != nil {
			t.Fatal(err)
		}
		if to := state.Settings().Rules[0].To; strings.Contains(to, "hush") == o.Mask {
			t.Errorf("%+v: the target is %s", o, to)
		}
	}
}

func TestBundleHasTheRemainingSegmentsOfEachArchiveAndItsAttachments(t *testing.T) {
	first, segments := threeSegments(t)
	second := Config{Dir: t.TempDir(), Replica: "lb1"}
	mustWrite(t, second, newHistory(), 1)
	third := Config{Dir: t.TempDir(), Replica: "lb1-2"}
	mustWrite(t, third, newHistory(), 1)
	r := mustOpen(t, first.copies[0].dir, second.Dir, third.Dir)
	if err := os.Remove(segments[0].path); err != nil {
		t.Fatal(err)
	}
	_, names := exportAndOpen(t, r, ExportOptions{Attach: func(out *tar.Writer, _ fsm.Names) error {
		return out.WriteHeader(&tar.Header{Name: "lb1/day.obs.zst"})
	}})
	if want := []string{"lb1/000000000002.seg", "lb1/000000000003.seg", "lb1-2/000000000001.seg", "lb1-2-2/000000000001.seg", "lb1/day.obs.zst"}; !slices.Equal(names, want) {
		t.Errorf("got the files %q, want %q", names, want)
	}
}

func TestExportReportsItsFailure(t *testing.T) {
	r, segments := threeSegments(t)
	in, out := io.Pipe()
	in.Close()
	if err := r.ExportWith(out, ExportOptions{}); !errors.Is(err, io.ErrClosedPipe) || !strings.HasPrefix(err.Error(), segments[0].name+": ") {
		t.Errorf("closed output: %v", err)
	}
	failure := errors.New("unreadable observations")
	if err := r.ExportWith(io.Discard, ExportOptions{Attach: func(*tar.Writer, fsm.Names) error { return failure }}); err != failure {
		t.Errorf("failed attachment: %v", err)
	}
	if err := r.rewrite(filepath.Join(segments[0].path, "below a file"), rewriting{}); err == nil {
		t.Error("an unusable directory causes no error")
	}
	segments[0].path += "\x00"
	if err := r.ExportWith(io.Discard, ExportOptions{}); err == nil {
		t.Error("a segment that cannot be opened causes no error")
	}
}

func TestExportWithoutATemporaryDirectoryUsesThatOfTheArchive(t *testing.T) {
	r, segments := threeSegments(t)
	bundle, _ := exportAndOpen(t, r, ExportOptions{})
	for _, name := range []string{"TMPDIR", "TMP", "SystemTemp"} {
		t.Setenv(name, filepath.Join(r.copies[0].dir, "missing"))
	}
	if err := r.ExportWith(io.Discard, ExportOptions{Redact: true}); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(r.copies[0].dir); len(left) != len(segments) {
		t.Errorf("the archive has the files %v, %v", left, err)
	}
	if err := bundle.ExportWith(io.Discard, ExportOptions{Redact: true}); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "missing") {
		t.Errorf("a bundle has no directory, but got %v", err)
	}
}

func TestEveryReplicaNameBecomesAValidDirectory(t *testing.T) {
	for name, want := range map[string]string{
		"az.AZ_0-9":             "az.AZ_0-9",
		"a/:@[`{ü":              "a_______",
		"":                      "_",
		"..":                    "_..",
		"-a":                    "_-a",
		strings.Repeat("a", 99): strings.Repeat("a", 70),
	} {
		if got := sanitizeDirName(name); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}
