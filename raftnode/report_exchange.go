package raftnode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// exchangeReports sends this replica's report to every other one and keeps theirs, once a
// second. While this replica waits for its cluster it does so more often.
func (r *Replica) exchangeReports(ctx context.Context) {
	w := &watcher{r: r}
	defer w.remember()
	for {
		began := time.Now()
		r.Ask(ctx)
		if ctx.Err() != nil {
			return
		}
		w.look(time.Now())
		every := time.Second
		select {
		case <-r.formation.done:
		default:
			every = formEvery
		}
		if syncutil.Sleep(ctx, every-time.Since(began)) != nil {
			return
		}
	}
}

// Ask exchanges reports with every replica that this one knows of, with all at once. It
// takes a second at most, or until ctx ends. Afterwards Members shows the answers; for a
// replica that did not answer it shows the last report.
func (r *Replica) Ask(ctx context.Context) { r.askAll(ctx, r.others()) }

// askTime is how long a report may take to another replica and back.
const askTime = time.Second

// fairTime is how long a replica may take to answer before it counts as silent.
const fairTime = 250 * time.Millisecond

// AskPresent is Ask without the replicas that did not answer the last time. It is for the
// messages of workers, each of which would wait for them. The next Ask, within a second,
// notices who is back.
func (r *Replica) AskPresent(ctx context.Context) {
	r.askAll(ctx, slices.DeleteFunc(r.others(), r.roster.silent))
}

func (r *Replica) askAll(ctx context.Context, ids []string) {
	if len(ids) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	mine := r.report()
	var wg sync.WaitGroup
	for _, id := range ids {
		wg.Go(func() { r.ask(ctx, id, mine) })
	}
	wg.Wait()
}

func (r *Replica) ask(ctx context.Context, id string, mine Report) {
	var theirs Report
	asked := time.Now()
	err := r.call(ctx, id, "/v1/report", mine, &theirs)
	now := time.Now()
	switch {
	case err == nil && theirs.ID == id:
		r.roster.heard(theirs, asked, now)
		r.roster.answered(id, now)
		r.roster.update(id, func(c *contact) { c.skew = skew(theirs.Clock, asked, now) })
	case err == nil:
		r.roster.failed(id, r.roster.addressOf(id)+": responded with replica ID "+theirs.ID, now)
	case errors.Is(ctx.Err(), context.Canceled), ctx.Err() != nil && now.Sub(asked) < fairTime:
		// This replica stops, or the caller had no more time: that says nothing about the other one.
	default:
		r.roster.failed(id, r.whyUnreachable(id, err), now)
		r.heedRefusal(id, err)
	}
	if err == nil {
		r.leader.answered(id)
	}
}

// askEach asks replicas the same question at once, and returns the answers by id. Those that do not answer within a
// second are missing.
func askEach[A any](ctx context.Context, r *Replica, ids []string, path string, question any) map[string]A {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	var (
		wg      sync.WaitGroup
		mu      sync.Mutex
		answers = make(map[string]A)
	)
	for _, id := range ids {
		wg.Go(func() {
			var a A
			if r.call(ctx, id, path, question, &a) == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[id] = a
			}
		})
	}
	wg.Wait()
	return answers
}

// Traffic returns what Config.Traffic of the other replicas says, by id. Missing are those that do not answer, also not the
// last time, and those of an older version, which does not know the question.
func (r *Replica) Traffic(ctx context.Context) map[string]json.RawMessage {
	return askEach[json.RawMessage](ctx, r, slices.DeleteFunc(r.others(), r.roster.silent), "/v1/traffic", struct{}{})
}

// whyUnreachable is a short reason for people: "10.0.0.13:7300: connection refused".
func (r *Replica) whyUnreachable(id string, err error) string {
	if dial, ok := errors.AsType[*transport.DialError](err); ok {
		return dial.Error()
	}
	why := cmp.Or(errors.Unwrap(err), err).Error() // the outer error only adds what was requested
	if errors.Is(err, context.DeadlineExceeded) {
		why = "timeout"
	}
	return r.roster.addressOf(id) + ": " + why
}

// heedRefusal does what follows when a connection to another replica was refused, by either
// of the two.
func (r *Replica) heedRefusal(id string, err error) {
	if dial, ok := errors.AsType[*transport.DialError](err); ok && transport.Refusal(err) != nil {
		r.refusals.tell(id, r.roster.nameOf(id), dial.Address, dial)
	}
	refused, theirs := errors.AsType[*transport.RefusedError](err)
	switch {
	case !theirs:
	case errors.Is(err, ErrNameTaken):
		r.fail(refused) // the other one has had the name for longer
	case errors.Is(err, ErrRemoved) && !r.removed.Swap(true):
		r.log.Warn("replica removed", "name", r.c.Name, "id", r.id, "address", r.Address(), "advice", "stop this replica; to rejoin, delete its data directory")
	}
}

// skew returns by how much another clock is ahead, at least: it showed told, in Unix ms, at
// an unknown moment between from and to on this replica's clock.
func skew(told int64, from, to time.Time) time.Duration {
	if told == 0 {
		return 0 // an older program does not tell
	}
	ahead := max(0, told-to.UnixMilli()) + min(0, told-from.UnixMilli())
	return time.Duration(ahead) * time.Millisecond
}

// others returns the ids of the replicas to talk to: the members, and those that gossip
// shows as belonging to this cluster or to none.
func (r *Replica) others() []string {
	ids := make(map[string]bool)
	for _, s := range r.servers() {
		ids[string(s.ID)] = true
	}
	mine := r.home.get().ClusterID
	state := r.State().State
	for _, h := range r.c.Hints() {
		if state.Barred(h.ID) {
			continue
		}
		if h.ClusterID == "" || mine == "" || h.ClusterID == mine {
			ids[h.ID] = true
		}
	}
	delete(ids, r.id)
	list := make([]string, 0, len(ids))
	for id := range ids {
		list = append(list, id)
	}
	slices.Sort(list)
	return list
}
