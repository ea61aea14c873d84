//go:build check

package faults

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// disk is a dedicated ext4 file system mounted on a directory.
type disk struct{ dir, image string }

// newDisk mounts an empty file system on dir.
func newDisk(t *testing.T, dir string) *disk {
	t.Helper()
	d := &disk{dir, dir + ".disk"}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	e2ekit.RunCommand(t, "truncate", "-s", "256M", d.image)
	e2ekit.RunCommand(t, "mkfs.ext4", "-q", d.image)
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	d.mount(t)
	return d
}

func (d *disk) mount(t *testing.T) {
	t.Helper()
	if out, err := exec.Command("mount", "-o", "loop,errors=remount-ro", d.image, d.dir).CombinedOutput(); err != nil {
		t.Fatalf("cannot mount a loop device: %s", out)
	}
}

// fail triggers a file system error, after which the kernel remounts the file system read-only.
func (d *disk) fail(t *testing.T) {
	t.Helper()
	device, err := exec.Command("findmnt", "-n", "-o", "SOURCE", d.dir).Output()
	if err == nil {
		err = os.WriteFile("/sys/fs/ext4/"+filepath.Base(strings.TrimSpace(string(device)))+"/trigger_fs_error", []byte("a test"), 0)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// repair checks the file system and mounts it again, as an operator would. A process that uses the
// old mount can keep running.
func (d *disk) repair(t *testing.T) {
	t.Helper()
	e2ekit.RunCommand(t, "umount", "--lazy", d.dir)
	e2ekit.RunCommand(t, "cp", "--sparse=always", d.image, d.image+"2") // the kernel still holds the original image
	d.image += "2"
	if out, err := exec.Command("e2fsck", "-fy", d.image).CombinedOutput(); err != nil && !strings.Contains(err.Error(), "exit status 1") {
		t.Fatalf("e2fsck: %v: %s", err, out) // exit code 1 means that errors were corrected
	}
	d.mount(t)
}
