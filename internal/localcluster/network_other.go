//go:build !linux

package localcluster

import "errors"

// BetweenReplicas returns an error, because a Network cannot carry the traffic between replicas on
// this platform. Replicas connect to each other directly.
func BetweenReplicas() error { return errors.New("needs Linux") }

type gates struct{}

func (*gates) close() {}

// addGate does nothing on this platform.
func (n *Network) addGate(*Replica) error { return nil }
