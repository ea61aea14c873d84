package grpcwire

import (
	"strings"
	"sync"
)

// The limits of a MethodSet. A server can respond under any path, so clients could otherwise fill the memory.
const (
	maxMethods    = 4096
	maxMethodPath = 512
)

// A Method identifies a gRPC method of the workers in a balancer.
type Method struct{ Balancer, Path string }

// A MethodSet is a bounded set of methods. The zero value is empty, and it is safe for concurrent use.
type MethodSet struct {
	mu      sync.RWMutex
	methods map[Method]bool
}

// Has reports whether m is in the set.
func (s *MethodSet) Has(m Method) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.methods[m]
}

// Add adds a copy of m, unless its path is not the name of a method. A full set forgets an arbitrary method.
func (s *MethodSet) Add(m Method) {
	if s.Has(m) || len(m.Path) > maxMethodPath || !consistsOf(m.Path, pathChar) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.methods == nil {
		s.methods = map[Method]bool{}
	}
	for other := range s.methods {
		if len(s.methods) < maxMethods {
			break
		}
		delete(s.methods, other)
	}
	s.methods[Method{strings.Clone(m.Balancer), strings.Clone(m.Path)}] = true
}
