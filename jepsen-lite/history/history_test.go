package history

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A truncated last line is ignored, because a run can be killed during a write. Any other damage is
// an error that gives the location.
func TestReadToleratesOnlyTruncatedLastLine(t *testing.T) {
	dir := t.TempDir()
	w, err := Create(dir, About{Seed: 7})
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		w.Add(Operation{Kind: Message, Who: "w1", Began: time.Now(), Ended: time.Now()})
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "history.jsonl")
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name, text string
		operations int
		says       string
	}{
		{"whole", string(whole), 3, ""},
		{"killed", string(whole[:len(whole)-20]), 2, ""},
		{"without its last newline", string(whole[:len(whole)-1]), 3, ""},
		{"empty", "", 0, ""},
		{"damaged", strings.Replace(string(whole), "\n{", "\n]", 1), 0, "history.jsonl, line 2: "},
		{"another kind", string(whole) + "{\"a\":1}\n", 0, `history.jsonl, line 4: unknown operation kind ""`},
		{"another outcome", strings.Replace(string(whole), `"who"`, `"outcome":"good","who"`, 1), 0, `history.jsonl, line 1: unknown outcome "good"`},
		{"no time", string(whole) + `{"kind":"end"}`, 0, "history.jsonl, line 4: the operation has no timestamp"},
	} {
		if err := os.WriteFile(file, []byte(test.text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, list, err := Read(dir)
		if len(list) != test.operations || (err == nil) != (test.says == "") || (err != nil && !strings.Contains(err.Error(), test.says)) {
			t.Errorf("%s: %d operations and %v, want %d and %q", test.name, len(list), err, test.operations, test.says)
		}
	}
}

// A killed run loses at most the last second of its history, although writes are buffered.
func TestWriterFlushesWithinOneSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		w, err := Create(dir, About{})
		if err != nil {
			t.Fatal(err)
		}
		has := func(when string, want int) {
			t.Helper()
			if _, list, err := Read(dir); err != nil || len(list) != want {
				t.Errorf("%s: %d operations and %v, want %d", when, len(list), err, want)
			}
		}
		for n := range 3 {
			w.Add(Operation{Kind: Message, Began: time.Now()})
			w.Add(Operation{Kind: Message, Began: time.Now()})
			has("at once", 2*n)
			time.Sleep(flushDelay)
			synctest.Wait()
			has("after a second", 2*n+2)
		}
		w.Add(Operation{Kind: End, Began: time.Now()})
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		has("at the end", 7)
	})
}
