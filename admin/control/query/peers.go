package query

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// The topics of the peer queries that this package sends. Their answers are SearchOwnRequests, FindOwnRequest and
// proxy.Proxy.Details.
const (
	TopicRequests = "requests"
	TopicRequest  = "request"
	TopicCounters = "counters"

	// TopicUserRequests is TopicRequests with the parameter user, which a replica of 0.9.0 would ignore.
	TopicUserRequests = "user_requests"
)

// AskAll returns the results of all replicas, and names those that gave none.
func AskAll[A any](ctx context.Context, replica *raftnode.Replica, topic string, body any) (results []A, missing []requestlog.Missing) {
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

// Counters returns the detailed counters of all replicas, ordered by name.
func (s *Service) Counters(ctx context.Context, q counters.Query) []counters.Replica {
	list, missing := AskAll[counters.Replica](ctx, s.Replica, TopicCounters, q)
	for _, m := range missing {
		list = append(list, counters.Replica{Name: m.Replica, Error: m.Error})
	}
	slices.SortFunc(list, func(a, b counters.Replica) int { return textfmt.Natural(a.Name, b.Name) })
	return list
}
