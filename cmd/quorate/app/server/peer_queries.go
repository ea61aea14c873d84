package server

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/requestlog"
)

// The topics of the queries that replicas send to each other.
const (
	topicIdle   = "idle"
	topicClaims = "claims"
	topicDemand = "demand"

	topicObservations = "observations"
)

// handlePeerQuery implements raftnode.Config.Query.
func (s *Server) handlePeerQuery(ctx context.Context, topic string, body json.RawMessage) (any, error) {
	switch topic {
	case query.TopicRequests, query.TopicUserRequests:
		return decodeAndCall(body, func(v url.Values) (requestlog.Result, error) { return s.queries.SearchOwnRequests(ctx, v) })
	case query.TopicRequest:
		return decodeAndCall(body, func(q query.RequestQuery) (api.RequestReport, error) { return s.queries.FindOwnRequest(ctx, q), nil })
	case topicIdle:
		return decodeAndCall(body, func(r fsm.JVMRoute) (time.Duration, error) { return s.proxy.Idle(r), nil })
	case topicClaims:
		return s.ownClaims(), nil
	case topicDemand:
		return s.proxy.Table().Locality().Report(time.Now()), nil
	case topicObservations:
		return decodeAndCall(body, s.supplyObservations)
	case query.TopicCounters:
		return decodeAndCall(body, func(q counters.Query) (counters.Replica, error) { return s.proxy.Details(q), nil })
	}
	return nil, errors.New("it runs an older version")
}

func decodeAndCall[Q, A any](body json.RawMessage, f func(Q) (A, error)) (any, error) {
	var q Q
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	return f(q)
}
