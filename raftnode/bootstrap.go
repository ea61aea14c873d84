package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/internal/base/syncutil"
)

const (
	formEvery = 200 * time.Millisecond // between two looks
	tellEvery = 10 * time.Second       // between two lines that say what is waited for
)

// formation is how a replica with an empty log comes to belong to a cluster. It waits until
// Raft has a configuration, which it can get in four ways:
//
//	one replica expected, none to join      it forms a cluster alone
//	a cluster is there                      that cluster's leader adds it
//	as many empty replicas as are expected  the one with the lowest id asks each of the others
//	                                        for its promise, then forms the cluster with all
//	                                        of them as voters
//	quorate init                            it forms a cluster alone
type formation struct {
	r    *Replica
	done chan struct{} // closed when this replica has a configuration

	mu syncutil.Mutex // held where this replica promises or forms

	waits atomic.Pointer[Waiting] // as seen the last time

	// Only run:
	told time.Time // when it was last logged what is waited for
	set  []string  // the replicas to form with, as seen the last time
}

// Waiting is what a replica that belongs to no cluster waits for.
type Waiting struct {
	Have int    // replicas that it could form a cluster with, this one included
	Want int    // as many as it needs: Config.BootstrapExpect
	Why  string // in words
}

// run returns when this replica has a configuration or ctx ends.
func (f *formation) run(ctx context.Context) {
	r := f.r
	t := time.NewTicker(formEvery)
	defer t.Stop()
	for {
		if len(r.servers()) > 0 {
			close(f.done)
			return
		}
		if err := f.nameIsFree(time.Now()); err != nil {
			r.fail(err)
			return
		}
		have, why := f.try(ctx)
		if apart := r.whyApart(time.Now()); why != "" && apart != "" {
			why += "; " + apart
		}
		f.waits.Store(&Waiting{Have: have, Want: r.c.BootstrapExpect, Why: why})
		if why != "" && time.Since(f.told) >= tellEvery && time.Since(r.started) >= time.Second {
			f.told = time.Now()
			r.log.Info("waiting for replicas", "have", have, "want", r.c.BootstrapExpect, "seeds", r.c.Join, "why", why)
		}
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}

// try does what can be done now. If that is not enough it returns why, and how many of the
// replicas that are needed are there.
func (f *formation) try(ctx context.Context) (have int, why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.r
	f.dropPromise(time.Now())
	promise := r.home.get().Promise
	switch {
	case promise != nil && len(promise.Replicas) == 1, promise == nil && r.c.BootstrapExpect == 1 && len(r.c.Join) == 0:
		return 1, errorText(f.alone(promise))
	case promise != nil && promise.Replicas[0] == r.id:
		return f.present(promise), errorText(f.together(ctx, promise))
	case promise != nil:
		return f.present(promise), "promised: " + f.whoIsMissing(promise)
	}
	if _, id := f.clusterSeen(); id != "" {
		return 1, "cluster " + id + " exists, but its leader has not added this replica yet"
	}
	if planted.TwoClusters.On() {
		return 1, errorText(f.alone(nil))
	}
	if r.c.BootstrapExpect == 1 {
		return 1, "no seed belongs to a cluster: run quorate init on one replica, or set cluster.bootstrap_expect to 3 on three replicas"
	}
	set, have := f.candidates(time.Now())
	stable := set != nil && slices.Equal(set, f.set)
	f.set = set
	switch {
	case set == nil:
		return have, "not enough replicas have the same cluster.bootstrap_expect and are not yet in a cluster"
	case set[0] != r.id:
		return have, r.roster.nameOf(set[0]) + " has the lowest ID and will form the cluster"
	case !stable:
		return have, "the replicas have just been discovered"
	}
	p := &Promise{ClusterID: uuid.NewString(), Replicas: set}
	if err := f.promise(p); err != nil {
		return have, err.Error()
	}
	return have, errorText(f.together(ctx, p))
}

// errorText returns the message of an error, or "" for nil.
func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// candidates returns the lowest ids of the live replicas that wait as this one does, sorted,
// and how many there are. It returns no ids if they are too few.
func (f *formation) candidates(now time.Time) ([]string, int) {
	expect := f.r.c.BootstrapExpect
	all := []string{f.r.id}
	for _, c := range f.r.roster.all() {
		if c.reachable(now) && c.report.ID == c.id && c.report.ClusterID == "" && c.report.Promise == nil && c.report.Expect == expect {
			all = append(all, c.id)
		}
	}
	slices.Sort(all)
	if len(all) < expect {
		return nil, len(all)
	}
	return all[:expect], len(all)
}

// clusterSeen returns the name of a live replica that belongs to a cluster, and that cluster's
// id; "" if none does.
func (f *formation) clusterSeen() (name, cluster string) {
	for _, h := range f.r.c.Hints() {
		if h.ClusterID != "" {
			return h.Name, h.ClusterID
		}
	}
	for _, c := range f.r.roster.all() {
		if c.reachable(time.Now()) && c.report.ClusterID != "" {
			return c.name, c.report.ClusterID
		}
	}
	return "", ""
}

// present counts the promised replicas that are there, this one included.
func (f *formation) present(p *Promise) int { return len(p.Replicas) - len(f.missing(p)) }

func (f *formation) missing(p *Promise) []string {
	var gone []string
	for _, id := range p.Replicas {
		if c, _ := f.r.roster.copy(id); id != f.r.id && !c.reachable(time.Now()) {
			gone = append(gone, f.r.roster.nameOf(id))
		}
	}
	return gone
}

func (f *formation) whoIsMissing(p *Promise) string {
	if gone := f.missing(p); len(gone) > 0 {
		return strings.Join(gone, ", ") + " unreachable; if permanently lost, run quorate init on one of the remaining replicas"
	}
	return f.r.roster.nameOf(p.Replicas[0]) + " is forming the cluster"
}

// alone makes a cluster of this replica.
func (f *formation) alone(promise *Promise) error {
	if promise == nil {
		promise = &Promise{ClusterID: uuid.NewString(), Replicas: []string{f.r.id}}
		if err := f.promise(promise); err != nil {
			return err
		}
	}
	return f.bootstrap(promise)
}

// together asks every other replica for its promise, and forms the cluster with all of them
// or not at all.
func (f *formation) together(ctx context.Context, p *Promise) error {
	for _, id := range p.Replicas {
		if id == f.r.id {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := f.r.call(ctx, id, "/v1/promise", p, &struct{}{})
		cancel()
		if err != nil {
			return fmt.Errorf("%s has not agreed to form the cluster: %w; if it is permanently lost, run quorate init on one of the remaining replicas", f.r.roster.nameOf(id), err)
		}
	}
	return f.bootstrap(p)
}

// bootstrap writes Raft's first configuration here. The others, whose logs are empty, get it
// from the leader.
func (f *formation) bootstrap(p *Promise) error {
	var c raft.Configuration
	for _, id := range p.Replicas {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	if err := f.r.raft.BootstrapCluster(c).Error(); err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("form cluster: %w", err)
	}
	return nil
}

// promise makes p durable.
func (f *formation) promise(p *Promise) error {
	return f.r.home.change(func(is *identity) error {
		is.Promise = p
		return nil
	})
}

// dropPromise ends a promise that nobody can keep any more, because one of the replicas that
// it names belongs to another cluster by now.
func (f *formation) dropPromise(now time.Time) {
	p := f.r.home.get().Promise
	if p == nil {
		return
	}
	for _, id := range p.Replicas {
		c, _ := f.r.roster.copy(id)
		if id != f.r.id && c.reachable(now) && c.report.ClusterID != "" && c.report.ClusterID != p.ClusterID {
			if err := f.promise(nil); err != nil {
				f.r.fail(err)
			}
			return
		}
	}
}

// promised answers a replica that wants to form a cluster with this one. A promise is given
// once, while the log is empty. The same promise may be given again.
func (f *formation) promised(from string, p Promise) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.r
	is := r.home.get()
	switch {
	case is.ClusterID != "" || len(r.servers()) > 0:
		return errors.New("it already belongs to a cluster")
	case is.Promise.equal(&p):
		return nil
	case is.Promise != nil:
		return fmt.Errorf("it has already agreed to form a cluster with %d other replicas", len(is.Promise.Replicas)-1)
	case len(p.Replicas) != r.c.BootstrapExpect || r.c.BootstrapExpect == 1:
		return fmt.Errorf("its cluster.bootstrap_expect is %d, not %d", r.c.BootstrapExpect, len(p.Replicas))
	case p.ClusterID == "" || !slices.IsSorted(p.Replicas) || p.Replicas[0] != from || !slices.Contains(p.Replicas, r.id):
		return errors.New("invalid request to form a cluster")
	}
	return f.promise(&p)
}

// nameIsFree looks for a live replica that has this one's name. A member keeps its name; of
// two replicas in no cluster, the one with the lower id does.
func (f *formation) nameIsFree(now time.Time) error {
	for _, c := range f.r.roster.all() {
		if c.name != f.r.c.Name || !c.reachable(now) || c.report.Stopping {
			continue
		}
		if c.report.ClusterID != "" || c.id < f.r.id {
			return fmt.Errorf("replica.name: %s is %w (%s)", f.r.c.Name, ErrNameTaken, c.address)
		}
	}
	return nil
}

// command returns the first command of the cluster: its id and its settings.
func (f *formation) command() fsm.Command {
	r := f.r
	c := r.systemCommand(fsm.OpForm)
	is := r.home.get()
	c.ClusterID = is.ClusterID
	if c.ClusterID == "" && is.Promise != nil {
		c.ClusterID = is.Promise.ClusterID
	}
	settings := fsm.DefaultSettings()
	if r.c.Settings != nil {
		settings = *r.c.Settings
	}
	if settings.Voters == 0 {
		// auto: recorded once, because replicas that join later expect 1 to form their cluster.
		settings.Voters = r.c.WantedVoters
	}
	c.Settings = &settings
	return c
}

// Init forms a cluster of this replica alone, now, whatever it waits for and has promised
// (quorate init). It returns the cluster's id once this replica leads it, or ErrFormed if
// this replica belongs to a cluster already. While it sees a cluster it refuses with
// ErrClusterThere, since two clusters would tell users different things.
func (r *Replica) Init(ctx context.Context) (string, error) {
	select {
	case <-r.ready:
	case <-ctx.Done():
		return "", fmt.Errorf("init: %w", ctx.Err())
	case <-r.done.Done():
		return "", fmt.Errorf("init: %w", ErrStopped)
	}
	if err := r.formation.init(); err != nil {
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

func (f *formation) init() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if id := f.r.ClusterID(); id != "" || len(f.r.servers()) > 0 {
		return fmt.Errorf("%s %w (%s)", f.r.c.Name, ErrFormed, id)
	}
	if name, id := f.clusterSeen(); id != "" {
		return fmt.Errorf("%w: %s belongs to %s. Its leader will add this replica. If that cluster has permanently lost quorum, run quorate recover on %s",
			ErrClusterThere, name, id, name)
	}
	return f.alone(nil)
}
