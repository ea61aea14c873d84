// Package archive stores a replica's history: every applied command, its results, and the state
// hash after it. The history is retained long after Raft has compacted its log.
//
// The package makes three guarantees. Writing never delays Apply. Missing entries are always
// reported as gaps. A Reader needs only the files, without a lock or a running replica.
//
//	Apply ─► Writer.Append ─► queue ─► Run ─► 000000000007.seg ─► Reader ─► replay
//	                            │ queue full, disk full, crash        ▲
//	                            └─► gap ─► Config.Missing ────────────┘
//
// Each segment starts with a snapshot of the state, followed by records. Any past state can
// therefore be rebuilt from one snapshot and the records of at most one segment.
// A Writer whose archive starts late fetches the earlier segments through Config.Earlier.
// docs/internals/archive-format.md specifies the file format.
package archive
