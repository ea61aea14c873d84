package observation

import (
	"archive/tar"
	"bytes"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
)

func TestRedactionLeavesNoNameInAnyField(t *testing.T) {
	events := []event{{Op: Failing, Route: "private", Context: "/private", Alias: "private.example", Peer: "private",
		Source: "cli:private", Detail: "private", Brief: "private"}}
	r := record{Time: 1, Checkpoint: &checkpoint{Version: formatVersion, Replica: "private", Open: events}, Events: events,
		Traffic: []Traffic{{Host: "private.example", Context: "/private", Standouts: []Standout{{Worker: "private"}},
			Moves:    []counters.Move{{Worker: "private"}},
			Refusals: []counters.Refusal{{RuleID: "private"}}}}}
	content := append(r.appendTo(nil), "a damaged private line\nan incomplete private line"...)
	redacted := redact(content, func(kind, _ string) string { return kind })
	if bytes.Contains(redacted, []byte("private")) || !bytes.Contains(redacted, []byte(Failing)) {
		t.Errorf("%s", redacted)
	}
}

func TestRedactedExportKeepsMembershipDetailsAndDamage(t *testing.T) {
	original := record{Time: 1, Events: []event{{Op: Member, Detail: "joined"}, {Op: Lost, Detail: "private"}}}
	content := exportFile(t, string(original.appendTo(nil))+"private\nincomplete", func(_, name string) string { return name })
	want := record{Time: 1, Events: []event{{Op: Member, Detail: "joined"}, {Op: Lost}}}
	wantEqual(t, "content", content, string(want.appendTo(nil))+"damaged\n")
}

// exportFile returns the content that a stored file has in an export.
func exportFile(t *testing.T, stored string, names fsm.Names) string {
	dir := t.TempDir()
	putFile(t, dir, olderID+".obs", stored)
	var exported bytes.Buffer
	mustSucceed(t, NewReader(dir).Export(tar.NewWriter(&exported), time.Time{}, names))

	in := tar.NewReader(&exported)
	header, err := in.Next()
	mustSucceed(t, err)
	compressed, err := io.ReadAll(in)
	mustSucceed(t, err)
	other := t.TempDir()
	putFile(t, other, filepath.Base(header.Name), string(compressed))
	content, err := NewReader(other).files[0].read()
	mustSucceed(t, err)
	return string(content)
}

// A limitedWriter fails once its space is used up.
type limitedWriter struct{ space int }

func (w *limitedWriter) Write(p []byte) (int, error) {
	if len(p) > w.space {
		return 0, io.ErrShortWrite
	}
	w.space -= len(p)
	return len(p), nil
}

func TestExportReportsAFailedWrite(t *testing.T) {
	dir := t.TempDir()
	putFile(t, dir, olderID+".obs", "a\n")
	for part, space := range map[string]int{"header": 0, "content": 512} {
		err := NewReader(dir).Export(tar.NewWriter(&limitedWriter{space}), time.Time{}, nil)
		wantEqual(t, part, err, io.ErrShortWrite)
	}
}
