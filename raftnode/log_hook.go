package raftnode

import (
	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// LogWrite identifies a write to the Raft log for Config.LogWrites.
type LogWrite string

// The kinds of write that can be intercepted.
const (
	WriteEntries LogWrite = "entries"
	WriteDelete  LogWrite = "delete" // deletion of entries
	WriteVote    LogWrite = "vote"   // vote or term; retried until it succeeds
	WriteClose   LogWrite = "close"  // closing the log; if it fails, the next start checks the log as after a crash
)

// hookedLog passes each write to Config.LogWrites.
type hookedLog struct {
	logstore.Disk
	hook func(LogWrite, func() error) error
}

func (g hookedLog) StoreLog(l *raft.Log) error { return g.StoreLogs([]*raft.Log{l}) }

func (g hookedLog) StoreLogs(l []*raft.Log) error {
	return g.hook(WriteEntries, func() error { return g.Disk.StoreLogs(l) })
}

func (g hookedLog) DeleteRange(first, last uint64) error {
	return g.hook(WriteDelete, func() error { return g.Disk.DeleteRange(first, last) })
}

func (g hookedLog) Set(key, value []byte) error {
	return g.hook(WriteVote, func() error { return g.Disk.Set(key, value) })
}

func (g hookedLog) Close() error { return g.hook(WriteClose, g.Disk.Close) }
