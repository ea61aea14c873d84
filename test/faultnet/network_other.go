//go:build !linux

package faultnet

import (
	"errors"
	"net"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
)

// BetweenReplicas returns an error, because a Network cannot carry the traffic between replicas on
// this platform. Replicas connect to each other directly.
func BetweenReplicas() error { return errors.New("needs Linux") }

type gates struct{}

func (*gates) close() {}

// peerReplica returns "", because the owner of a socket is unknown on this platform.
func (*gates) peerReplica(net.Conn) string { return "" }

// AddGate does nothing on this platform.
func (n *Network) AddGate(*localcluster.Replica) error { return nil }
