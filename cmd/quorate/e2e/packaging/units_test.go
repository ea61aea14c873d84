//go:build check

package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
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

	// The drop-in for floating IP addresses adds to the unit's permissions, and replaces none.
	if err := os.Mkdir(files[0]+".d", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join(e2ekit.Root, "deploy", "floating-ips.conf"), files[0]+".d/floating-ips.conf"); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("systemd-analyze", "security", "--offline=true", files[0]).CombinedOutput()
	for _, want := range []string{"may allocate packet sockets", "may allocate Internet sockets", "has network configuration privileges", "cannot allocate exotic sockets"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("systemd-analyze security with the drop-in (%v) does not report %q:\n%s", err, want, out)
			break
		}
	}
}
