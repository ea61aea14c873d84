package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/internal/datadir"
)

const (
	// diskIsolateAfter is how long a write may block before the replica closes its Raft
	// connections, so that the others elect a new leader. Raft cannot transfer leadership in this
	// situation, because its main loop is waiting for the write.
	diskIsolateAfter = 5 * time.Second
	// diskReopenAfter is how long a write may keep returning errors, although new files can be written,
	// before Run returns an error so that a restart reopens the log.
	diskReopenAfter = 30 * time.Second
	// diskShutdownTimeout is how long a write may block during shutdown.
	diskShutdownTimeout = 3 * time.Second
	// maxShutdownTime limits a shutdown that waits for any other file than the Raft log.
	maxShutdownTime = 30 * time.Second
)

var errDiskHangs = errors.New("the disk hangs or returns errors")

// adviceForErrno returns advice for the operator about a disk error, or "" if the error is
// self-explanatory.
func adviceForErrno(errno syscall.Errno) string {
	systemLog, makeWritable := "dmesg", "remount it read-write"
	if runtime.GOOS == "windows" {
		systemLog = "the System event log"
		makeWritable = "make the volume writable"
	}
	switch errno {
	case syscall.EIO, syscall.ENXIO, syscall.ENODEV, syscall.ESTALE, syscall.ETIMEDOUT:
		return "the disk is failing; check " + systemLog + " for the cause"
	case syscall.EROFS:
		return "the file system is read-only, usually because of a disk error: check " + systemLog + ", then " + makeWritable
	case syscall.EACCES, syscall.EPERM:
		return "the files must be owned by the user that runs the service"
	case syscall.ENOSPC, syscall.EDQUOT:
		return "the disk is full or its quota is used up: delete other files or enlarge the file system, then restart the replica"
	case syscall.EMFILE, syscall.ENFILE:
		return "raise the open file limit"
	}
	return ""
}

