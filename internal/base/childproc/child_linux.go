// Package childproc has the attributes of processes that must not outlive the one that starts them.
package childproc

import "syscall"

// Attributes put a child into a process group of its own, so that Ctrl-C reaches it only
// through its parent. The child gets SIGTERM when its parent ends, however that happens.
func Attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
