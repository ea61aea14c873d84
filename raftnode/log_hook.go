package raftnode

import (
	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// LogWrite is a kind of write to the file of Raft's log.
type LogWrite string

// The kinds.
const (
	WriteEntries LogWrite = "entries"
	WriteDelete  LogWrite = "delete" // of entries
	WriteVote    LogWrite = "vote"   // and the term; the replica repeats it until it succeeds
	WriteClose   LogWrite = "close"  // after an error the next start looks for damage, as after a crash
)

// guardedLog passes each write to Config.LogWrites.
type guardedLog struct {
	logstore.Disk
	guard func(LogWrite, func() error) error
}

func (g guardedLog) StoreLog(l *raft.Log) error { return g.StoreLogs([]*raft.Log{l}) }

func (g guardedLog) StoreLogs(l []*raft.Log) error {
	return g.guard(WriteEntries, func() error { return g.Disk.StoreLogs(l) })
}

func (g guardedLog) DeleteRange(first, last uint64) error {
	return g.guard(WriteDelete, func() error { return g.Disk.DeleteRange(first, last) })
}

func (g guardedLog) Set(key, value []byte) error {
	return g.guard(WriteVote, func() error { return g.Disk.Set(key, value) })
}

func (g guardedLog) Close() error { return g.guard(WriteClose, g.Disk.Close) }
