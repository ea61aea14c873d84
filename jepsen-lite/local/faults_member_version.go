package local

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/quorate/quorate/test/buildcache"
)

func requireOldVersion(c Config) error {
	if c.Old == "" {
		return errors.New("requires --old")
	}
	return nil
}

// Commit resolves a revision of the current git repository to a short commit ID, which stays valid
// when a name such as HEAD moves.
func Commit(name string) (string, error) {
	git := func(args ...string) (string, error) {
		out, err := exec.Command("git", args...).Output()
		return strings.TrimSpace(string(out)), err
	}
	if _, err := git("rev-parse", "--show-toplevel"); err != nil {
		return "", errors.New("requires git, and must run in a clone of quorate")
	}
	id, err := git("rev-parse", "--short", "--verify", name+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("no such commit: %s", name)
	}
	return id, nil
}

// buildOld builds quorate at the commit Config.Old. All replicas start with this old version,
// because it may be unable to read a log that a newer version wrote.
func (l *localRunner) buildOld(ctx context.Context) error {
	l.programs = map[string]string{}
	if l.Old == "" {
		return nil
	}
	program, err := buildcache.Commit(ctx, l.Old, "-ldflags=-X main.version="+l.Old)
	if err != nil {
		return fmt.Errorf("--old: %w", err)
	}
	for _, r := range l.replicas {
		l.programs[r.Name] = program
	}
	return nil
}

// otherVersion upgrades a replica or rolls it back. The first replica keeps the old version,
// because a rollback may be impossible once all replicas are upgraded.
func (l *localRunner) otherVersion(ctx context.Context) (string, error) {
	r := l.replicas[1+l.rng.IntN(len(l.replicas)-1)]
	before, err := r.Status(ctx)
	if err != nil {
		return r.Name, err
	}
	if l.programs[r.Name] == "" {
		l.programs[r.Name] = l.programs[l.replicas[0].Name]
	} else {
		delete(l.programs, r.Name)
	}
	if err := l.restartAround(ctx, stopGracefully, doNothing, r); err != nil {
		return r.Name, err
	}
	now, err := r.Status(ctx)
	if err == nil && now.Replica.Version == before.Replica.Version {
		err = fmt.Errorf("the replica's version is still %s", now.Replica.Version)
	}
	return r.Name, errors.Join(err, l.cluster.WaitHealthy(ctx, l.replicas...))
}
