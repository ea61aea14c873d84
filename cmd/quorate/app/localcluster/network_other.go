//go:build !linux

package localcluster

import (
	"errors"
	"net"
)

// BetweenReplicas returns an error, because a Network cannot carry the traffic between replicas on
// this platform. Replicas connect to each other directly.
func BetweenReplicas() error { return errors.New("needs Linux") }

type gates struct{}

func (*gates) close() {}

// peerReplica returns "", because the owner of a socket is unknown on this platform.
func (*gates) peerReplica(net.Conn) string { return "" }

// addGate does nothing on this platform.
func (n *Network) addGate(*Replica) error { return nil }
