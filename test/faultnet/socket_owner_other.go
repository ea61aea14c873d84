//go:build !linux

package faultnet

import "net"

// IsPeerConnected returns false, because only Linux can be queried for the other end of a connection.
func IsPeerConnected(net.Conn) bool { return false }
