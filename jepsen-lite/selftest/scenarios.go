package selftest

import (
	"runtime"

	"github.com/quorate/quorate/internal/base/planted"
)

// scenario is how a bug shows itself.
type scenario struct {
	bug     planted.Bug
	check   string   // that must find it
	command []string // of jepsen-lite, without seeds and folder
}

func (s *scenario) simulated() bool { return s.command[0] == "sim" }

// atOnce is how many seeds are tried together.
func (s *scenario) atOnce() int {
	if s.simulated() {
		return runtime.NumCPU()
	}
	return 1
}

// virtual breaks a cluster in virtual time; without names of faults, by all that there are.
func virtual(length, faults string) []string {
	return []string{"sim", "--for", length, "--faults", faults}
}

// real breaks one of real processes. Virtual time has no proxy.
func real(length, faults string) []string {
	return []string{"run", "--for", length, "--faults", faults}
}

// scenarios has one for each bug.
var scenarios = []scenario{
	{planted.UncommittedAck, "messages", virtual("20s", "")},
	{planted.UnsyncedAck, "messages", virtual("30s", "power-cut,transfer")},
	{planted.DeposedLeader, "registrations", virtual("20s", "cut-leader")},
	{planted.NoDedupe, "states", virtual("20s", "")},
	{planted.MapOrder, "states", virtual("20s", "")},
	{planted.LocalClock, "states", virtual("20s", "")},
	{planted.LaggingInfo, "registrations", virtual("20s", "")},
	{planted.OwnRequests, "drained", virtual("20s", "")},
	{planted.LossySnapshot, "states", virtual("20s", "")},
	{planted.SameID, "cluster", virtual("20s", "empty-disk,transfer")},
	{planted.TwoClusters, "cluster", virtual("20s", "")},
	{planted.BlamedWorker, "reach", real("5s", "transfer")},
	{planted.PostAgain, "posts", real("2s", "drop-posts")},
	{planted.PlaceholderCommit, "states", virtual("20s", "divergent-tail")},
}
