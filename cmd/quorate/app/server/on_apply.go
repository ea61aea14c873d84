package server

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

// onApply propagates an applied entry to the routing table, the event log and the process log.
//
// raftnode calls it in log order, before the worker that sent the command gets its reply. This
// replica therefore routes to a worker by the time the worker receives its 200.
func (s *Server) onApply(a raftnode.Applied, e fsm.Entry, results []fsm.Result) {
	if s.proxy == nil { // the proxy is not open yet; openTraffic builds the first routing table
		return
	}
	before := s.proxy.Table().State()
	s.updateTable(a, results)
	s.awaitPredecessor(a, e)
	s.recentSettings.Note(a, false)
	if slices.ContainsFunc(e.Commands, func(c fsm.Command) bool { return c.Origin == fsm.FromOperator }) {
		s.operatorEntry.Store(a.Index)
	}
	if slices.ContainsFunc(e.Commands, func(c fsm.Command) bool { return c.Op == fsm.OpToken }) {
		s.admin.TokensChanged()
	}
	s.eventLog.Append(archive.Record{Index: a.Index, Term: a.Term, Entry: e, Results: results, Hash: a.State.Hash()})
	defer s.applyLog.Flush()
	for i := range e.Commands { // range over the commands, because an entry without commands still has one result
		if c := &e.Commands[i]; c.Op == fsm.OpConfig && results[i].Code == fsm.OK {
			s.mcmp.Registered(c.Source, c.Route)
		}
		for _, v := range results[i].Events {
			logEvent(s.applyLog.Logger, before, a, &e.Commands[i], v)
		}
	}
	s.recordLastChange(a.Index, e, results)
}

// recordLastChange stores the last event of an entry for the status.
func (s *Server) recordLastChange(index uint64, e fsm.Entry, results []fsm.Result) {
	for i, command := range slices.Backward(e.Commands) {
		if events := results[i].Events; len(events) > 0 {
			v := events[len(events)-1]
			s.lastChange.Store(&api.Change{
				Index:   index,
				Time:    time.UnixMilli(e.Time).UTC(),
				Op:      v.Op,
				Route:   string(v.Route),
				Context: string(v.Context),
				Replica: command.Replica,
				Detail:  v.Detail,
			})
			return
		}
	}
}

// onReset rebuilds the routing table after the state was replaced by a snapshot.
func (s *Server) onReset(a raftnode.Applied) {
	if s.proxy != nil {
		s.updateTable(a, nil)
		s.recentSettings.Note(a, true)
		s.admin.TokensChanged()
		s.eventLog.Reset(a.Index)
	}
}

var contextMessages = map[string]string{
	fsm.EventEnable: "context enabled", fsm.EventDisable: "context disabled", fsm.EventStop: "context stopped", fsm.EventRemove: "context removed",
}

