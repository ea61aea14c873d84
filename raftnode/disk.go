package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/syncutil"
)

const (
	// diskSilent is how long a write may hang before this replica cuts Raft's connections, so
	// that the others elect a leader. Raft cannot hand over by itself then: its main loop
	// waits for that write.
	diskSilent = 5 * time.Second
	// diskFails is how long a write may hang before this replica ends.
	diskFails = 30 * time.Second
	// diskEnds is how long a write may hang while this replica ends.
	diskEnds = 3 * time.Second
)

var errDiskHangs = errors.New("the disk hangs or returns errors")

// cureOf says what a person can do about an error of the disk, "" if its text says enough.
func cureOf(errno syscall.Errno) string {
	switch errno {
	case syscall.EIO, syscall.ENXIO, syscall.ENODEV, syscall.ESTALE, syscall.ETIMEDOUT:
		return "the disk is failing; check dmesg for the cause"
	case syscall.EROFS:
		return "the file system is read-only, usually because of a disk error: check dmesg, then remount it read-write"
	case syscall.EACCES, syscall.EPERM:
		return "the files must be owned by the user that runs the service"
	case syscall.ENOSPC, syscall.EDQUOT:
		return "free disk space"
	case syscall.EMFILE, syscall.ENFILE:
		return "raise the open file limit"
	}
	return ""
}

// writable reports whether a new file can be written in the data directory. On a disk that hangs a try may not end:
// then there is no other one.
func (r *Replica) writable() bool {
	if !r.trying.CompareAndSwap(false, true) {
		return false
	}
	ended := make(chan error, 1)
	go func() {
		defer r.trying.Store(false)
		f, err := os.CreateTemp(r.c.Dir, "try-*.tmp")
		if err == nil {
			_, err = f.Write([]byte{1})
			err = errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
		}
		ended <- err
	}()
	select {
	case err := <-ended:
		return err == nil
	case <-time.After(time.Second):
		return false
	}
}

// watchDisk looks at the write under way until ctx ends.
func (r *Replica) watchDisk(ctx context.Context) {
	failed := false
	for syncutil.Sleep(ctx, 250*time.Millisecond) == nil {
		if err := r.store.Damaged(); err != nil {
			r.fail(fmt.Errorf("read %s/raft/log.db: %w", r.c.Dir, err)) // the next start deals with it
			return
		}
		switch err := r.store.Unwritten(); {
		case err != nil && !noSpace(err) && !failed:
			failed = true
			r.log.Warn("disk fails", "error", err)
		case err == nil && failed:
			failed = false
			r.log.Info("disk works again")
		}
		since, writing := r.store.Writing()
		hangs := min(time.Since(since), r.pauses.awake()) // a stopped process writes nothing either
		if !writing {
			hangs = 0
		}
		// A write that returns errors hinders no user, and may succeed later. To start again helps only if the
		// directory can be written again by others: then there is a new disk, for example.
		if hangs >= diskFails && (!r.store.Failing() || r.writable()) {
			r.fail(fmt.Errorf("write %s/raft: %w for %s", r.c.Dir, errDiskHangs, hangs.Round(time.Second)))
			return
		}
		was := r.slowDisk.Load()
		switch {
		case hangs >= diskSilent && was == nil:
			r.slowDisk.Store(&since)
			r.log.Warn("disk slow", "took", hangs.Round(time.Millisecond), "silent", true)
		case hangs < diskSilent && was != nil:
			r.slowDisk.Store(nil)
			r.log.Warn("disk slow", "took", time.Since(*was).Round(time.Millisecond), "silent", false)
		default:
			continue
		}
		if r.port != nil {
			r.port.Silence(was == nil)
		}
	}
}

// untilEnded returns the error that run sends to ended. It does not wait for parts that a disk keeps from
// ending. Raft, for one, tries to write its vote for ever. What they leave behind is like that of a crash.
func (r *Replica) untilEnded(ended <-chan error) error {
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for began := time.Now(); ; {
		select {
		case err := <-ended:
			return err
		case <-look.C:
		}
		waits := time.Since(began)
		since, writing := r.store.Writing()
		if errors.Is(context.Cause(r.done), ErrKilled) || waits < diskEnds || waits < diskFails && (!writing || time.Since(since) < diskEnds) {
			continue
		}
		if r.port != nil {
			_ = r.port.Close()
		}
		if cause := context.Cause(r.done); !errors.Is(cause, ErrStopped) {
			return cause
		}
		return fmt.Errorf("%w: %s was not closed cleanly", errDiskHangs, r.c.Dir)
	}
}

// diskProblems lists what only this replica can see: the state of its disk, and what was on it.
func (r *Replica) diskProblems() []Problem {
	list := r.ballast.problems(r.c.Name)
	if err := r.store.Unwritten(); err != nil && !noSpace(err) {
		why := err
		if errno, ok := errors.AsType[syscall.Errno](err); ok {
			why = errno
		}
		list = append(list, Problem{Code: problem.DiskFails, Replica: r.c.Name, Detail: fmt.Sprintf("%s cannot be written: %v", r.c.Dir, why)})
	} else if t := r.slowDisk.Load(); t != nil {
		list = append(list, Problem{Code: problem.DiskSlow, Replica: r.c.Name, Since: *t,
			Detail: fmt.Sprintf("a write to %s is blocked", r.c.Dir)})
	}
	for _, u := range r.history.Undone() {
		list = append(list, Problem{Code: problem.ChangesUndone, Replica: r.c.Name, Since: u.At, Detail: fmt.Sprintf("%s; see %s", u, u.Dir)})
	}
	return list
}
