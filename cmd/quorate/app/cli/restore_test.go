package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/clitest"
)

func TestLoadBackupValidatesFile(t *testing.T) {
	var backup bytes.Buffer
	if err := (raftnode.Applied{Index: 7, State: fsm.New()}).Write(&backup); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(t.TempDir(), "state.qb")
	if err := os.WriteFile(name, backup.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if content, summary, err := loadBackup(name); err != nil || !bytes.Equal(content, backup.Bytes()) || summary.Index != 7 || summary.Bytes != backup.Len() {
		t.Errorf("valid backup: %d bytes, %v, %v", len(content), summary, err)
	}
	if err := os.Truncate(name, api.MaxBackupBytes+1); err != nil { // a sparse file
		t.Fatal(err)
	}
	if _, _, err := loadBackup(name); err == nil || !strings.Contains(err.Error(), "limit of 256 MiB") {
		t.Errorf("oversized file: %v", err)
	}
	if _, _, err := loadBackup("/dev/zero"); err == nil || !strings.Contains(err.Error(), "not a backup") {
		t.Errorf("endless file: %v", err)
	}
}

func TestRestoreReportsARefusalAfterItsPreview(t *testing.T) {
	t.Chdir(t.TempDir())
	var backup strings.Builder
	if err := (raftnode.Applied{Index: 7, State: fsm.New()}).Write(&backup); err != nil {
		t.Fatal(err)
	}
	runStubbed(t, []stubbedCommand{
		{"backup state.qb", clitest.Stubs{clitest.On(api.GetBackup, backup.String())}, 0, "state.qb: index 7, 0 workers, ...\n"},
		{"restore state.qb --yes", clitest.Stubs{clitest.On(api.RestoreBackup, api.Restored{Changes: []string{"- w1"}}, 409)}, 1,
			"state.qb: index 7, ...\n- w1\nquorate: restore: lb1: refused\n"},
	})
}
