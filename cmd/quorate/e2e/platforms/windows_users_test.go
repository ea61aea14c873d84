//go:build check && linux

package platforms

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Wine has only one account, which is an administrator. The Linux binary stands in for another user,
// because no Windows process owns its sockets.
func TestWindowsOtherLocalUsersCanOnlyView(t *testing.T) {
	quorate := windows(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.Replicas[0].Command = quorate.wrap
	c.StartAll()
	c.StartWorker("w1", "/shop")
	c.AwaitWorkersUp("w1")
	if code, stdout, stderr := c.RunCLI(0, "workers"); code != 0 || !strings.Contains(stdout, "w1") {
		t.Errorf("another user cannot view: exit %d: %s%s", code, stdout, stderr)
	}

	backup := filepath.Join(t.TempDir(), "backup")
	commands := [][]string{{"hold", "w1"}, {"reload"}, {"backup", backup}}
	for _, args := range commands {
		if code, _, stderr := c.RunCLI(0, args...); code == 0 || !strings.Contains(stderr, "runs as administrator") {
			t.Errorf("%v by another user: exit %d: %s", args, code, stderr)
		}
	}
	if _, err := os.Stat(backup); err == nil {
		t.Error("another user has downloaded the backup")
	}
	for _, args := range commands {
		if code, out := quorate.run(append(args, "--addr", c.Replicas[0].Admin)...); code != 0 {
			t.Errorf("%v by an administrator: exit %d: %s", args, code, out)
		}
	}
}
