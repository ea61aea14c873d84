package handover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Obstacle returns why this process cannot be replaced, or nil. That is so if whatever has started it would
// take its exit for the end of the service. Only systemd can be told of a successor, and isNotified is true
// if it listens. Call it at the start, before the parent can have changed.
func Obstacle(isNotified bool) error {
	return obstacleOf(os.DirFS("/proc"), os.Getpid(), os.Getppid(), isNotified, os.Getenv("SYSTEMD_EXEC_PID"))
}

// These are names of parent processes, of which the kernel keeps 15 characters.
var (
	supervisors    = []string{"runsv", "s6-supervise", "supervise", "supervisord", "supervise-daemo"}
	containerInits = []string{"tini", "tini-static", "docker-init", "podman-init", "catatonit", "dumb-init", "sh", "dash", "ash", "bash"}
)

func obstacleOf(proc fs.FS, pid, parent int, isNotified bool, systemdChild string) error {
	nameOf := func(pid int) string {
		name, _ := fs.ReadFile(proc, fmt.Sprintf("%d/comm", pid))
		return strings.TrimSpace(string(name))
	}
	supervisor := nameOf(parent)
	// A container ends with its first process, and an init ends with its first child, which can be a script
	// that runs quorate. The init's other children are orphans.
	children, _ := fs.ReadFile(proc, "1/task/1/children")
	firstChild, _, _ := strings.Cut(string(children), " ")
	isMain := firstChild == strconv.Itoa(pid) || (firstChild == strconv.Itoa(parent) && slices.Contains(containerInits, supervisor))
	switch {
	case parent == 0 || (isMain && slices.Contains(containerInits, nameOf(1))): // 0 is outside the container
		return errors.New("the container would end with this process: restart the containers instead, one at a time")
	case isNotified:
		return nil
	case systemdChild == strconv.Itoa(pid):
		return errors.New("systemd would stop the service with this process: set Type=notify in the unit, and run systemctl restart")
	case slices.Contains(supervisors, supervisor):
		return fmt.Errorf("%s would treat the end of this process as that of the service: restart the service instead", supervisor)
	}
	return nil
}

func siblingAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Cloneflags: syscall.CLONE_PARENT}
}