// logEvent writes an event to the process log. docs/logging.md lists the messages and their keys.
func logEvent(log *slog.Logger, before *fsm.State, a raftnode.Applied, c *fsm.Command, v fsm.Event) {
	worker := func(more ...any) []any {
		return append([]any{"worker", string(v.Route), "source", c.Source, "via", c.Replica, "index", a.Index}, more...)
	}
	var message string
	var args []any
	switch v.Op {
	case fsm.EventConfig:
		message, args = "worker changed", worker("what", v.Detail)
		if n := a.State.Node(v.Route); n != nil && n.Since == a.State.Time() {
			message, args = "worker registered", worker("address", v.Detail)
		}
	case fsm.EventStatus:
		message, args = "worker changed", worker("what", v.Detail)
		n := before.Node(v.Route)
		wasInService := n != nil && !n.Resync && n.Load > 0
		if wasInService && c.Load > 0 && c.Origin == fsm.FromWorker {
			log.Debug(message, args...) // every worker can report a new load factor in every status interval
			return
		}
	case fsm.EventEnable, fsm.EventDisable, fsm.EventStop, fsm.EventRemove:
		if v.Op == fsm.EventRemove && v.Context == "" {
			message, args = "worker removed", worker()
			break
		}
		// Registrations produce thousands of these events in a burst, so this path does not
		// allocate.
		log.LogAttrs(context.Background(), slog.LevelInfo, contextMessages[v.Op],
			slog.String("worker", string(v.Route)), slog.String("context", string(v.Context)), slog.String("aliases", v.Detail), slog.Uint64("index", a.Index))
		return
	case fsm.EventEvict, fsm.EventDrop:
		message, args = "worker removed", worker("what", v.Detail)
	case fsm.EventExpire:
		message, args = "worker expired", worker("what", v.Detail)
	case fsm.EventDrain, fsm.EventHold:
		message, args = "hold set", []any{"worker", string(v.Route), "context", string(v.Context), "alias", v.Alias, "by", c.By, "reason", c.Reason, "index", a.Index}
	case fsm.EventRelease:
		message, args = "hold released", []any{"worker", string(v.Route), "context", string(v.Context), "alias", v.Alias, "by", c.By, "index", a.Index}
	case fsm.EventWeight:
		message, args = "weight set", []any{"worker", string(v.Route), "percent", c.WeightPercent(), "by", c.By, "reason", c.Reason, "index", a.Index}
	case fsm.EventToken:
		message, args = "token changed", []any{"what", v.Detail, "by", c.By, "index", a.Index}
	case fsm.EventOutage:
		log.Warn("outage started", "context", string(v.Context), "alias", v.Alias, "worker", string(v.Route), "what", v.Detail, "index", a.Index)
		return
	case fsm.EventRecover, fsm.EventForgetApp:
		message, args = "outage ended", []any{"context", string(v.Context), "alias", v.Alias, "worker", string(v.Route), "by", c.By, "what", v.Detail, "index", a.Index}
	case fsm.EventForgetHost:
		message, args = "host name forgotten", []any{"alias", v.Alias, "by", c.By, "reason", c.Reason, "index", a.Index}
	case fsm.EventCachePurge:
		message, args = "cache purged", []any{"what", v.Detail, "by", c.By, "index", a.Index}
	case fsm.EventRoll:
		message, args = "rolling deployment changed", []any{"context", string(v.Context), "alias", v.Alias, "what", v.Detail, "by", c.By, "index", a.Index}
	case fsm.EventLiveVersion:
		message, args = "live version changed", []any{"context", string(v.Context), "alias", v.Alias, "worker", string(v.Route), "what", v.Detail, "by", c.By, "index", a.Index}
	case fsm.EventRollout:
		message, args = "rollout changed", []any{"context", string(v.Context), "alias", v.Alias, "what", v.Detail, "by", c.By, "index", a.Index}
		if strings.HasPrefix(v.Detail, fsm.RolledBack) {
			log.Warn("rollout rolled back", args...)
			return
		}
	case fsm.EventMissing:
		log.Warn("over a limit", "worker", string(v.Route), "what", v.Detail, "index", a.Index)
		return
	case fsm.EventClock:
		log.Warn("time turned back", "what", v.Detail, "index", a.Index)
		return
	case fsm.EventSettings:
		message, args = "shared keys changed", []any{"what", v.Detail, "by", c.By, "via", c.Replica, "index", a.Index}
		if c.Reason != "" {
			args = append(args, "reason", c.Reason)
		}
	case fsm.EventSchema: // after this entry, older binaries cannot read the Raft log
		message, args = "log version raised", []any{"what", v.Detail, "index", a.Index}
	default:
		log.Debug("state changed", "op", v.Op, "worker", string(v.Route), "what", v.Detail, "index", a.Index)
		return
	}
	log.Info(message, args...)
}

// updateTable advances the routing table to the state after an entry. If results is nil, the state
// was replaced by a snapshot and the table is rebuilt.
func (s *Server) updateTable(a raftnode.Applied, results []fsm.Result) {
	l := &s.catchUp
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.isDone():
	case results == nil:
		s.keepExpiredWorkers(a, nil)
		s.rebuildTable(a)
	case a.Index > l.routed:
		s.keepExpiredWorkers(a, results)
		s.proxy.Apply(a.Index, a.State, results)
		l.routed = a.Index
	}
}

// keepExpiredWorkers keeps the next update of the routing table from removing workers that this
// replica still reaches.
func (s *Server) keepExpiredWorkers(a raftnode.Applied, results []fsm.Result) {
	for _, r := range s.expiries.ExpiredButReachable(s.proxy.Table(), a.State, results, s.replica.ExpireAfter()) {
		s.mcmp.KeepExpired(r)
	}
}

// rebuildTable rebuilds the routing table for a state. If the state is unchanged, it keeps the
// table, which preserves the worker messages that were applied locally without a leader.
// s.catchUp.mu must be held.
func (s *Server) rebuildTable(a raftnode.Applied) {
	if s.proxy.Table().State().Hash() == a.State.Hash() {
		s.proxy.Apply(a.Index, a.State, nil)
	} else {
		s.proxy.Reset(a.Index, a.State)
	}
	s.catchUp.routed = a.Index
}
