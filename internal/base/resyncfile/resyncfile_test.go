package resyncfile

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestReadReturnsTheLastList(t *testing.T) {
	dir := t.TempDir()
	got, err := Read(dir)
	if err != nil || len(got) > 0 {
		t.Errorf("without a file: %v, %v", got, err)
	}
	for _, want := range [][]fsm.JVMRoute{{"w1", `"w2"`}, nil} {
		if err := Write(dir, want); err != nil {
			t.Fatal(err)
		}
		got, err := Read(dir)
		if err != nil || !slices.Equal(got, want) {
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
