// Package planted contains deliberate bugs that `jepsen-lite self-test` uses to prove that
// jepsen-lite detects them. In a binary built with the "planted" build tag, an environment variable
// enables one bug. Without the tag, Bug.On always returns false, so the bugs are compiled out of
// release binaries.
package planted

// Variable is the environment variable that selects the bug.
const Variable = "QUORATE_PLANTED"

// A Bug identifies a planted bug. Its code is guarded by a call to On.
type Bug string

// The planted bugs. Texts describes each of them.
const (
	UncommittedAck      Bug = "uncommitted-ack"
	UnsyncedAck         Bug = "unsynced-ack"
	DeposedLeader       Bug = "deposed-leader"
	NoDedupe            Bug = "no-dedupe-window"
	MapOrder            Bug = "map-order"
	LocalClock          Bug = "local-clock"
	LaggingInfo         Bug = "lagging-info"
	OwnRequests         Bug = "own-requests"
	LossySnapshot       Bug = "lossy-snapshot"
	SameID              Bug = "same-id"
	TwoClusters         Bug = "two-clusters"
	BlamedWorker        Bug = "blamed-worker"
	PostAgain           Bug = "post-again"
	GetAgain            Bug = "get-again"
	PlaceholderCommit   Bug = "placeholder-commit"
	TwoHolders          Bug = "two-holders"
	NilBalancer         Bug = "nil-balancer"
	LastingOverride     Bug = "lasting-override"
	LateMessage         Bug = "late-message"
	TrustedRoute        Bug = "trusted-route"
	ForgottenDeployment Bug = "forgotten-deployment"
	OutageAtHeal        Bug = "outage-at-heal"
	UnrecordedOutage    Bug = "unrecorded-outage"
	IgnoredPurge        Bug = "ignored-purge"
	EarlyPurge          Bug = "early-purge"
	SharedSession       Bug = "shared-session"
)

// Texts describes each bug, in the order in which the self-test runs them.
var Texts = []struct {
	Bug  Bug
	Text string
}{
	{UncommittedAck, "the leader acknowledges a message before it is replicated"},
	{UnsyncedAck, "a replica acknowledges an entry before syncing it to disk"},
	{DeposedLeader, "a deposed, partitioned leader keeps responding from its own state"},
	{NoDedupe, "a retried command is applied twice"},
	{MapOrder, "the order of aliases depends on map iteration"},
	{LocalClock, "the state machine uses each replica's local clock"},
	{LaggingInfo, "a replica responds to INFO from stale state"},
	{OwnRequests, "the STOP-APP response counts only one replica's requests"},
	{LossySnapshot, "snapshots omit the load factors"},
	{SameID, "a replica with a wiped disk votes with its old ID"},
	{TwoClusters, "a replica bootstraps a cluster without waiting for its peers"},
	{BlamedWorker, "a worker is marked unreachable when a client aborts a request"},
	{PostAgain, "a POST that may have reached a worker is retried on another"},
	{GetAgain, "a GET without a session that a worker has answered with a server error is sent to another"},
	{PlaceholderCommit, "after a snapshot install, a follower commits a placeholder and skips the real entry"},
	{TwoHolders, "the holder of a floating IP address does not yield to another holder"},
	{NilBalancer, "a removed worker loses its balancer while a request still needs it, and the request panics"},
	{LastingOverride, "a worker's stop during quorum loss never ends, so one replica keeps refusing its requests"},
	{LateMessage, "a message that timed out during a partition is applied when it arrives after the heal"},
	{TrustedRoute, "a message is trusted for its route alone, so a replaced or duplicate worker changes the contexts of another"},
	{ForgottenDeployment, "a replica that restarts forgets which workers changed their contexts without a quorum"},
	{OutageAtHeal, "after a partition, a replica stops routing to the workers that the others have expired, although it reaches them"},
	{UnrecordedOutage, "a replica does not record that an application is unavailable"},
	{IgnoredPurge, "a replica confirms a purge, but keeps serving the responses"},
	{EarlyPurge, "a purge succeeds without the confirmation of the other replicas"},
	{SharedSession, "the response for a session is stored if it has max-age, even without public"},
}
