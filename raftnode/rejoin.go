package raftnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/google/uuid"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode/internal/fsutil"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// A damaged log is never repaired: a replica that has forgotten an entry or a vote could undo
// what was acknowledged. But the other replicas have everything. So if they have a leader, the
// damaged log is moved aside and this replica joins again under another id, as after the loss
// of the whole disk. The old id is then replaced like any voter that is gone.

// rejoinWait is how long this replica looks for a leader. It may have been the last one itself.
const rejoinWait = 5 * time.Second

// isDamage reports errors that the other replicas can make good. A disk that does not return what is on it may do
// so later, so that counts only after unreadableFor.
func isDamage(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, fsm.ErrChecksum) || errors.Is(err, ErrLostLog) || errors.Is(err, syscall.EIO)
}

// unreadableFor is how long a replica tries to read its log at the start.
const unreadableFor = 5 * time.Second

// rejoin makes a new replica of a directory whose log is damaged or lost. If that is not
// possible it says why, and what a person can do.
func (r *Replica) rejoin(damage error) error {
	if r.alone || len(r.c.Join) == 0 || len(r.home.get().Known) == 0 {
		return r.c.unusable(damage)
	}
	leader, err := r.leaderElsewhere()
	if err != nil {
		return fmt.Errorf("%w; it can be restored from the other replicas, but %w: start them, then restart this replica", damage, err)
	}
	aside := filepath.Join(r.c.Dir, "damaged")
	if !errors.Is(damage, ErrLostLog) {
		if err := r.home.copyTo(aside); err != nil {
			return err
		}
		// The log first: a crash here leaves an identity without a log, which can rejoin, too.
		if err := fsutil.MoveAside(filepath.Join(r.c.Dir, "raft"), filepath.Join(aside, "raft")); err != nil {
			return err
		}
	}
	was := r.id
	err = r.home.change(func(is *identity) error {
		*is = identity{ID: uuid.NewString(), Created: time.Now().UTC(), Version: is.Version, Known: is.Known}
		return nil
	})
	if err != nil {
		return err
	}
	r.id = r.home.get().ID
	what := "log damaged"
	if errors.Is(damage, syscall.EIO) {
		what = "log unreadable"
	}
	r.log.Warn(what+": beginning anew, refilled from the others", "error", damage, "moved_to", aside, "leader", leader, "id", r.id, "was", was)
	return nil
}

// leaderElsewhere returns the name of a replica that leads this one's cluster without it.
func (r *Replica) leaderElsewhere() (string, error) {
	is := r.home.get()
	id := uuid.NewString() // for these questions only: the old id must not seem to be alive
	creds := r.c.Credentials
	if creds == nil {
		var err error
		if creds, err = NewCredentials(id, r.c.Secrets); err != nil {
			return "", err
		}
	}
	port, err := transport.Open(transport.Config{
		Self: func() transport.Hello {
			return transport.Hello{ID: id, Name: r.c.Name, Version: r.c.Version, Schema: fsm.SchemaVersion}
		},
		Network: r.c.Network,
		Listen:  "127.0.0.1:0",
		Creds:   creds,
		Lookup:  r.roster.lookup,
	})
	if err != nil {
		return "", err
	}
	defer port.Close()
	ctx, cancel := context.WithTimeout(context.Background(), rejoinWait)
	defer cancel()
	for {
		var silent []string
		for _, k := range is.Known {
			rep, err := reportOf(ctx, port, k.ID)
			switch {
			case err != nil:
				silent = append(silent, k.Name)
			case rep.Role == "leader" && rep.ClusterID == is.ClusterID:
				return k.Name, nil
			}
		}
		if syncutil.Sleep(ctx, 200*time.Millisecond) != nil {
			if len(silent) > 0 {
				return "", fmt.Errorf("they have no leader (unreachable: %s)", strings.Join(silent, ", "))
			}
			return "", errors.New("they have no leader")
		}
	}
}

func reportOf(ctx context.Context, port *transport.Port, id string) (rep Report, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	body, err := port.Call(ctx, id, http.MethodPost, "/v1/report", []byte("{}"))
	if err != nil {
		return rep, err
	}
	return rep, json.Unmarshal(body, &rep)
}

// copyTo keeps a copy of replica.json beside what is moved away.
func (h *home) copyTo(dir string) error {
	b, err := os.ReadFile(h.path())
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "replica.json"), b, 0o600)
	}
	return err
}
