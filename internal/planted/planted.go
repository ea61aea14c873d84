// Package planted has bugs for `jepsen-lite self-test`, which proves that jepsen-lite finds them. A
// program built with the tag planted has the one that the environment variable Variable names.
// Without the tag On is false for the compiler, too, so no program that is installed has any.
package planted

// Variable is the environment variable.
const Variable = "QUORATE_PLANTED"

// Bug is one of them. The code that has it asks On.
type Bug string

// The bugs.
const (
	UncommittedAck    Bug = "uncommitted-ack"
	UnsyncedAck       Bug = "unsynced-ack"
	DeposedLeader     Bug = "deposed-leader"
	NoDedupe          Bug = "no-dedupe-window"
	MapOrder          Bug = "map-order"
	LocalClock        Bug = "local-clock"
	LaggingInfo       Bug = "lagging-info"
	OwnRequests       Bug = "own-requests"
	LossySnapshot     Bug = "lossy-snapshot"
	SameID            Bug = "same-id"
	TwoClusters       Bug = "two-clusters"
	BlamedWorker      Bug = "blamed-worker"
	PostAgain         Bug = "post-again"
	PlaceholderCommit Bug = "placeholder-commit"
)

// Texts say what each bug does, in the order in which they are tried.
var Texts = []struct {
	Bug  Bug
	Text string
}{
	{UncommittedAck, "the leader acknowledges a message before other replicas have it"},
	{UnsyncedAck, "a replica counts an entry as written before it is on the disk"},
	{DeposedLeader, "a leader that was deposed while it was cut off goes on answering from its own state"},
	{NoDedupe, "a command that is sent again is applied again"},
	{MapOrder, "the order of aliases in the state is that of a map"},
	{LocalClock, "the state takes the time from the clock of each replica"},
	{LaggingInfo, "a replica answers INFO from its own state, however old that is"},
	{OwnRequests, "the answer to STOP-APP counts only the requests of the replica that was asked"},
	{LossySnapshot, "a snapshot lacks the loads of the workers"},
	{SameID, "a replica whose disk was wiped comes back with its old id, and votes"},
	{TwoClusters, "a replica that sees no cluster forms one, without waiting for the others"},
	{BlamedWorker, "a worker is marked as down when a client breaks off its request"},
	{PostAgain, "a POST that a worker may have got is sent to another one"},
	{PlaceholderCommit, "after a snapshot install, a follower commits a placeholder and skips the real entry"},
}
