//go:build unix

package deploy_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// runPackageScript runs a script as if systemd were running, with stand-ins for the given programs and no others.
// It returns their calls.
func runPackageScript(t *testing.T, script, argument string, programs ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range programs {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho "+name+` "$@"`), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	text := strings.ReplaceAll(readFile(t, filepath.Join("package", script)), "/run/systemd/system", dir)
	cmd := exec.Command("/bin/sh", "-c", text, script, argument, "0.8.0")
	cmd.Env = []string{"PATH=" + dir}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v: %s", script, argument, err, out)
	}
	return string(out)
}

func TestPackageScriptsLeaveRestartsAndStopsToDebiansPolicy(t *testing.T) {
	for _, c := range []struct{ script, ofDpkg, ofRPM, action string }{
		{"postinstall", "configure", "2", " try-restart quorate.service"},
		{"preremove", "remove", "0", " stop quorate.socket quorate.service"},
	} {
		calls := runPackageScript(t, c.script, c.ofDpkg, "systemctl", "deb-systemd-invoke")
		if !strings.Contains(calls, "deb-systemd-invoke"+c.action) || strings.Contains(calls, "systemctl"+c.action) {
			t.Errorf("%s on Debian:\n%s", c.script, calls)
		}
		calls = runPackageScript(t, c.script, c.ofRPM, "systemctl")
		if !strings.Contains(calls, "systemctl"+c.action) {
			t.Errorf("%s with rpm:\n%s", c.script, calls)
		}
	}
}
