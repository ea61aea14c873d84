//go:build !linux

package childproc

import "syscall"

// Attributes put a child into a process group of its own, so that Ctrl-C reaches it only
// through its parent.
func Attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
