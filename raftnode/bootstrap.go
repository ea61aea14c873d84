package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/internal/datadir"
)

const (
	bootstrapInterval  = 200 * time.Millisecond // interval between bootstrap attempts
	waitingLogInterval = 10 * time.Second       // interval between "waiting for replicas" log messages
)

// A bootstrapper brings a replica with an empty log into a cluster. It runs until Raft has a
// configuration, which happens in one of four ways:
//
//   - bootstrap_expect is 1 and there are no seeds: the replica forms a single-node cluster.
//   - A cluster already exists: its leader adds the replica.
//   - The expected number of empty replicas is reachable: the one with the lowest ID collects a
//     Promise from each of the others, then forms a cluster with all of them as voters.
//   - An operator runs quorate init: the replica forms a single-node cluster.
//
// Invariant: no replica appears in the initial configuration of two clusters, unless an operator
// forces it with quorate init. Raft's BootstrapCluster does not coordinate with other servers, so
// replicas with different views of gossip could otherwise form overlapping clusters. See
// docs/decisions/0022-promises.md.
type bootstrapper struct {
	r    *Replica
	done chan struct{} // closed when this replica has a configuration

	mu syncutil.Mutex // held while making a promise or forming a cluster

	waiting atomic.Pointer[Waiting] // result of the last attempt

	// Accessed only by the run goroutine.
	lastLogged     time.Time // when "waiting for replicas" was last logged
	lastCandidates []string  // IDs selected in the previous attempt
}

// Waiting describes why a replica does not belong to a cluster yet.
type Waiting struct {
	Have int    // replicas available to form a cluster, including this one
	Want int    // replicas required (Config.BootstrapExpect)
	Why  string // human-readable explanation
}

// run makes bootstrap attempts until this replica has a Raft configuration or ctx is done.
func (f *bootstrapper) run(ctx context.Context) {
	r := f.r
	for range syncutil.Every(ctx, bootstrapInterval) {
		if members := len(r.servers()); members > 0 {
			if members == 1 || !r.hadLog { // a single replica and a new cluster have no leader to wait for
				if err := r.skipElectionWait(); err != nil {
					r.fail(fmt.Errorf("start the first election: %w", err))
				}
			}
			close(f.done)
			return
		}
		if err := f.checkNameConflict(time.Now()); err != nil {
			r.fail(err)
			return
		}
		have, why := f.tryBootstrap(ctx)
		if apart := r.describeConnectionErrors(time.Now()); why != "" && apart != "" {
			why += "; " + apart
		}
		f.waiting.Store(&Waiting{Have: have, Want: r.cfg.BootstrapExpect, Why: why})
		if why != "" && time.Since(f.lastLogged) >= waitingLogInterval && time.Since(r.started) >= time.Second {
			f.lastLogged = time.Now()
			r.log.Info("waiting for replicas", "have", have, "want", r.cfg.BootstrapExpect, "seeds", r.cfg.Join, "why", why)
		}
	}
}

// tryBootstrap makes one attempt to form a cluster. It returns the number of available replicas
// and, if the cluster could not be formed, the reason.
func (f *bootstrapper) tryBootstrap(ctx context.Context) (have int, why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.r
	f.dropObsoletePromise(time.Now())
	promise := r.dataDir.Identity().Promise
	switch {
	case promise != nil && len(promise.Replicas) == 1, promise == nil && r.cfg.BootstrapExpect == 1 && len(r.cfg.Join) == 0:
		return 1, textfmt.ErrorText(f.bootstrapAlone(promise))
	case promise != nil && promise.Replicas[0] == r.id:
		return f.countReachable(promise), textfmt.ErrorText(f.bootstrapWithPeers(ctx, promise))
	case promise != nil:
		return f.countReachable(promise), "promised: " + f.describeWait(promise)
	}
	if _, id := f.findExistingCluster(); id != "" {
		return 1, "cluster " + id + " exists, but its leader has not added this replica yet"
	}
	if planted.TwoClusters.On() {
		return 1, textfmt.ErrorText(f.bootstrapAlone(nil))
	}
	if r.cfg.BootstrapExpect == 1 && len(r.cfg.Hints()) == 0 {
		// The seeds may well belong to a cluster, which a second one could never be merged with.
		return 1, "no other replica was found through cluster.join: check that one is running, that the addresses have its gossip port, " +
			"that the firewall allows that port over TCP and UDP, and that the cluster secret is the same"
	}
	if r.cfg.BootstrapExpect == 1 {
		return 1, "none of the replicas found through cluster.join belongs to a cluster: run quorate init on one replica, or set cluster.bootstrap_expect to 3 on three replicas"
	}
	set, have := f.selectCandidates(time.Now())
	stable := set != nil && slices.Equal(set, f.lastCandidates)
	f.lastCandidates = set
	switch {
	case set == nil:
		return have, "not enough replicas have the same cluster.bootstrap_expect and are not yet in a cluster"
	case set[0] != r.id:
		return have, r.peers.nameOf(set[0]) + " has the lowest ID and will form the cluster"
	case !stable:
		return have, "the replicas have just been discovered"
	}
	p := &datadir.Promise{ClusterID: uuid.New().String(), Replicas: set}
	if err := f.storePromise(p); err != nil {
		return have, err.Error()
	}
	return have, textfmt.ErrorText(f.bootstrapWithPeers(ctx, p))
}

