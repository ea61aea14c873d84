package childproc

import (
	"os"
	"os/exec"
	"testing"
)

func TestFileAtBinaryPathIsExecutable(t *testing.T) {
	path := BinaryPath(t.TempDir(), "quorate")
	if err := os.WriteFile(path, nil, 0o755); err != nil {
		t.Fatal(err)
	}
	if found, err := exec.LookPath(path); err != nil || found != path {
		t.Errorf("LookPath(%q) = %q, %v", path, found, err)
	}
}
