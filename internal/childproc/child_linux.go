package childproc

import "syscall"

// Attributes returns attributes that put a child in its own process group, so that Ctrl-C reaches
// it only through its parent. The child receives SIGTERM when the parent exits for any reason.
func Attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
