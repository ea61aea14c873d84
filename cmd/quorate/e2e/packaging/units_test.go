//go:build check

package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// The unit files pass systemd-analyze verify, and the service gets a good security rating.
func TestCheckUnitsPassSystemdAnalyze(t *testing.T) {
	var files []string
	for _, name := range []string{"quorate.service", "quorate.socket"} {
		text, err := os.ReadFile(filepath.Join(e2ekit.Root, "deploy", name))
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), name)
		// Point the unit at the test binary, because systemd-analyze verify requires the executable
		// to exist.
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(string(text), "=/usr/bin/quorate ", "="+e2ekit.Binary+" ")), 0o644); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	if out, err := exec.Command("systemd-analyze", append([]string{"verify", "--man=no"}, files...)...).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
	if out, err := exec.Command("systemd-analyze", "security", "--offline=true", "--threshold=20", files[0]).CombinedOutput(); err != nil {
		t.Errorf("systemd-analyze security: %v\n%s", err, out)
	}
}
