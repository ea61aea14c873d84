package archive

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// exportBundle writes a bundle and returns its path.
func exportBundle(t *testing.T, r *Reader, redact bool) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "history.tar")
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := r.ExportWith(f, ExportOptions{Redact: redact}); err != nil {
		t.Fatal(err)
	}
	return file
}

func checkVerifies(t *testing.T, r *Reader, entries int) {
	t.Helper()
	v, err := r.Verify()
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range v {
		if len(v.Findings)+len(v.Gaps)+len(v.Unproved) != 0 || v.Agree != entries {
			t.Errorf("%+v, want %d entries", v, entries)
		}
	}
}

// A bundle of two replicas reads like their directories, both as a file and after extraction.
func TestBundleReadsLikeDirectories(t *testing.T) {
	one, two := Config{Dir: t.TempDir(), Replica: "lb1"}, Config{Dir: t.TempDir(), Replica: "lb2"}
	mustWrite(t, one, newHistory(), 100)
	mustWrite(t, two, newHistory(), 90)
	file := exportBundle(t, mustOpen(t, one.Dir, two.Dir), false)
	dir := filepath.Join(t.TempDir(), "here")
	if err := Import(file, dir); err != nil {
		t.Fatal(err)
	}
	if err := Import(file, dir); err == nil {
		t.Error("unpacked over what was there")
	}
	for _, place := range []string{file, dir} {
		r := mustOpen(t, place)
		if i := r.Info(); len(i) != 2 || i[0].Replica != "lb1" || i[1].Replica != "lb2" || i[0].Entries != 100 || i[1].Entries != 90 {
			t.Errorf("%s: %+v", place, i)
		}
		if common, differ := r.Compare(); common != 90 || len(differ) != 0 {
			t.Errorf("%d in common, %v", common, differ)
		}
	}
	if _, err := OpenReader(filepath.Join(t.TempDir(), "nowhere")); err == nil {
		t.Error("opened what is not there")
	}
	if err := os.WriteFile(file, []byte("something else"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenReader(file); err == nil {
		t.Error("opened what is no bundle")
	}
}

// A redacted bundle contains no original names, passes verification and has the same events.
func TestRedactedBundle(t *testing.T) {
	c := Config{Dir: t.TempDir(), Replica: "lb1"}
	h := newHistory()
	mustWrite(t, c, h, 150)
	r := mustOpen(t, exportBundle(t, mustOpen(t, c.Dir), true))
	checkVerifies(t, r, 150)
	old := readAll(t, c.Dir)
	i := 0
	for rec, err := range r.Records(0, 0) {
		if err != nil {
			t.Fatal(err)
		}
		text := fmt.Sprintf("%+v %+v %+v", rec.Entry, rec.Results, rec.Entry.Commands[0].Config)
		for _, name := range []string{"lb1/", "10.0.1.23", "localhost", "/shop", "blue"} {
			if strings.Contains(text, name) {
				t.Fatalf("entry %d tells %s: %s", rec.Index, name, text)
			}
		}
		was, is := &old[i].Results[0], &rec.Results[0]
		if rec.Index != old[i].Index || was.Code != is.Code || was.Changed != is.Changed || len(was.Events) != len(is.Events) {
			t.Fatalf("entry %d: %+v became %+v", rec.Index, was, is)
		}
		i++
	}
	state, _, err := r.StateAt(h.last)
	if err != nil || len(state.Nodes()) != len(h.state.Nodes()) {
		t.Fatal(len(state.Nodes()), err)
	}
}

// A password in a rule's target is not archived, and the hashes still verify.
func TestSecretsStayOut(t *testing.T) {
	c := Config{Dir: t.TempDir(), Replica: "lb1"}
	h := newHistory()
	mustWrite(t, c, h, 20)
	settings := fsm.DefaultSettings()
	settings.Rules = []fsm.Rule{{PathPrefix: "/", Action: "redirect", Status: 302, To: "https://user:geheim@there.example/x?mail=a@b"}}
	w := New(c)
	w.loadExisting()
	w.Append(h.next(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromSystem, Settings: &settings}))
	w.Append(h.next(nthCommand(h.count)))
	w.Jump(h.last+1, 2, h.state)
	h.last++
	w.Append(h.next(nthCommand(h.count)))
	w.drainQueue(nil)
	if err := w.close(); err != nil {
		t.Fatal(err)
	}
	r := mustOpen(t, c.Dir)
	if v, err := r.Verify(); err != nil || len(v[0].Findings) != 0 {
		t.Fatalf("%+v, %v", v, err)
	}
	state, _, err := r.StateAt(h.last)
	if err != nil {
		t.Fatal(err)
	}
	if to := state.Settings().Rules[0].To; to != "https://*@there.example/x?mail=a@b" {
		t.Errorf("archived: %s", to)
	}
	if h.state.Settings().Rules[0].To != settings.Rules[0].To {
		t.Error("the state itself was changed")
	}
	for rec, err := range r.Records(0, 0) {
		if err != nil {
			t.Fatal(err)
		}
		if s := rec.Entry.Commands[0].Settings; s != nil && strings.Contains(s.Rules[0].To, "geheim") {
			t.Error("the entry has it")
		}
	}
}
