package control

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/cmd/quorate/app/wiring"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// operator carries out the changes requested on the admin port: drains, shared settings, backup and
// restore, replica removal and leadership transfer.
type operator struct {
	replica          *raftnode.Replica
	name             string // name of this replica
	standalone       bool
	started          time.Time
	impact           func(before, after *fsm.State) []string
	read             func(context.Context) (*fsm.State, time.Duration, error)
	reachabilityTest func() func(fsm.JVMRoute) bool // returns a function that reports whether any replica can reach a worker
	proxy            *proxy.Proxy
	latestCfg        func() *config.Config // the most recently loaded configuration
	lastTransfer     *atomic.Pointer[raftnode.Moved]
	acme             *autotls.Store
	bodies           *sharedsettings.Bodies
}

// operations returns the callbacks for workers, settings, backup and restore.
func (o operator) operations() admin.Operations {
	return admin.Operations{
		Replica:       o.name,
		Read:          o.read,
		ReadConfirmed: o.readConfirmed,
		AwaitRaise:    o.awaitRaise,
		Propose: func(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error) {
			if c.Op == fsm.OpDrop && !o.reachabilityTest()(c.Route) {
				c.MarkUnreachable() // removing a failed worker does not end the outage of its applications
			}
			res, index, err := o.replica.Propose(ctx, c)
			return res, index, explainProposeError(err)
		},
		Drained:     o.drainStatus,
		Unconfirmed: o.awaitApplied,
		Settle:      o.mergeSettings,
		Unmet:       o.unmetNeeds,
		Doubts:      whatif.Warnings,
		Hazards:     o.hazards,
		Backup:      o.backup,
		Restore:     o.restore,
		Fixed: admin.Fixed{Add: o.addStaticWorker, Arrange: o.bodies.PlanStaticWorkers, Hazards: func(text []byte, before, after *fsm.State) []*endpoint.Error {
			return whatif.CatchAllHazards(o.bodies.Workers(text), before, after)
		}, Together: o.proposePreviewed},
	}
}

// membership returns the callbacks for replica removal and leadership transfer.
func (o operator) membership() admin.Membership {
	return admin.Membership{
		Remove: func(ctx context.Context, who string) (api.Removed, error) {
			ctx, cancel := context.WithTimeout(ctx, 8*time.Second) // long enough for the leader to transfer leadership before it is removed
			defer cancel()
			by, _ := admin.Asked(ctx)
			left, err := o.replica.Remove(raftnode.AskedBy(ctx, by), who)
			return api.Removed{ID: left.ID, Name: left.Name, Voters: left.Voters, WantedVoters: left.Wanted, FailureTolerance: left.Tolerance}, convertRefusal(err)
		},
		Transfer: func(ctx context.Context, who string) (api.TransferResult, error) {
			ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
			defer cancel()
			now, err := o.replica.Transfer(ctx, who)
			if err == nil && now.Took > 0 { // Took is 0 if the replica already was the leader
				by, reason := admin.Asked(ctx)
				o.lastTransfer.Store(&raftnode.Moved{Leader: now.Name, Term: now.Term, By: by, Reason: reason})
			}
			return api.TransferResult{ID: now.ID, Name: now.Name, Term: now.Term, Took: now.Took.Seconds()}, convertRefusal(err)
		},
	}
}

// readConfirmed returns the latest state, or explains why a change is not possible now.
func (o operator) readConfirmed(ctx context.Context) (*fsm.State, error) {
	state, err := o.replica.Read(ctx)
	switch {
	case err == nil:
		return state, nil
	case errors.Is(err, raftnode.ErrUnwritable):
		return nil, explainUnwritable(err)
	case errors.Is(err, raftnode.ErrNoLeader):
		return nil, explainProposeError(raftnode.ErrNoLeader)
	}
	return nil, explainProposeError(raftnode.ErrExpired) // unlike a proposal, a read cannot have had an effect
}

