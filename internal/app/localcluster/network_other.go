//go:build !linux

package localcluster

import "errors"

// BetweenReplicas says why a Network cannot carry what replicas say to each other. Then they reach
// each other directly.
func BetweenReplicas() error { return errors.New("needs Linux") }

type gates struct{}

func (*gates) close() {}

// stand puts nothing before the ports of r.
func (n *Network) stand(*Replica) error { return nil }
