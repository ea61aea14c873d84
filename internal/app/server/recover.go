package server

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// surveyTime is how long Survey looks for the other members before it calls them lost.
const surveyTime = 5 * time.Second

// Survivor is a replica that serves nobody and can be made a cluster of its own: `quorate
// recover`.
type Survivor struct{ s *Server }

// OpenSurvivor opens the data directory and the cluster's ports. Close must be called.
func OpenSurvivor(o Options) (*Survivor, error) {
	v := &Survivor{New(o)}
	if err := v.s.openReplica(); err != nil {
		return nil, errors.Join(err, v.Close())
	}
	return v, nil
}

// Close gives all files of the data directory to the owner of the directory: an operator
// recovers as root, but the service runs as a user of its own.
func (v *Survivor) Close() error {
	v.s.close()
	return keepOwner(v.s.conf.Replica.DataDir)
}

// Survey looks for the other members, where gossip shows them and where they were last. It
// fails if one answers. waiting is called again and again with the time that is left.
func (v *Survivor) Survey(ctx context.Context, waiting func(left time.Duration)) (raftnode.Survivor, error) {
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	running := newTasks()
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

// Recover makes this replica the only member of a new cluster, which has its state, and
// returns the cluster's id.
func (v *Survivor) Recover() (string, error) { return v.s.replica.Recover() }

func keepOwner(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}
