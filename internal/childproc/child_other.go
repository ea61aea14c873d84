//go:build unix && !linux

package childproc

import "syscall"

// Attributes returns attributes that put a child in its own process group, so that Ctrl-C reaches
// it only through its parent.
func Attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
