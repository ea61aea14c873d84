//go:build unix

package fsutil

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestUnlockReleasesALockThatAChildProcessShares(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	first, err := os.Create(name)
	must(t, err)
	must(t, TryLock(first))
	inherited, err := unix.Dup(int(first.Fd())) // as fork does
	must(t, err)
	defer unix.Close(inherited)

	must(t, Unlock(first))

	second, err := os.Open(name)
	must(t, err)
	defer second.Close()
	must(t, TryLock(second))
}
