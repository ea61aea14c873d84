package logstore

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// Configuration returns the latest Raft configuration in the log or, if the log has none, in the
// newest snapshot.
func (s *Store) Configuration() (raft.Configuration, error) {
	e := s.getExtent()
	for i := e.last; i >= e.first && i > 0; i-- {
		var l raft.Log
		if err := s.GetLog(i, &l); err != nil {
			return raft.Configuration{}, err
		}
		if l.Type == raft.LogConfiguration {
			return raft.DecodeConfiguration(l.Data), nil
		}
	}
	list, err := s.Snapshots.List()
	if err != nil || len(list) == 0 {
		return raft.Configuration{}, err
	}
	return list[0].Configuration, nil
}

// Restart writes a snapshot in which the given replica is the only member, at the index after the
// end of the log and of all snapshots. The content callback receives the snapshot's index and term
// and returns its data. The log then ends before the snapshot, so the next Open empties it.
func (s *Store) Restart(id string, content func(index, term uint64) raft.FSMSnapshot) error {
	term, err := s.CurrentTerm()
	if err != nil {
		return fmt.Errorf("read the term: %w", err)
	}
	newest, err := s.newestSnapshot()
	if err != nil {
		return err
	}
	index := max(s.getExtent().last, newest.index) + 1
	address, peers := raft.NewInmemTransport(raft.ServerAddress(id)) // Create needs a transport to encode the peers
	alone := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: address}}}
	sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, index, term, alone, index, peers)
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return content(index, term).Persist(sink)
}
