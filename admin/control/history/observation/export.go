package observation

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Export adds the files with records since a time to a tar archive, in the directory DirName. If names is not
// nil, it replaces every name with its pseudonym, and omits the details, which can have names too.
func (r *Reader) Export(out *tar.Writer, since time.Time, names fsm.Names) error {
	for _, f := range r.filesIn(since, endOfTime) {
		size, content, err := f.exportForm(names)
		if errors.Is(err, fs.ErrNotExist) {
			continue // it has just been deleted
		} else if err != nil {
			return err
		}
		name := file{id: f.id, size: int64(size), isSealed: true}.path()
		if err := out.WriteHeader(&tar.Header{Name: path.Join(DirName, name), Mode: 0o600, Size: int64(len(content))}); err != nil {
			return err
		}
		if _, err := out.Write(content); err != nil {
			return err
		}
	}
	return nil
}

// exportForm returns the size of the content to export, and that content compressed.
func (f file) exportForm(names fsm.Names) (size int, compressed []byte, err error) {
	original, err := f.readCurrent(nil)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return 0, nil, err
	}
	var content []byte
	if names != nil {
		content = redact(original, names)
	} else {
		content = maskFile(original)
	}
	isComplete := err == nil && int64(len(original)) == f.size
	if f.isSealed && isComplete && bytes.Equal(content, original) {
		if stored, err := os.ReadFile(f.path()); err == nil { // compressing it again would take most of the time
			return len(content), stored, nil
		}
	}
	compressed, err = compress(content)
	return len(content), compressed, err
}

func redact(content []byte, names fsm.Names) (redacted []byte) {
	for line := range bytes.Lines(content) {
		r, ok := parseRecord(line)
		if !ok && bytes.HasSuffix(line, []byte("\n")) {
			redacted = append(redacted, "damaged\n"...)
		}
		if !ok {
			continue
		}
		if c := r.Checkpoint; c != nil {
			c.Replica = rename(fsm.Command{Replica: c.Replica}, names).Replica
			redactEvents(c.Open, names)
		}
		redactEvents(r.Events, names)
		for i := range r.Traffic {
			redactTraffic(&r.Traffic[i], names)
		}
		redacted = r.appendTo(redacted)
	}
	return redacted
}

// rename returns the pseudonyms that the same names have in the log entries.
func rename(c fsm.Command, names fsm.Names) fsm.Command {
	return fsm.Entry{Commands: []fsm.Command{c}}.Renamed(names).Commands[0]
}

func redactTraffic(t *Traffic, names fsm.Names) {
	renamed := rename(fsm.Command{Alias: t.Host, Context: fsm.Path(t.Context)}, names)
	t.Host, t.Context = renamed.Alias, string(renamed.Context)
	renameWorker := func(name string) string { return string(rename(fsm.Command{Route: fsm.JVMRoute(name)}, names).Route) }
	for i, s := range t.Standouts {
		t.Standouts[i].Worker = renameWorker(s.Worker)
	}
	for i, m := range t.Moves {
		t.Moves[i].Worker = renameWorker(m.Worker)
	}
	for i, r := range t.Refusals {
		if r.RuleID != "" { // the checksum would confirm a guess of the rule's hosts and paths
			t.Refusals[i].RuleID = names("rule", r.RuleID)
		}
	}
}

func redactEvents(list []event, names fsm.Names) {
	for i, e := range list {
		c := rename(fsm.Command{Route: fsm.JVMRoute(e.Route), Context: fsm.Path(e.Context), Alias: e.Alias, Replica: e.Peer, Source: e.Source}, names)
		list[i] = event{Time: e.Time, Index: e.Index, Op: e.Op, Code: e.Code, Term: e.Term, Flapping: e.Flapping,
			Route: string(c.Route), Context: string(c.Context), Alias: c.Alias, Peer: c.Replica, Source: c.Source}
		if e.Op == Member { // one of a few fixed phrases
			list[i].Detail = e.Detail
		}
	}
}
