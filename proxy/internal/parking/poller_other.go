//go:build !linux

package parking

import "github.com/quorate/quorate/proxy/wire"

// Only Linux has a poller.

const inputEvents, disconnectEvents = 0, 0

type (
	poller       struct{}
	registration struct{}
)

func startPoller() (*poller, error)                 { return nil, nil }
func (*poller) stop()                               {}
func (*poller) arm(*watch, *wire.Conn, uint32) bool { return false }
func (*poller) remove(*watch, *wire.Conn)           {}
func (*registration) keepUntilClosed()              {}
