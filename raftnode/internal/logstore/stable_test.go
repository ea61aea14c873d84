package logstore

import (
	"errors"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

// observedDisk calls afterSet after each write to the stable store, and can fail appends after writing
// them, as a failed fsync does.
type observedDisk struct {
	Disk
	afterSet func()
	syncErr  error
}

func (d *observedDisk) Set(key, value []byte) error {
	defer d.afterSet()
	return d.Disk.Set(key, value)
}

func (d *observedDisk) StoreLogs(logs []*raft.Log) error {
	return errors.Join(d.Disk.StoreLogs(logs), d.syncErr)
}

func openObserved(t *testing.T) (*Store, *observedDisk) {
	disk := new(observedDisk)
	s, err := Open(Config{Dir: t.TempDir(), Disk: func(d Disk) Disk { disk.Disk = d; return disk }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s, disk
}

// A crash after any write must not leave a vote that pairs a term with an earlier term's candidate.
func TestVoteNeverPairsNewTermWithOldCandidate(t *testing.T) {
	s, disk := openObserved(t)
	stored := func() (uint64, string) {
		term, _ := s.GetUint64([]byte(keyVoteTerm))
		candidate, _ := s.Get([]byte(keyVoteCandidate))
		return term, string(candidate)
	}
	for i, candidate := range []string{"a", "b"} {
		term := uint64(i + 1)
		disk.afterSet = func() {
			if gotTerm, got := stored(); gotTerm == term && got != candidate {
				t.Errorf("a crash here leaves a vote for %q in term %d", got, term)
			}
		}
		if err := errors.Join(s.SetUint64([]byte(keyVoteTerm), term), s.Set([]byte(keyVoteCandidate), []byte(candidate))); err != nil {
			t.Fatal(err)
		}
		if gotTerm, got := stored(); gotTerm != term || got != candidate {
			t.Errorf("stored a vote for %q in term %d, want %q in term %d", got, gotTerm, candidate, term)
		}
	}
}

func TestEntryOfFailedAppendIsNotFound(t *testing.T) {
	s, disk := openObserved(t)
	if err := s.StoreLogs(entries(1, 2, 1)); err != nil {
		t.Fatal(err)
	}
	disk.syncErr = syscall.EIO
	if err := s.StoreLogs(entries(3, 3, 1)); err == nil {
		t.Fatal("the append succeeded")
	}
	if got := formatLog(t, s); got != "1:1 2:1" {
		t.Errorf("the log is %q, want only the durable entries", got)
	}
}