// explainProposeError rewords Raft errors for operators. Other errors are returned unchanged.
func explainProposeError(err error) error {
	switch {
	case errors.Is(err, raftnode.ErrUnknown):
		return rewordedError{"the change was not confirmed in time, so it may or may not have been applied. Run `quorate status` for details",
			endpoint.WithCode(err, endpoint.OutcomeUnknown)}
	case errors.Is(err, raftnode.ErrNoLeader):
		return rewordedError{"the cluster has no leader, so changes are not possible. Run `quorate status` for details", err}
	case errors.Is(err, raftnode.ErrExpired):
		return rewordedError{"the leader did not respond in time, and nothing was changed. Run `quorate status` for details", err}
	case errors.Is(err, raftnode.ErrUnwritable):
		return explainUnwritable(err)
	}
	return err
}

func explainUnwritable(err error) error {
	why := "disk error"
	if no, ok := oserr.Errno(err); ok {
		why = no.Error()
	}
	return rewordedError{"nothing was changed because this replica cannot write to its disk: " + why + ". Run `quorate status` to see the affected directory and how to fix it", err}
}

// rewordedError wraps an error and replaces its message.
type rewordedError struct {
	text string
	error
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.error }

// convertRefusal converts a raftnode.Refusal to an admin.Refused. Other errors go through
// explainProposeError.
func convertRefusal(err error) error {
	if no, ok := errors.AsType[*raftnode.Refusal](err); ok {
		return &api.Refused{Detail: no.Why, Hint: no.Help, Unknown: no.Unknown}
	}
	return explainProposeError(err)
}

// confirmTimeout is how long a response waits for the other replicas to apply a change.
const confirmTimeout = 2 * time.Second