// probeWritable reports whether a new file can be written and synced in the data directory. A probe
// can block indefinitely on a hung disk, so at most one runs at a time.
func (r *Replica) probeWritable() bool {
	if !r.probingDisk.CompareAndSwap(false, true) {
		return false
	}
	ended := make(chan error, 1)
	go func() {
		defer r.probingDisk.Store(false)
		f, err := os.CreateTemp(r.cfg.Dir, "try-*.tmp")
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

// watchDisk monitors writes to the Raft log until ctx is done. It isolates the replica while a
// write is blocked, however long that lasts: routing needs no disk, and a restart would need the same
// one. It stops the replica only if a restart can help.
func (r *Replica) watchDisk(ctx context.Context) {
	failed, wasSlow := false, false
	for syncutil.Sleep(ctx, 250*time.Millisecond) == nil {
		if err := r.store.Damaged(); err != nil {
			r.fail(fmt.Errorf("read %s/raft/log.db: %w", r.cfg.Dir, err)) // the next start recovers from the corruption
			return
		}
		switch err := r.store.Unwritten(); {
		case err != nil && !datadir.IsNoSpace(err) && !failed:
			failed = true
			r.log.Warn("disk fails", "error", err)
		case err == nil && failed:
			failed = false
			r.log.Info("disk works again")
		}
		since, writing := r.store.Writing()
		hangs := min(time.Since(since), r.pauses.awakeFor()) // exclude any time during which the process itself was paused
		if !writing {
			hangs = 0
		}
		// A write that keeps returning errors does not affect traffic and may succeed later. In
		// that case a restart helps only if new files can be written, for example after the disk
		// has been replaced.
		if hangs >= diskReopenAfter && r.store.Failing() && r.probeWritable() {
			r.fail(fmt.Errorf("write %s/raft: %w for %s", r.cfg.Dir, errDiskHangs, hangs.Round(time.Second)))
			return
		}
		r.setBlocked(hangs >= diskIsolateAfter, since)
		took := r.recentWrites.median(time.Now())
		isSlow := took >= slowWriteTime
		if isSlow && !wasSlow {
			r.log.Warn("disk slow", "took", took.Round(time.Millisecond), "silent", r.isBlocked())
		}
		wasSlow = isSlow
	}
}

// setBlocked records whether the write that began at the given time is blocked, and suspends or resumes
// Raft's connections accordingly.
func (r *Replica) setBlocked(blocked bool, since time.Time) {
	if blocked == r.isBlocked() {
		return
	}
	if blocked {
		r.blockedSince.Store(&since)
	} else {
		since = *r.blockedSince.Swap(nil)
	}
	r.log.Warn("disk slow", "took", time.Since(since).Round(time.Millisecond), "silent", blocked)
	if r.port != nil {
		r.port.Silence(blocked)
	}
}

// isBlocked reports whether a write to the Raft log has been in progress for diskIsolateAfter.
func (r *Replica) isBlocked() bool { return r.blockedSince.Load() != nil }

// errIfUnwritable returns an error that wraps ErrUnwritable if writes to the Raft log fail or are blocked.
func (r *Replica) errIfUnwritable() error {
	err := r.store.Unwritten()
	if err == nil && r.isBlocked() {
		return fmt.Errorf("%w: a write is blocked", ErrUnwritable)
	}
	return err
}

// awaitShutdown waits for the result of Replica.run on the given channel. It stops waiting if a
// failing disk keeps goroutines from exiting; Raft, for example, retries storing its vote
// indefinitely. The data directory is then left as after a crash.
func (r *Replica) awaitShutdown(ended <-chan error) error {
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
		isKilled := errors.Is(context.Cause(r.done), ErrKilled)
		isStuck := writing && time.Since(since) >= diskShutdownTimeout
		isOverdue := waits >= diskShutdownTimeout && (isStuck || waits >= maxShutdownTime)
		if isKilled || !isOverdue {
			continue
		}
		if r.port != nil {
			_ = r.port.Close()
		}
		if cause := context.Cause(r.done); !errors.Is(cause, ErrStopped) {
			return cause
		}
		return fmt.Errorf("%w: %s was not closed cleanly", errDiskHangs, r.cfg.Dir)
	}
}

// diskProblems returns the problems that only this replica can observe: a full, failing or slow
// disk, and rolled-back entries in its archive.
func (r *Replica) diskProblems() []Problem {
	var list []Problem
	if t := r.ballast.FullSince.Load(); t != nil {
		list = append(list, Problem{Code: problem.DiskFull, Replica: r.cfg.Name, Since: *t,
			Detail: fmt.Sprintf("disk full: %d MiB free at %s; workers' messages apply only on this replica", r.ballast.Free.Load()>>20, r.cfg.Dir)})
	}
	if err := r.store.Unwritten(); err != nil && !datadir.IsNoSpace(err) {
		why := err
		if errno, ok := oserr.Errno(err); ok {
			why = errno
		}
		list = append(list, Problem{Code: problem.DiskFails, Replica: r.cfg.Name, Detail: fmt.Sprintf("%s cannot be written: %v", r.cfg.Dir, why)})
	} else if t := r.blockedSince.Load(); t != nil {
		list = append(list, Problem{Code: problem.DiskSlow, Replica: r.cfg.Name, Since: *t,
			Detail: fmt.Sprintf("a write to %s is blocked", r.cfg.Dir)})
	} else if took := r.recentWrites.median(time.Now()); took >= slowWriteTime {
		list = append(list, Problem{Code: problem.DiskSlow, Replica: r.cfg.Name,
			Detail: fmt.Sprintf("writes to %s take %s", r.cfg.Dir, took.Round(100*time.Millisecond))})
	}
	for _, u := range r.archiver.Undone() {
		list = append(list, Problem{Code: problem.ChangesUndone, Replica: r.cfg.Name, Since: u.At, Detail: fmt.Sprintf("%s; see %s", u, u.Dir)})
	}
	return list
}
