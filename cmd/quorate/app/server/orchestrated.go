package server

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// errMustRejoin is the error with which a removed replica exits, so that it is restarted.
var errMustRejoin = errors.New("this replica was removed from the cluster; it rejoins with a new ID when it is restarted")

// stopOnRemoval returns a task that starts a graceful shutdown if this replica must restart in order
// to rejoin the cluster.
func (s *Server) stopOnRemoval(stop context.CancelCauseFunc) func(context.Context) error {
	return func(ctx context.Context) error {
		for syncutil.Sleep(ctx, time.Second) == nil {
			if s.replica.MustRejoin() {
				stop(errMustRejoin)
			}
		}
		return nil
	}
}

// notJoined returns the reasons why a rolling restart must not continue with the next replica, or
// nil if it can.
func (s *Server) notJoined(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if why := s.replica.NotJoined(ctx); why != "" {
		return []string{why}
	}
	return nil
}
