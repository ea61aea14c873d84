package raftnode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// exchangeReports exchanges reports with all peers once per second, and more often during
// bootstrap, until ctx is done.
func (r *Replica) exchangeReports(ctx context.Context) {
	w := &peerMonitor{r: r}
	defer w.saveKnownPeers()
	for {
		began := time.Now()
		every, sendTo := reportInterval, r.lacksReport
		select {
		case <-r.bootstrapper.done:
		default:
			every, sendTo = bootstrapInterval, always
		}
		r.exchangeWithAll(ctx, r.peerIDs(), sendTo)
		if ctx.Err() != nil {
			return
		}
		w.update(time.Now())
		if syncutil.Sleep(ctx, every-time.Since(began)) != nil {
			return
		}
	}
}

// lacksReport reports whether the periodic exchange must bring a peer this replica's report. Normally
// it need not, because the peer fetches the report in its own exchange, and a report lists every worker.
func (r *Replica) lacksReport(id string) bool {
	c, _ := r.peers.snapshotOf(id)
	return time.Since(c.fetched) > reportInterval*5/4
}

func always(string) bool { return true }

// Ask exchanges reports with all known peers concurrently. It returns after at most a second, or
// when ctx is done. Members then returns the new reports, and the previous report for any peer that
// did not respond.
func (r *Replica) Ask(ctx context.Context) { r.exchangeWithAll(ctx, r.peerIDs(), always) }

const (
	reportInterval = time.Second
	reportTimeout  = time.Second // limits one round trip to a peer
)

// minResponseWait is the minimum time that a peer must have had to respond before a timeout counts
// as its failure.
const minResponseWait = 250 * time.Millisecond

// AskPresent is like Ask, but skips the peers whose last exchange failed, so that the caller does
// not wait for a timeout. The periodic Ask detects a recovered peer within a second.
func (r *Replica) AskPresent(ctx context.Context) {
	r.exchangeWithAll(ctx, slices.DeleteFunc(r.peerIDs(), r.peers.lastCallFailed), always)
}

// exchangeWithAll fetches the reports of the given peers. Those that the predicate rejects receive an
// empty report in return, which they ignore.
func (r *Replica) exchangeWithAll(ctx context.Context, ids []string, sendTo func(id string) bool) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	full := sync.OnceValue(r.localReport)
	var wg sync.WaitGroup
	for _, id := range ids {
		var mine Report
		if sendTo(id) {
			mine = full()
		}
		wg.Go(func() { r.exchangeWith(ctx, id, mine) })
	}
	wg.Wait()
}

func (r *Replica) exchangeWith(ctx context.Context, id string, mine Report) {
	var theirs Report
	asked := time.Now()
	err := r.callPeer(ctx, id, "/v1/report", mine, &theirs)
	now := time.Now()
	switch {
	case err == nil && theirs.ID == id:
		r.peers.recordReport(theirs, asked, now)
		r.peers.recordSuccess(id, now)
		r.peers.update(id, func(c *peerState) { c.skew = minClockSkew(theirs.Clock, asked, now) })
		r.syncTicketKeys(ctx, theirs)
	case err == nil:
		r.peers.recordFailure(id, r.peers.addressOf(id)+": responded with replica ID "+theirs.ID, now)
	default:
		r.recordCallError(ctx, id, asked, err)
	}
	if err == nil {
		r.leader.recordSuccess(id)
	}
}

// recordCallError records the failure of a call that began at the given time, unless this replica is
// stopping or the caller ran out of time, which is not the peer's fault.
func (r *Replica) recordCallError(ctx context.Context, id string, asked time.Time, err error) {
	if errors.Is(ctx.Err(), context.Canceled) || (ctx.Err() != nil && time.Since(asked) < minResponseWait) {
		return
	}
	r.peers.recordFailure(id, r.whyUnreachable(id, err), time.Now())
	if oserr.Is(err, syscall.ECONNREFUSED) {
		r.peers.update(id, func(c *peerState) { c.refused = true })
	}
	r.handleRefusal(id, err)
}

// callEach sends the same request to the given peers concurrently and returns the responses by ID.
// Peers that fail or do not respond within a second are omitted.
func callEach[A any](ctx context.Context, r *Replica, ids []string, path string, question any) map[string]A {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	var (
		wg      sync.WaitGroup
		mu      sync.Mutex
		answers = make(map[string]A)
	)
	for _, id := range ids {
		wg.Go(func() {
			var a A
			if r.callPeer(ctx, id, path, question, &a) == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[id] = a
			}
		})
	}
	wg.Wait()
	return answers
}

// Traffic returns the result of Config.Traffic on each peer, by ID. It omits peers that do not
// respond, whose last report exchange failed, or whose version lacks this RPC.
func (r *Replica) Traffic(ctx context.Context) map[string]json.RawMessage {
	return callEach[json.RawMessage](ctx, r, slices.DeleteFunc(r.peerIDs(), r.peers.lastCallFailed), "/v1/traffic", struct{}{})
}

// whyUnreachable returns a short description of err, such as "10.0.0.13:7300: connection refused".
func (r *Replica) whyUnreachable(id string, err error) string {
	if dial, ok := errors.AsType[*transport.DialError](err); ok {
		return dial.Error()
	}
	why := cmp.Or(errors.Unwrap(err), err).Error() // drop the outer error, which only adds the RPC path and the peer's ID
	if errors.Is(err, context.DeadlineExceeded) {
		why = "timeout"
	}
	return r.peers.addressOf(id) + ": " + why
}

// handleRefusal reacts to a connection that either side refused. It logs the refusal, and handles
// the cases in which this replica has been removed or its name is taken.
func (r *Replica) handleRefusal(id string, err error) {
	if dial, ok := errors.AsType[*transport.DialError](err); ok && transport.Refusal(err) != nil {
		r.refusals.logOnce(id, r.peers.nameOf(id), dial.Address, dial)
	}
	refused, theirs := errors.AsType[*transport.RefusedError](err)
	switch {
	case !theirs:
	case errors.Is(err, ErrNameTaken):
		r.fail(refused) // the peer has a prior claim to the name
	case errors.Is(err, ErrRemoved) && !r.removed.Swap(true):
		r.log.Warn("replica removed", "name", r.cfg.Name, "id", r.id, "address", r.Address(), "advice", "stop this replica; to rejoin, delete its data directory")
	}
}

// minClockSkew returns the smallest offset of a peer's clock that is consistent with one reading of
// that clock. The first argument is the reading, in Unix ms; it was taken at some instant between
// the two local times. The result is positive if the peer is ahead.
func minClockSkew(told int64, from, to time.Time) time.Duration {
	ahead := max(0, told-to.UnixMilli()) + min(0, told-from.UnixMilli())
	return time.Duration(ahead) * time.Millisecond
}

// peerIDs returns the IDs of the replicas to exchange reports with: the other members, and the
// replicas in gossip that belong to this cluster or to none.
func (r *Replica) peerIDs() []string {
	ids := make(map[string]bool)
	for _, s := range r.servers() {
		ids[string(s.ID)] = true
	}
	mine := r.dataDir.Identity().ClusterID
	state := r.State().State
	for _, h := range r.cfg.Hints() {
		if state.Barred(h.ID) {
			continue
		}
		if h.ClusterID == "" || mine == "" || h.ClusterID == mine {
			ids[h.ID] = true
		}
	}
	delete(ids, r.id)
	return slices.Sorted(maps.Keys(ids))
}