// selectCandidates chooses the replicas that will form the cluster. A replica is eligible if it is
// reachable and has no cluster, no promise and the same bootstrap_expect setting. The results are
// the lowest bootstrap_expect eligible IDs, sorted (nil if there are too few), and the number of
// eligible replicas.
func (f *bootstrapper) selectCandidates(now time.Time) ([]string, int) {
	expect := f.r.cfg.BootstrapExpect
	all := []string{f.r.id}
	for _, c := range f.r.peers.snapshotAll() {
		hasReported := c.isReachable(now) && c.report.ID == c.id
		isFree := c.report.ClusterID == "" && c.report.Promise == nil
		if hasReported && isFree && c.report.Expect == expect {
			all = append(all, c.id)
		}
	}
	slices.Sort(all)
	if len(all) < expect {
		return nil, len(all)
	}
	return all[:expect], len(all)
}

// findExistingCluster returns the name and cluster ID of a live replica that already belongs to a
// cluster, or empty strings if there is none.
func (f *bootstrapper) findExistingCluster() (name, cluster string) {
	for _, h := range f.r.cfg.Hints() {
		if h.ClusterID != "" {
			return h.Name, h.ClusterID
		}
	}
	for _, c := range f.r.peers.snapshotAll() {
		if c.isReachable(time.Now()) && c.report.ClusterID != "" {
			return c.name, c.report.ClusterID
		}
	}
	return "", ""
}

// countReachable returns how many of the replicas in p are reachable, including this one.
func (f *bootstrapper) countReachable(p *datadir.Promise) int {
	return len(p.Replicas) - len(f.unreachableNames(p))
}

func (f *bootstrapper) unreachableNames(p *datadir.Promise) []string {
	var gone []string
	for _, id := range p.Replicas {
		if c, _ := f.r.peers.snapshotOf(id); id != f.r.id && !c.isReachable(time.Now()) {
			gone = append(gone, f.r.peers.nameOf(id))
		}
	}
	return gone
}

func (f *bootstrapper) describeWait(p *datadir.Promise) string {
	if gone := f.unreachableNames(p); len(gone) > 0 {
		return "cannot reach " + strings.Join(gone, ", ") + " to form the cluster; if an unreachable replica is permanently lost, run quorate init on one of the remaining replicas"
	}
	return f.r.peers.nameOf(p.Replicas[0]) + " is forming the cluster"
}

// bootstrapAlone forms a single-node cluster. It creates a new promise if promise is nil.
func (f *bootstrapper) bootstrapAlone(promise *datadir.Promise) error {
	if promise == nil {
		promise = &datadir.Promise{ClusterID: uuid.New().String(), Replicas: []string{f.r.id}}
		if err := f.storePromise(promise); err != nil {
			return err
		}
	}
	return f.writeConfiguration(promise)
}

