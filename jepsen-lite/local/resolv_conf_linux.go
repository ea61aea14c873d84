package local

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"github.com/quorate/quorate/internal/childproc"
)

// resolvConfLauncher is the argv[0] with which this binary re-executes itself in a new mount
// namespace. The arguments are the file to mount, a program, and the program's argv.
const resolvConfLauncher = "replace-resolv-conf"

func init() {
	if os.Args[0] != resolvConfLauncher {
		return
	}
	err := syscall.Mount(os.Args[1], "/etc/resolv.conf", "", syscall.MS_BIND, "")
	if err == nil {
		err = syscall.Exec(os.Args[2], os.Args[3:], os.Environ())
	}
	fmt.Fprintln(os.Stderr, resolvConfLauncher+":", err)
	os.Exit(1)
}

// replaceResolvConf makes cmd, and no other process, see a file as /etc/resolv.conf.
func replaceResolvConf(cmd *exec.Cmd, file string) {
	cmd.Args = append([]string{resolvConfLauncher, file, cmd.Path}, cmd.Args...)
	cmd.Path = "/proc/self/exe"
	cmd.Env = append(cmd.Environ(), "GODEBUG=netdns=go") // the C library could ask a daemon of the host
	cmd.SysProcAttr = childproc.Attributes()
	cmd.SysProcAttr.Unshareflags = syscall.CLONE_NEWNS // also makes all mounts private
}

// checkMountNamespaces returns nil if replaceResolvConf works on this host.
func checkMountNamespaces() error {
	cmd := exec.Command("true")
	replaceResolvConf(cmd, os.DevNull)
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("requires root, for a mount namespace: %w", err)
	}
	return nil
}
