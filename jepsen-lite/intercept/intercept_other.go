//go:build !linux

package intercept

import (
	"errors"
	"os/exec"
	"time"
)

// Placeholder system call numbers. No calls are intercepted on this platform.
const (
	Write int32 = iota
	Pwrite
	Fsync
	Fdatasync
	Fallocate
)

// Available returns an error, because interception requires Linux.
func Available() error { return errors.New("system call interception requires Linux") }

// Wrap returns the error of Available.
func Wrap(*exec.Cmd, []Rule, func(*Call) Answer) error { return Available() }

// SetClock returns the error of Available.
func SetClock(string, time.Duration) error { return Available() }

// Clock returns the error of Available.
func Clock(*exec.Cmd, string) error { return Available() }

// WithoutVDSO returns the error of Available.
func WithoutVDSO(string, string) error { return Available() }
