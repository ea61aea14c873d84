package clusterstatus

import (
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// Input is everything that the status depends on.
type Input struct {
	View
	State    *fsm.State // the replicated state, which can be older or newer than that of the routing table
	Previous Memory     // the zero value for the first status

	Self                 api.Self // without the fields that Build takes from Raft
	Config, LatestConfig *config.Config

	Raft         raftnode.Status
	RaftProblems []raftnode.Problem
	Removed      bool            // this replica was removed from the cluster
	Hints        []raftnode.Hint // the other replicas in gossip
	SilentSeeds  []gossip.SilentSeed

	Deployed     *DeployCounts
	OpenRules    *OpenRules
	Undeployed   []appid.ID // see proxy.Proxy.Undeployed
	RefusedHosts []string   // see proxy.Proxy.RefusedHosts
	LastChange   *api.Change
	Rollouts     []api.Rollout
	Rolls        []api.Roll
	Queues       []overload.Usage // of this replica
	FloatingIPs  []api.FloatingIP
	Certificates []api.Certificate
	Traffic      proxy.Stats
}

// A View is what a replica knows about the workers at one point in time. It knows only its own
// reachability and traffic, and learns the rest from the reports of the members.
type View struct {
	Now     time.Time
	Table   *route.Table
	Members []raftnode.Member
	Probes  map[fsm.JVMRoute]Probe // can omit the workers whose Probe is the zero value
}

// A Probe is the result of this replica's health checks of a worker. The zero value stands for a
// worker that has been checked and responds.
type Probe struct {
	Unknown     bool // the worker is not in the routing table
	Unchecked   bool // the first check has not finished
	Unreachable bool
	Err         error     // why the worker is unreachable
	SilentSince time.Time // when the worker stopped responding while it still accepted connections
}

// probeOf returns the Probe of a worker. The caller's state can be older or newer than the routing
// table, so a worker that the table lacks was removed or added a moment ago.
func (w View) probeOf(r fsm.JVMRoute) Probe {
	if w.Table.Node(string(r)) == nil {
		return Probe{Unknown: true, Unchecked: true}
	}
	return w.Probes[r]
}

// Memory is what a status passes on to the next one.
type Memory struct {
	time              time.Time
	problems          []api.Problem
	failing, affected []api.FailingApplication
	badMinutes        badMinutes
}

// remember returns the Input.Previous for the next status.
func (a *analysis) remember() Memory {
	s := a.status
	return Memory{a.Now, slices.Clone(s.Problems), slices.Clone(s.Workers.Failing), slices.Clone(s.Workers.Affected), a.badMinutes}
}
