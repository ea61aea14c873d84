package server

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// The topics of the queries that replicas send to each other.
const (
	topicRequests = "requests"
	topicRequest  = "request"
	topicCounters = "counters"
	topicIdle     = "idle"
	topicClaims   = "claims"
	topicDemand   = "demand"

	topicObservations = "observations"
)

// handlePeerQuery implements raftnode.Config.Query.
func (s *Server) handlePeerQuery(ctx context.Context, topic string, body json.RawMessage) (any, error) {
	switch topic {
	case topicRequests:
		return decodeAndCall(body, s.searchOwnRequests)
	case topicRequest:
		return decodeAndCall(body, func(q requestQuery) (api.RequestReport, error) { return s.findOwnRequest(ctx, q), nil })
	case topicIdle:
		return decodeAndCall(body, func(r fsm.JVMRoute) (time.Duration, error) { return s.proxy.Idle(r), nil })
	case topicClaims:
		return s.ownClaims(), nil
	case topicDemand:
		return s.proxy.Table().Locality().Report(time.Now()), nil
	case topicObservations:
		return decodeAndCall(body, s.supplyObservations)
	case topicCounters:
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

// queryAll returns the results of all replicas, and names those that gave none.
func queryAll[A any](ctx context.Context, replica *raftnode.Replica, topic string, body any) (results []A, missing []requestlog.Missing) {
	replica.QueryAll(ctx, topic, body, func(name string, text json.RawMessage, err error) {
		var a A
		if err == nil {
			err = json.Unmarshal(text, &a)
		}
		if err != nil {
			missing = append(missing, requestlog.Missing{Replica: name, Error: err.Error()})
			return
		}
		results = append(results, a)
	})
	return results, missing
}

// collectCounters returns the detailed counters of all replicas, ordered by name.
func (s *Server) collectCounters(ctx context.Context, q counters.Query) []counters.Replica {
	list, missing := queryAll[counters.Replica](ctx, s.replica, topicCounters, q)
	for _, m := range missing {
		list = append(list, counters.Replica{Name: m.Replica, Error: m.Error})
	}
	slices.SortFunc(list, func(a, b counters.Replica) int { return textfmt.Natural(a.Name, b.Name) })
	return list
}
