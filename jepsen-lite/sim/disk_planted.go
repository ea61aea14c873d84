package sim

import (
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/planted"
)

// maxUnsyncedWrites is the largest number of log writes that a power loss can undo when a planted
// bug omits the fsync.
const maxUnsyncedWrites = 20

// afterWrite is called after each log write. Normally the write has been synced, and there is
// nothing to do. With the planted bug that omits the fsync, afterWrite periodically saves a copy of
// the log as its durable state.
func (d *Disk) afterWrite() error {
	if !planted.UnsyncedAck.On() {
		return nil
	}
	if d.unsynced++; d.unsynced%maxUnsyncedWrites != 1 {
		return nil
	}
	d.synced = map[string][]byte{}
	for _, name := range []string{"log.db", "log.mark"} {
		file := filepath.Join(d.dir, "raft", name)
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		d.synced[file] = text
	}
	return nil
}

// revertLog restores the copy that afterWrite saved, if any.
func (d *Disk) revertLog() error {
	for file, text := range d.synced {
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return err
		}
	}
	return nil
}