// bootstrapWithPeers requests a promise from every other replica in p, and forms the cluster only
// if all of them agree.
func (f *bootstrapper) bootstrapWithPeers(ctx context.Context, p *datadir.Promise) error {
	for _, id := range p.Replicas {
		if id == f.r.id {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := f.r.callPeer(ctx, id, "/v1/promise", p, &struct{}{})
		cancel()
		if err != nil {
			return fmt.Errorf("%s has not agreed to form the cluster: %w; if it is permanently lost, run quorate init on one of the remaining replicas", f.r.peers.nameOf(id), err)
		}
	}
	return f.writeConfiguration(p)
}

// writeConfiguration stores Raft's initial configuration on this replica only. The other replicas
// have empty logs and receive the configuration from the leader.
func (f *bootstrapper) writeConfiguration(p *datadir.Promise) error {
	var c raft.Configuration
	for _, id := range p.Replicas {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	if err := f.r.raft.BootstrapCluster(c).Error(); err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("form cluster: %w", err)
	}
	return nil
}

// storePromise writes p to replica.json.
func (f *bootstrapper) storePromise(p *datadir.Promise) error {
	return f.r.dataDir.UpdateIdentity(func(is *datadir.Identity) error {
		is.Promise = p
		return nil
	})
}

// dropObsoletePromise discards a promise that can no longer be fulfilled, because one of the
// replicas in it has joined another cluster.
func (f *bootstrapper) dropObsoletePromise(now time.Time) {
	p := f.r.dataDir.Identity().Promise
	if p == nil {
		return
	}
	for _, id := range p.Replicas {
		c, _ := f.r.peers.snapshotOf(id)
		isInOtherCluster := c.report.ClusterID != "" && c.report.ClusterID != p.ClusterID
		if id != f.r.id && c.isReachable(now) && isInOtherCluster {
			if err := f.storePromise(nil); err != nil {
				f.r.fail(err)
			}
			return
		}
	}
}

// handlePromise handles another replica's request to form a cluster with it. A replica makes at
// most one promise, and only while its log is empty. Repeating the same request succeeds.
func (f *bootstrapper) handlePromise(from string, p datadir.Promise) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.r
	is := r.dataDir.Identity()
	switch {
	case is.ClusterID != "" || len(r.servers()) > 0:
		return errors.New("it already belongs to a cluster")
	case is.Promise.Equal(&p):
		return nil
	case is.Promise != nil:
		return fmt.Errorf("it has already agreed to form a cluster with %d other replicas", len(is.Promise.Replicas)-1)
	case len(p.Replicas) != r.cfg.BootstrapExpect || r.cfg.BootstrapExpect == 1:
		return fmt.Errorf("its cluster.bootstrap_expect is %d, not %d", r.cfg.BootstrapExpect, len(p.Replicas))
	case !p.IsValidRequest(from, r.id):
		return errors.New("invalid request to form a cluster")
	}
	return f.storePromise(&p)
}

// checkNameConflict returns an error if a live replica has a prior claim to this replica's name. A
// cluster member keeps its name. Between two non-members, the lower ID wins.
func (f *bootstrapper) checkNameConflict(now time.Time) error {
	for _, c := range f.r.peers.snapshotAll() {
		if c.name != f.r.cfg.Name || !c.isReachable(now) || c.report.Stopping {
			continue
		}
		if c.report.ClusterID != "" || c.id < f.r.id {
			return fmt.Errorf("replica.name: %s is %w (%s)", f.r.cfg.Name, ErrNameTaken, c.address)
		}
	}
	return nil
}

// formCommand returns the cluster's first command, which records its ID and settings.
func (f *bootstrapper) formCommand() fsm.Command {
	r := f.r
	c := r.systemCommand(fsm.OpForm)
	c.Version = fsm.SchemaVersion // see Replica.initialSchema
	is := r.dataDir.Identity()
	c.ClusterID = is.ClusterID
	if c.ClusterID == "" && is.Promise != nil {
		c.ClusterID = is.Promise.ClusterID
	}
	settings := fsm.DefaultSettings()
	if r.cfg.Settings != nil {
		settings = *r.cfg.Settings
	}
	if settings.Voters == 0 {
		// Resolve "auto" now and record it, because replicas that join later have a
		// bootstrap_expect of 1 and would derive a different number.
		settings.Voters = r.cfg.WantedVoters
	}
	c.Settings = &settings
	return c
}

// Init immediately forms a single-node cluster, regardless of bootstrap_expect and of any earlier
// promise (quorate init). It returns the cluster ID once this replica is the leader.
//
// Init returns ErrFormed if this replica already belongs to a cluster. It returns ErrClusterThere
// if another cluster is visible, because two clusters would route inconsistently.
func (r *Replica) Init(ctx context.Context) (string, error) {
	select {
	case <-r.ready:
	case <-ctx.Done():
		return "", fmt.Errorf("init: %w", ctx.Err())
	case <-r.done.Done():
		return "", fmt.Errorf("init: %w", ErrStopped)
	}
	if err := r.bootstrapper.forceBootstrap(); err != nil {
		return "", fmt.Errorf("init: %w", err)
	}
	for {
		if id := r.ClusterID(); id != "" {
			return id, nil
		}
		if err := syncutil.Sleep(ctx, 10*time.Millisecond); err != nil {
			return "", fmt.Errorf("init: the cluster was formed but has no leader yet: %w", err)
		}
	}
}

func (f *bootstrapper) forceBootstrap() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if id := f.r.ClusterID(); id != "" || len(f.r.servers()) > 0 {
		return fmt.Errorf("%s %w (%s)", f.r.cfg.Name, ErrFormed, id)
	}
	if name, id := f.findExistingCluster(); id != "" {
		return fmt.Errorf("%w: %s belongs to %s. Its leader will add this replica. If that cluster has permanently lost quorum, run quorate recover on %s",
			ErrClusterThere, name, id, name)
	}
	return f.bootstrapAlone(nil)
}
