package resyncfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestReadReturnsTheLastList(t *testing.T) {
	dir := t.TempDir()
	got, err := Read(dir)
	if err != nil || !got.Equal(Content{}) {
		t.Errorf("without a file: %v, %v", got, err)
	}
	for _, want := range []Content{{Workers: []fsm.JVMRoute{"w1", `"w2"`}}, {Displaced: []Displaced{{"w1", 1, "localhost", "/"}}}, {Paths: []fsm.Path{"/shop"}}, {}} {
		if err := Write(dir, want); err != nil {
			t.Fatal(err)
		}
		got, err := Read(dir)
		if err != nil || !got.Equal(want) {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	}
}

func TestErrorNamesADamagedFile(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, Name), []byte(`{"workers": [`), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Read(dir)
	if err == nil || !strings.Contains(err.Error(), Name) {
		t.Errorf("got %v", err)
	}
}
