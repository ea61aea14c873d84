package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/resyncfile"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// surveyTime is how long Survey searches for the other members before it considers them lost.
const surveyTime = 5 * time.Second

// Survivor is a replica that `quorate recover` opens in order to form a new cluster from its state.
// It serves no traffic.
type Survivor struct{ s *Server }

// OpenSurvivor opens the data directory and the cluster ports. The caller must call Close.
func OpenSurvivor(o Options) (*Survivor, error) {
	o.Finalize = true // opens the data of every release, and raises nothing, because the replica does not run
	v := &Survivor{New(o)}
	if err := v.s.openReplica(); err != nil {
		return nil, errors.Join(err, v.Close())
	}
	return v, nil
}

// Close closes the replica and assigns all files in the data directory to the directory's owner.
// Operators run recovery as root, but the service runs as its own user.
func (v *Survivor) Close() error {
	v.s.close()
	return fsutil.InheritOwner(v.s.cfg.Replica.DataDir)
}

// Survey searches for the other members through gossip and at their last known addresses. It fails
// if any of them responds. The "waiting" callback is called periodically with the remaining time.
func (v *Survivor) Survey(ctx context.Context, waiting func(left time.Duration)) (raftnode.Survivor, error) {
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	running := newTaskGroup()
	defer func() {
		running.stopAll()
		_ = running.wait()
	}()
	running.run("gossip", v.s.gossip.Run)
	running.run("progress", func(ctx context.Context) error {
		for end := time.Now().Add(surveyTime); ; {
			waiting(time.Until(end))
			if err := syncutil.Sleep(ctx, 200*time.Millisecond); err != nil {
				return err
			}
		}
	})
	return v.s.replica.Survey(ctx)
}

// Recover forms a new cluster with this replica's state and with this replica as the only member.
// It returns the new cluster ID. The lost replicas may have acknowledged messages that this replica
// never received, so all workers must send their contexts again.
func (v *Survivor) Recover() (string, error) {
	resyncs, _ := resyncfile.Read(v.s.cfg.Replica.DataDir) // an unreadable file is replaced
	resyncs.Workers = resyncfile.AllWorkers(v.s.replica.State().State)
	if err := resyncfile.Write(v.s.cfg.Replica.DataDir, resyncs); err != nil {
		return "", fmt.Errorf("recover: %w", err)
	}
	return v.s.replica.Recover()
}
