//go:build !linux

package local

import (
	"errors"
	"os/exec"
)

func replaceResolvConf(cmd *exec.Cmd, _ string) { cmd.Err = checkMountNamespaces() }

func checkMountNamespaces() error { return errors.New("mount namespaces require Linux") }
