package sim

import (
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/base/planted"
)

// late is how many writes the disk is behind at most if nobody syncs them.
const late = 20

// wrote is called after each write to the log. It has ended with an fsync, unless the program has the
// planted bug that leaves this out. Then wrote keeps what is on the disk: an older log.
func (d *Disk) wrote() error {
	if !planted.UnsyncedAck.On() {
		return nil
	}
	if d.unsynced++; d.unsynced%late != 1 {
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

// loseLog brings back the older log.
func (d *Disk) loseLog() error {
	for file, text := range d.synced {
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return err
		}
	}
	return nil
}