// pollPeers queries all replicas repeatedly until the "enough" callback returns true or
// confirmTimeout expires. Replicas apply a change a few milliseconds apart, so a single query is
// often too early.
func (o operator) pollPeers(ctx context.Context, enough func([]raftnode.Member) bool) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for {
		ask, done := context.WithTimeout(ctx, 300*time.Millisecond)
		o.replica.Ask(ask)
		done()
		if enough(o.replica.Members()) || syncutil.Sleep(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
}

// awaitApplied waits briefly for all replicas to apply the entry at index, and returns the names of
// those that have not confirmed it.
func (o operator) awaitApplied(ctx context.Context, index uint64) (names []string) {
	o.pollPeers(ctx, func(members []raftnode.Member) (enough bool) {
		names, enough = laggingMembers(members, index)
		return enough
	})
	return names
}

// laggingMembers returns the names of the members that are not known to have applied the entry at
// index. The boolean result reports whether all of those members are unreachable.
func laggingMembers(members []raftnode.Member, index uint64) (names []string, silent bool) {
	names, silent = []string{}, true
	for _, m := range members {
		if !m.Reachable || m.Report.AppliedIndex < index {
			names = append(names, m.Name)
			silent = silent && !m.Reachable
		}
	}
	return names, silent
}

// drainStatus queries all replicas for their remaining traffic to a worker or an application.
func (o operator) drainStatus(ctx context.Context, r fsm.JVMRoute, id appid.ID) (d api.Drain) {
	now, p := o.replica.State(), id.Path
	hold := stateview.HoldOfTarget(now.State, r, id)
	workers := clusterstatus.DrainedWorkers(now.State, r, id)
	o.pollPeers(ctx, func(members []raftnode.Member) bool {
		d = api.Drain{Route: string(r), Context: string(p), Alias: id.Host, Hold: hold, Silent: []string{}, Unconfirmed: []string{}}
		clusterstatus.AddDraining(&d, workers, members, now.Index, time.Since(o.started))
		clusterstatus.AddExpired(&d, members, o.replica.State().State, time.Now(), time.Since(o.started))
		clusterstatus.AddSessions(&d, o.proxy.Table(), members)
		return len(d.Unconfirmed) == len(d.Silent)
	})
	if len(d.Silent) > 0 && len(d.Partitioned) == 0 && len(o.latestCfg().Traffic.Listeners) > 0 {
		unasked := raftnode.Connectivity(o.replica.Members()).Unasked()
		if len(unasked) > 0 && !wiring.AllRespond(ctx, workers, o.proxy.Check) {
			d.Partitioned, d.Idle = unasked, 0
		}
	}
	return d
}

// hazards implements admin.Operations.Hazards.
func (o operator) hazards(before, after *fsm.State) []*endpoint.Error {
	return append(whatif.Hazards(before, after), whatif.TCPHazards(o.latestCfg().Traffic.Listeners, before, after)...)
}

// unmetNeeds lists what the rules need but this replica lacks, in its configuration or on its disk.
func (o operator) unmetNeeds(s *fsm.Settings) []string {
	cfg := o.latestCfg()
	if !slices.ContainsFunc(cfg.Traffic.Listeners, func(l config.TrafficListener) bool { return !l.IsTCP() }) {
		return nil // a witness applies no rules, and neither does a TCP listener
	}
	inConfig := cfg.Unmet(sharedsettings.ToConfig(s).Rules)
	var onDisk []string
	for _, f := range o.proxy.CheckRuleFiles(s.Rules) {
		isListed := slices.ContainsFunc(inConfig, func(line string) bool { return strings.Contains(line, f.Key+":") })
		if !isListed {
			onDisk = append(onDisk, config.Error{Place: o.name, Key: f.Key, Value: f.Name, Rule: f.Err.Error()}.String())
		}
	}
	return append(inConfig, onDisk...)
}

// mergeSettings is sharedsettings.Bodies.Merge, followed by the checks that depend on the running replica.
func (o operator) mergeSettings(section []byte, now *fsm.Settings) (*fsm.Settings, []api.SettingChange, error) {
	next, changes, err := o.bodies.Merge(section, now, o.standalone)
	if err != nil {
		return nil, nil, err
	}
	if len(next.FloatingIPs) > 0 {
		if err := requireFloatingIPSupport(next.FloatingIPs, now.FloatingIPs); err != nil {
			return nil, nil, err
		}
		if err := rejectClusterAddresses(next.FloatingIPs, o.replica.Members()); err != nil {
			return nil, nil, err
		}
	}
	if err := checkACMESettings(next.ACME, o.acme); err != nil {
		return nil, nil, err
	}
	if err := checkDNSProvider(now.ACME, next.ACME, o.latestCfg()); err != nil {
		return nil, nil, err
	}
	return next, changes, nil
}

// proposeAtomically proposes an operator's commands as one entry. If any of them would be rejected,
// none is proposed.
func (o operator) proposeAtomically(ctx context.Context, now *fsm.State, cmds []fsm.Command, by, source string, dry bool) (uint64, error) {
	admin.SetAuthor(cmds, o.name, by, source)
	if _, refusal := sharedsettings.Preview(now, cmds); refusal != nil {
		return 0, cmp.Or(checkEntrySize(cmds), refusal)
	}
	return o.proposePreviewed(ctx, cmds, dry)
}

func checkEntrySize(cmds []fsm.Command) error {
	if err := sharedsettings.CheckEntrySize(cmds); err != nil {
		return &api.Refused{Detail: err.Error()}
	}
	return nil
}

// proposePreviewed implements admin.Fixed.Together.
func (o operator) proposePreviewed(ctx context.Context, cmds []fsm.Command, dry bool) (uint64, error) {
	if err := checkEntrySize(cmds); err != nil || dry {
		return 0, err
	}
	index, err := o.replica.ProposeAll(ctx, cmds)
	if errors.Is(err, raftnode.ErrGuardFailed) {
		return 0, &api.Refused{Detail: fsm.GuardFailed}
	} else if err != nil {
		return 0, explainProposeError(err)
	}
	for _, c := range cmds { // verify the result, because a concurrent change may have been committed first
		if c.Op != fsm.OpConfig {
			continue
		}
		n := o.replica.State().State.Node(c.Route)
		isAsProposed := n != nil && n.Config.URL() == c.Config.URL() && n.Config.Fixed
		if !isAsProposed {
			return 0, &api.Refused{Detail: string(c.Route) + " was modified concurrently by another operation: try again"}
		}
	}
	return index, nil
}
