package outlier

import (
	"slices"

	"github.com/quorate/quorate/internal/worker/errorrate"
)

// sessionFailures counts failures by the hash of their session, in the buckets that deployments use. The
// address plays no part, because it does not bind a client to a worker. A nil pointer has no failures.
type sessionFailures [errorrate.Buckets]float64

// plus returns the sum of s and other. It reuses the memory of s.
func (s *sessionFailures) plus(other *sessionFailures) *sessionFailures {
	if other == nil {
		return s
	}
	if s == nil {
		s = new(sessionFailures)
	}
	for i, n := range other {
		s[i] += n
	}
	return s
}

func (s *sessionFailures) scale(weight float64) {
	if s == nil {
		return
	}
	for i := range s {
		s[i] *= weight
	}
}

// most returns the highest number of failures in one bucket.
func (s *sessionFailures) most() float64 {
	if s == nil {
		return 0
	}
	return slices.Max(s[:])
}
