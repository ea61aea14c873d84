package planted

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/internal/testutil/testenv"
)

// A release binary does not even contain the names of the bugs.
func TestUsualProgramHasNone(t *testing.T) {
	testenv.SkipIfShort(t)
	program := filepath.Join(t.TempDir(), "quorate")
	build := exec.Command("go", "build", "-pgo=off", "-o", program, "github.com/quorate/quorate/cmd/quorate")
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // as make build does
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	text, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(text, []byte("waiting for replicas")) {
		t.Fatal("the words of the program cannot be found in its file")
	}
	if bytes.Contains(text, []byte(Variable)) {
		t.Error("it asks for a bug")
	}
	for _, b := range Texts {
		if b.Bug.On() || bytes.Contains(text, []byte(b.Bug)) {
			t.Errorf("it has %s", b.Bug)
		}
	}
}
