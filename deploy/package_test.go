//go:build unix

package deploy_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// runPackageScript runs a script as if systemd were running. programs has the shell code of stand-ins by
// name, which can keep files in $dir. It returns their calls and the script's output.
func runPackageScript(t *testing.T, script, argument string, programs map[string]string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	for name, code := range programs {
		text := "#!/bin/sh\ndir=" + dir + "\necho " + name + ` "$@" >&2` + "\n" + code
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	text := strings.NewReplacer("/run/systemd/system", dir, "/usr/sbin", dir).Replace(readFile(t, filepath.Join("package", script)))
	cmd := exec.Command("/bin/sh", "-c", text, script, argument, "0.8.0")
	cmd.Env = []string{"PATH=" + dir}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestRemovalLeavesTheStopToDebiansPolicy(t *testing.T) {
	const action = " stop quorate.socket quorate.service"
	calls, err := runPackageScript(t, "preremove", "remove", map[string]string{"systemctl": "", "deb-systemd-invoke": ""})
	if err != nil || !strings.Contains(calls, "deb-systemd-invoke"+action) || strings.Contains(calls, "systemctl"+action) {
		t.Errorf("on Debian: %v\n%s", err, calls)
	}
	calls, err = runPackageScript(t, "preremove", "0", map[string]string{"systemctl": ""})
	if err != nil || !strings.Contains(calls, "systemctl"+action) {
		t.Errorf("with rpm: %v\n%s", err, calls)
	}
}

// fakeService stands in for systemctl. After the signal, the service has the given main process and status.
func fakeService(pid, status string) string {
	return `pid=10 status="Restart failed at 01:00"
[ ! -e $dir/signaled ] || pid=` + pid + ` status="` + status + `"
case $* in
kill*) : >$dir/signaled ;;
*MainPID*) echo $pid ;;
*StatusText*) echo "$status" ;;
esac`
}

// slowService is a fakeService whose restart takes more polls than the script waits for a first reaction.
const slowService = `polls=0
[ ! -e $dir/polls ] || read -r polls <$dir/polls
echo $((polls + 1)) >$dir/polls
case $* in
*MainPID*) [ $polls -lt 100 ] && echo 10 || echo 11 ;;
*StatusText*) echo Restarting in place ;;
esac`

func TestUpgradeRestartsInPlace(t *testing.T) {
	for name, c := range map[string]struct {
		systemctl, policy        string
		signals, restarts, fails bool
	}{
		"success":         {systemctl: fakeService("11", "Healthy"), signals: true},
		"slow success":    {systemctl: slowService, signals: true},
		"failure":         {systemctl: fakeService("10", "Restart failed at 02:00: cause"), signals: true, fails: true},
		"earlier release": {systemctl: fakeService("10", "Restart failed at 01:00"), signals: true, restarts: true},
		"not running":     {systemctl: `[ "$1" != is-active ]`},
		"forbidden":       {systemctl: fakeService("11", "Healthy"), policy: "exit 101"},
		"allowed":         {systemctl: fakeService("11", "Healthy"), policy: "exit 104", signals: true},
	} {
		programs := map[string]string{"systemctl": c.systemctl, "sleep": ""}
		if c.policy != "" {
			programs["policy-rc.d"] = c.policy
		}
		calls, err := runPackageScript(t, "postinstall", "configure", programs)
		if (err != nil) != c.fails || strings.Contains(calls, "quorate: Restart failed at 02:00: cause") != c.fails {
			t.Errorf("%s: %v\n%s", name, err, calls)
		}
		if strings.Contains(calls, "USR2") != c.signals || strings.Contains(calls, "try-restart") != c.restarts {
			t.Errorf("%s:\n%s", name, calls)
		}
	}
}
