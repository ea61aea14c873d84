//go:build !linux

package intercept

import (
	"errors"
	"os/exec"
	"time"
)

// Numbers of system calls. No call comes.
const (
	Write int32 = iota
	Pwrite
	Fsync
	Fdatasync
	Fallocate
)

// Available says why calls cannot be intercepted here.
func Available() error { return errors.New("system call interception requires Linux") }

// Wrap fails.
func Wrap(*exec.Cmd, []Rule, func(*Call) Answer) error { return Available() }

// SetClock fails.
func SetClock(string, time.Duration) error { return Available() }

// Clock fails.
func Clock(*exec.Cmd, string) error { return Available() }

// WithoutVDSO fails.
func WithoutVDSO(string, string) error { return Available() }
