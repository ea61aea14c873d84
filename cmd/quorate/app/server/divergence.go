package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/doctor"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/raftnode"
)

// onDivergence passes a divergence on to waitForStop. It is called by raftnode and must not block.
func (s *Server) onDivergence(o raftnode.Divergence) { s.diverged <- o }

// stopRegistrations closes the MCMP listeners and writes a support bundle, because this replica's
// state differs from the majority's. The replica keeps serving traffic. It does not restart
// automatically, because it would load the same state again and only an operator can decide what to
// keep.
func (s *Server) stopRegistrations(running *taskGroup, o raftnode.Divergence) {
	if s.adverts != nil {
		running.stop("advertise")
	}
	running.stop("mcmp")
	file := filepath.Join(s.cfg.Replica.DataDir, fmt.Sprintf("state-differs-%d.tar.gz", o.Index))
	written := make(chan error, 1)
	go func() { written <- s.writeBundleFile(file) }()
	var err error
	select {
	case err = <-written:
	case <-time.After(doctor.Timeout + 5*time.Second):
		err = fmt.Errorf("write %s: the disk is not responding", file)
	}
	if err != nil {
		file = ""
		s.log.Warn("failed to write the support bundle", "error", err)
	}
	s.log.Error("registrations ended here", "reason", "state differs from the majority of replicas", "index", o.Index, "hash", o.Hash,
		"majority", o.Majority, "bundle", file, "advice", "stop this replica, save its data directory for analysis, and restart it with an empty one")
}

func (s *Server) writeBundleFile(file string) error {
	f, err := fsutil.OpenFile(file, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	ctx, cancel := context.WithTimeout(context.Background(), doctor.Timeout)
	defer cancel()
	if err := s.writeBundle(ctx, f); err != nil {
		return err
	}
	return f.Close()
}
