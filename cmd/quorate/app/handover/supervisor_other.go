//go:build unix && !linux

package handover

import (
	"errors"
	"os"
	"syscall"
)

// Obstacle returns why this process cannot be replaced, or nil. Call it at the start.
func Obstacle(bool) error {
	if os.Getppid() == 1 {
		return errors.New("the service manager would treat the end of this process as that of the service: restart the service instead")
	}
	return nil
}

func siblingAttributes() *syscall.SysProcAttr { return nil }
