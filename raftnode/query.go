package raftnode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/raftnode/internal/transport"
)

// A member that is known to be unreachable is still tried, because it may have just returned.
const queryTimeout, queryUnreachableTimeout = 4 * time.Second, 300 * time.Millisecond

type peerQuery struct {
	Topic string          `json:"topic"`
	Body  json.RawMessage `json:"body"`
}

// QueryAll sends a query to Config.Query on all members, including this one. It needs no quorum. It
// then calls each with every member's result, or with the reason why there is none.
func (r *Replica) QueryAll(ctx context.Context, topic string, body any, each func(name string, result json.RawMessage, err error)) {
	members := r.Members()
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Self }) { // this replica has not joined a cluster yet
		members = append(members, Member{Name: r.cfg.Name, Self: true})
	}
	q := peerQuery{Topic: topic}
	q.Body, _ = json.Marshal(body) // an invalid body fails as an empty one
	results := make([]json.RawMessage, len(members))
	errs := make([]error, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() { results[i], errs[i] = r.queryMember(ctx, &m, q) })
	}
	wg.Wait()
	for i, m := range members {
		each(cmp.Or(m.Name, m.ID), results[i], errs[i])
	}
}

// QueryPeers sends a query without a body to Config.Query on the other members, and returns the results by ID.
// It omits the members whose last report exchange failed, and those that do not respond within a second.
func (r *Replica) QueryPeers(ctx context.Context, topic string) map[string]json.RawMessage {
	var ids []string
	for _, s := range r.servers() {
		if id := string(s.ID); id != r.id && !r.peers.lastCallFailed(id) {
			ids = append(ids, id)
		}
	}
	return callEach[json.RawMessage](ctx, r, ids, "/v1/query", peerQuery{Topic: topic})
}

func (r *Replica) queryMember(ctx context.Context, m *Member, q peerQuery) (result json.RawMessage, err error) {
	if m.Self {
		return r.handleQuery(ctx, q)
	}
	limit := queryTimeout
	if !m.Reachable {
		limit = queryUnreachableTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err = r.callPeer(ctx, m.ID, "/v1/query", q, &result)
	switch refusal, refused := errors.AsType[*transport.AnswerError](err); {
	case refused:
		return nil, errors.New(strings.TrimSpace(string(refusal.Body)))
	case err != nil:
		return nil, errors.New(r.whyUnreachable(m.ID, err))
	}
	return result, nil
}

func (r *Replica) handleQuery(ctx context.Context, q peerQuery) (json.RawMessage, error) {
	if r.cfg.Query == nil {
		return nil, errors.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout-time.Second)
	defer cancel()
	result, err := r.cfg.Query(ctx, q.Topic, q.Body)
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}
