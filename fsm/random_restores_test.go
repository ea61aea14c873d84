package fsm_test

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"errors"
	"os"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// The log of a release contains the commands that its restores planned, so the random commands include
// such plans. PlanRestore can change, whereas the sequence of commands must not. The plans are
// therefore recorded together with the digests.

// A restoreSource returns the commands that restore a backup into a state.
type restoreSource func(state, backup *fsm.State) []fsm.Command

// planRestore is the restoreSource of the present code.
func planRestore(state, backup *fsm.State) []fsm.Command {
	return state.PlanRestore(backup, func(fsm.JVMRoute) bool { return false }).Commands
}

// recordRestores returns planRestore, and writes its plans to a file at the end of the test.
func recordRestores(t *testing.T, file string) restoreSource {
	var entries [][]byte
	t.Cleanup(func() {
		var content bytes.Buffer
		z := gzip.NewWriter(&content)
		if err := errors.Join(gob.NewEncoder(z).Encode(entries), z.Close()); err != nil {
			t.Fatal(err)
		}
		mustWriteFile(t, file, content.Bytes())
	})
	return func(state, backup *fsm.State) []fsm.Command {
		commands := planRestore(state, backup)
		entry, err := fsm.EncodeEntry(fsm.Entry{Schema: state.Schema(), Commands: commands})
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, entry)
		return commands
	}
}

// readRestores returns a source that repeats the plans in a file of recordRestores.
func readRestores(t *testing.T, file string) restoreSource {
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	var entries [][]byte
	if err := gob.NewDecoder(z).Decode(&entries); err != nil {
		t.Fatal(err)
	}
	return func(_, _ *fsm.State) []fsm.Command {
		if len(entries) == 0 {
			t.Fatalf("the sequence of commands has changed: it has more restores than %s", file)
		}
		entry, err := fsm.DecodeEntry(entries[0])
		if err != nil {
			t.Fatal(err)
		}
		entries = entries[1:]
		return entry.Commands
	}
}
