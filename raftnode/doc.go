// Package raftnode makes one cluster of the replicas. A command that is proposed at any of
// them commits in one log, and the same function applies it everywhere.
//
// It promises three things. What a result says is in the log, and applied on the replica that
// returned it. It is not lost while a quorum of the disks lives. And a replica can route by
// everything it has acknowledged from its first packet on, even if no other replica is there.
//
// The way of a command, from the client to the answer:
//
//	Propose ──► retry ──► this replica leads ──► queue ─► batch ─► raft ─► machine ──► answer
//	(propose.go)   │      (lead.go)                        └─► changes nothing: verified (verify.go)
//	               └────► another one leads ──► outbox ──► its queue …, then wait until applied here
//	                      (outbox.go, api.go)
//
// The other files, by topic:
//
//	replica.go, config.go     a Replica: opening, running, stopping
//	boot.go, machine.go       the state, with snapshot.go
//	raft.go, guard.go         hashicorp/raft and the corrections to its RPCs, with votes.go and heartbeats.go
//	formation.go              how replicas form a cluster
//	rejoin.go                 what happens if the log is damaged or lost
//	members.go, operator.go   how the membership changes, by the leader itself and by operators
//	ask.go, roster.go         what the replicas tell each other
//	watch.go, divergence.go   what is logged and done about it
//	status.go, metrics.go     what people are told
//	disk.go, ballast.go       a disk that hangs, or is full
//	readonly.go               a start on a read-only file system
//
// internal/transport has the cluster port, internal/logstore the log on disk, and
// internal/membership decides who votes. Only raftnode and these packages know hashicorp/raft.
package raftnode
