package raftnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"time"
	"uuid"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// Invariant: a replica never takes part in Raft under an ID whose entries or votes it has lost,
// because it could then help to overwrite acknowledged writes. A corrupt log is therefore never
// repaired. If the other replicas have a leader, they have every committed entry, so the log is
// moved aside and the replica rejoins under a new ID, as if it had lost its disk. The old ID is
// replaced like any other failed voter. See docs/decisions/0047-refill.md.

// rejoinWait is how long to search for a leader. It allows for an election, because this replica
// may have been the previous leader.
const rejoinWait = 5 * time.Second

// isDamage reports whether err is a loss of data that rejoining can fix. Read errors may be
// transient, so the caller first retries them for readRetryPeriod.
func isDamage(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, fsm.ErrChecksum) || errors.Is(err, ErrLostLog) || oserr.Is(err, syscall.EIO)
}

// readRetryPeriod is how long a replica retries reading its log at startup.
const readRetryPeriod = 5 * time.Second

// rejoinWithNewID moves a corrupt log aside and gives the replica a new identity. If that is not
// safe, it returns an error with advice for the operator.
func (r *Replica) rejoinWithNewID(damage error) error {
	if r.standalone || len(r.cfg.Join) == 0 || len(r.dataDir.Identity().Known) == 0 {
		return r.cfg.withAdvice(damage)
	}
	leader, err := r.findRemoteLeader()
	if err != nil {
		return fmt.Errorf("%w; it can be restored from the other replicas, but %w: start them, then restart this replica", damage, err)
	}
	aside := filepath.Join(r.cfg.Dir, "damaged")
	if !errors.Is(damage, ErrLostLog) {
		if err := r.dataDir.CopyIdentityTo(aside); err != nil {
			return err
		}
		// Move the log before changing the identity. A crash in between leaves an identity without
		// a log, which can also rejoin.
		if err := fsutil.MoveAside(filepath.Join(r.cfg.Dir, "raft"), filepath.Join(aside, "raft")); err != nil {
			return err
		}
	}
	was := r.id
	if err := r.renewID(); err != nil {
		return err
	}
	what := "log damaged"
	if oserr.Is(damage, syscall.EIO) {
		what = "log unreadable"
	}
	r.log.Warn(what+": beginning anew, refilled from the others", "error", damage, "moved_to", aside, "leader", leader, "id", r.id, "was", was)
	return nil
}

// renewID gives the replica a new identity, which belongs to no cluster. The log must be empty.
func (r *Replica) renewID() error {
	err := r.dataDir.UpdateIdentity(func(is *datadir.Identity) error {
		*is = datadir.Identity{ID: uuid.New().String(), Created: time.Now().UTC(), Version: is.Version, Known: is.Known}
		return nil
	})
	r.id = r.dataDir.Identity().ID
	return err
}

// findRemoteLeader returns the name of another replica that is the leader of this cluster.
func (r *Replica) findRemoteLeader() (string, error) {
	is := r.dataDir.Identity()
	id := uuid.New().String() // a temporary ID, because the old one must not appear to be alive
	creds := r.cfg.Credentials
	if creds == nil {
		var err error
		if creds, err = NewCredentials(id, r.cfg.Secrets); err != nil {
			return "", err
		}
	}
	port, err := transport.Open(transport.Config{
		Self: func() transport.Hello {
			return transport.Hello{ID: id, Name: r.cfg.Name, Version: r.cfg.Version, Schema: fsm.SchemaVersion}
		},
		Network: r.cfg.Network,
		Listen:  "127.0.0.1:0",
		Creds:   creds,
		Lookup:  r.peers.lookupAddress,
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
			rep, err := fetchReport(ctx, port, k.ID)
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

func fetchReport(ctx context.Context, port *transport.Port, id string) (rep Report, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	body, err := port.Call(ctx, id, http.MethodPost, "/v1/report", []byte("{}"))
	if err != nil {
		return rep, err
	}
	return rep, json.Unmarshal(body, &rep)
}
