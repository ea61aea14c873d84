// Package fsm is quorate's replicated state machine. It defines the commands, the [State] that they
// produce, and [Apply], which computes each state from the previous one.
//
// # Determinism
//
// Raft guarantees that all replicas apply the same entries in the same order. They reach the same
// state only if Apply is a pure function of the state and the entry. The package therefore uses no
// clock, random numbers, maps, goroutines, floating point, Unicode tables, host names or local
// configuration. Time is the leader's time in the entry, and facts that only some replicas observe,
// such as an unreachable worker, arrive as commands. For the same reason, `quorate why` and
// `quorate replay` can reconstruct a past state with the code that a replica runs.
//
// # Immutability
//
// A State never changes. Apply returns a new State that shares the unchanged records with the old
// one, so readers need no lock and a snapshot can be written concurrently.
//
// # Hashing
//
// Every record has exactly one encoding per schema version. The state [Hash] is the sum of the
// digests of all encoded records, so it is updated in constant time and does not depend on the
// order of updates. Replicas compare their hashes to detect divergence, and a snapshot is verified
// against its hash. Indexes are derived from the records and are not hashed.
//
// # Schema versions
//
// During a rolling upgrade, different binaries apply the same log and must compute the same hashes.
// Any change to the encoding or to the behaviour of Apply therefore needs a new [SchemaVersion] and
// must be conditional on [State.Schema], which [OpSchema] raises only after all replicas support
// the new version. This includes the text of a rejection, because the dedupe window stores it. The
// old behaviour remains permanently, so that old logs replay to the same states. A binary that
// encounters an unsupported version returns [ErrSchema] and must stop.
//
// A running cluster has at least [MinSchema]. Only Apply, the codecs, [State.NotYet] and the
// readers of backups and archives support earlier versions. A function that the newest version does
// not need is retired: it moves to a file named legacy_*.go, and a test keeps new code from using it.
//
// # Deduplication
//
// A command whose outcome is unknown is retried with the same [CommandID]. The state records the
// outcomes of recent commands, so that a duplicate returns the original outcome and changes
// nothing.
//
// # Operations
//
// Each [Op] is defined in one file named op_*.go, and has one row in the table in operations.go.
// Closely related operations share a file. Encoding, validation, [Apply], [State.NotYet], redaction
// and pseudonyms all read that table.
//
// # Files
//
//	model.go, state.go       the records, and read access to a State
//	state_write.go           record updates, which maintain the hash and the indexes
//	command.go               commands, entries and results
//	operations.go, op_*.go   the table of operations, and their definitions
//	payload.go               the data that only one kind of command has
//	apply.go                 Apply
//	expiry.go, dedupe.go     time-based deletion; the dedupe window
//	settings.go, rules.go    the field tables of the shared settings and rules
//	limits.go                the validation that all operations share
//	schema_support.go        commands that need a later schema version
//	over_limit.go            aliases and contexts that exceed a limit
//	applications.go          the settings of individual applications
//	hosts.go, *_names.go     remembered host names; the names that a worker lists
//	outages.go               applications that lost their last worker
//	outage_list.go           the list that holds them
//	departure*.go            contexts that have left their workers
//	app_holds.go, keep.go    holds on all workers; drains that must leave other workers
//	rollout*.go, scope.go    rollouts, and the application that one concerns
//	live_version.go          the workers that can start the sessions of an application
//	slow_start.go            the ramps of contexts that begin to serve
//	restore*.go              the plan for restoring a backup
//	legacy_*.go              retired code, for earlier schema versions and the upgrades from them
//	snapshot.go, *codec.go   the encoding of snapshots, entries and records
package fsm
