// Package raftnode replicates quorate's state with Raft. A command can be proposed on any replica;
// it is committed to one shared log and applied by the same state machine everywhere.
//
// The package makes three guarantees:
//
//   - A command whose result has been returned is committed, and is applied on the replica that
//     returned the result.
//   - A committed command is not lost as long as a quorum of disks survives.
//   - A restarted replica routes by everything that it has acknowledged, starting with its first
//     request, even if no other replica is running.
//
// A command takes this path:
//
//	Propose ─► retry ─┬─► on the leader ─► queue ─► batch ─┬─► Raft ─► raftFSM ─► result
//	                  │                                    └─► no-op: verify leadership ─► result
//	                  └─► on a follower ─► forwarder ─► leader's queue ─► wait until applied locally
//
// The files, by topic:
//
//	replica.go, config.go                        opening, running and stopping a Replica
//	propose.go, forward.go                       proposals and linearizable reads
//	leader_*.go, verify_leader.go, handover.go   leadership
//	boot_state.go, fsm.go, snapshot.go           the state machine
//	raft.go, transport_intercept.go              hashicorp/raft
//	bootstrap.go                                 forming a cluster
//	rejoin.go, recover.go                        recovery from a corrupt log and from quorum loss
//	members.go, members_admin.go                 automatic and manual membership changes
//	rpc.go, report*.go, peer*.go                 RPCs and reports between replicas
//	divergence.go                                comparison of state hashes
//	status.go, metrics.go                        status, problems and metrics
//	disk*.go                                     slow, blocked and full disks
//	readonly_disk.go                             starting on a read-only file system
//
// Package internal/transport implements the cluster port, internal/rafttransport corrects Raft's
// RPCs, internal/logstore stores the log, internal/datadir has the other files of the data
// directory, and internal/membership decides which replicas vote. Only raftnode and these packages
// depend on hashicorp/raft.
package raftnode
