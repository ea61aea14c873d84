//go:build !linux

package hostenv

import (
	"errors"
	"syscall"
)

func freeBind(string, string, syscall.RawConn) error { return errors.ErrUnsupported }
