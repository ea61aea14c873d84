package logstore

import (
	"encoding/binary"
	"errors"
	"time"

	bbolterrors "go.etcd.io/bbolt/errors"
)

// The keys under which hashicorp/raft stores its term and its last vote.
const (
	keyCurrentTerm   = "CurrentTerm"
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
)

// setRetryDelay is the delay before a failed write to the stable store is retried.
const setRetryDelay = 100 * time.Millisecond

// A writeFailure describes a write that is being retried.
type writeFailure struct {
	since time.Time
	err   error // error of the last attempt
}

// Set implements raft.StableStore. When it stores the candidate of a vote, it also writes the
// vote's term, which SetUint64 has deferred.
func (s *Store) Set(key, value []byte) error {
	if err := s.setDurably(key, value); err != nil || string(key) != keyVoteCandidate {
		return err
	}
	if term := s.voteTerm.Swap(0); term != 0 {
		return s.setDurably([]byte(keyVoteTerm), binary.BigEndian.AppendUint64(nil, term))
	}
	return nil
}

// setDurably retries until the value is on disk. Raft panics if it cannot write its term, which would
// terminate a replica that can still serve traffic, so a failing disk is treated like one that hangs.
func (s *Store) setDurably(key, value []byte) error {
	defer s.failing.Store(nil)
	began := time.Now()
	for {
		err := s.withWriteLock(func() (truncation, error) { return truncation{}, s.bolt.Set(key, valueWithChecksum(key, value)) })
		if err == nil || errors.Is(err, bbolterrors.ErrDatabaseNotOpen) {
			return err
		}
		s.failing.Store(&writeFailure{began, err})
		time.Sleep(setRetryDelay)
	}
}

// Get implements raft.StableStore. Errors are returned unwrapped, because Raft recognizes a missing
// key by the error text.
func (s *Store) Get(key []byte) ([]byte, error) {
	kept, err := s.bolt.Get(key)
	if err != nil {
		return nil, err
	}
	return verifyValueChecksum(key, kept)
}

// SetUint64 implements raft.StableStore. It defers the term of a vote until Set has written the candidate.
//
// Invariant: a stored vote for the current term names a candidate whose log was compared with this
// replica's log in that term.
//
// Raft stores a vote in two writes, first the term and then the candidate. A crash between them would
// pair the new term with the candidate of an earlier election. After the restart, Raft would treat a
// request from that candidate as a duplicate and grant it without comparing logs, which can elect a
// leader that lacks committed entries. In the reverse order, a crash pairs the new candidate with an
// earlier term. That pair is never used: Raft has already stored the new term as its current term, and
// rejects requests from earlier terms before it reads the vote. Raft responds only after both calls have
// returned, so deferring the first write cannot lose a vote that was granted.
func (s *Store) SetUint64(key []byte, value uint64) error {
	if string(key) == keyVoteTerm {
		s.voteTerm.Store(value)
		return nil
	}
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements raft.StableStore.
func (s *Store) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil || len(value) != 8 {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// CurrentTerm returns the term that Raft has stored.
func (s *Store) CurrentTerm() (uint64, error) { return s.GetUint64([]byte(keyCurrentTerm)) }
