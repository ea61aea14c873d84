package selftest

import (
	"runtime"

	"github.com/quorate/quorate/internal/planted"
)

// scenario is a run that exposes a planted bug.
type scenario struct {
	bug     planted.Bug
	check   string   // the check that must detect the bug
	command []string // jepsen-lite's arguments, without the seeds and the directory
}

func (s *scenario) isSimulated() bool { return s.command[0] == "sim" }

// batchSize returns the number of seeds to run concurrently.
func (s *scenario) batchSize() int {
	if s.isSimulated() {
		return runtime.NumCPU()
	}
	return 1
}

// simArgs returns the arguments for a simulation. An empty fault list selects all faults.
func simArgs(length, faults string) []string {
	return []string{"sim", "--for", length, "--faults", faults}
}

// localArgs returns the arguments for a run with real processes. Bugs in the proxy need such a run,
// because the simulation does not include the proxy.
func localArgs(length, faults string) []string {
	return []string{"run", "--for", length, "--faults", faults}
}

// scenarios has one entry for each planted bug.
var scenarios = []scenario{
	{planted.UncommittedAck, "messages", simArgs("30s", "")},
	{planted.UnsyncedAck, "messages", simArgs("30s", "power-cut,transfer")},
	{planted.DeposedLeader, "registrations", simArgs("20s", "cut-leader")},
	{planted.NoDedupe, "states", simArgs("30s", "")},
	{planted.MapOrder, "states", simArgs("30s", "")},
	{planted.LocalClock, "states", simArgs("30s", "")},
	{planted.LaggingInfo, "registrations", simArgs("30s", "")},
	{planted.OwnRequests, "drained", simArgs("30s", "")},
	{planted.LossySnapshot, "states", simArgs("30s", "")},
	{planted.SameID, "cluster", simArgs("20s", "empty-disk,transfer")},
	{planted.TwoClusters, "cluster", simArgs("30s", "")},
	{planted.BlamedWorker, "reach", localArgs("5s", "transfer")},
	{planted.PostAgain, "effects", append(localArgs("2s", "drop-posts"), "--features", "none")},
	{planted.GetAgain, "effects", append(localArgs("2s", "failing-pages"), "--features", "none")},
	{planted.PlaceholderCommit, "states", simArgs("20s", "divergent-tail")},
	{planted.TwoHolders, "floating-ips", simArgs("20s", "cut-holder,transfer")},
	{planted.NilBalancer, "panics", simArgs("30s", "restart-workers,transfer")},
	{planted.LastingOverride, "convergence", simArgs("30s", "restart-without-quorum,transfer")},
	{planted.LateMessage, "beliefs", simArgs("20s", "cut-site,transfer")},
	{planted.TrustedRoute, "beliefs", simArgs("20s", "replace-worker,duplicate-worker,transfer")},
	{planted.ForgottenDeployment, "beliefs", simArgs("20s", "restart-in-cut-site,transfer")},
	{planted.OutageAtHeal, "local-sessions", simArgs("20s", "cut-site-until-expiry,transfer")},
	{planted.UnrecordedOutage, "outages", append(localArgs("2s", "outage"), "--features", "none")},
	{planted.IgnoredPurge, "cache", append(localArgs("5s", "transfer"), "--features", "cache")},
	{planted.EarlyPurge, "cache", append(localArgs("5s", "cut-follower"), "--features", "cache")},
	{planted.SharedSession, "cache", append(localArgs("5s", "transfer"), "--features", "cache")},
}
