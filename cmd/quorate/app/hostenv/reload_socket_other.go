//go:build !linux

package hostenv

import (
	"errors"
	"net"
)

// ListenForReloads fails, because only systemd needs a reload socket.
func ListenForReloads() (net.Listener, error) { return nil, errors.ErrUnsupported }

// RequestReload fails, because no process has a reload socket.
func RequestReload(int) (net.Conn, error) { return nil, errors.ErrUnsupported }
