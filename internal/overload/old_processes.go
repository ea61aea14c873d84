package overload

import (
	"context"
	"slices"
	"time"
)

// After a restart in place, the newest process owns the replica's share of each limit. Old processes
// report the slots that they hold, and the newest process takes as many from its own queues.
//
// An old process still starts some requests: those in its queues, and the last one of each keep-alive
// connection. Such a request takes a slot as usual, and then waits until the newest process approves it.
// From the report on, that process counts the slot as taken, so it is next in line. It approves the
// request as soon as the limits are kept. The two processes therefore never use the same slot.

// Holdings are the slots that a process holds, by application. They pass between releases.
type Holdings map[string]Holding

// A Holding describes the slots of one application.
type Holding struct {
	Slots map[string]int `json:"slots"`          // by worker, including those of Asks
	Asks  []Ask          `json:"asks,omitempty"` // the oldest comes first
}

// An Ask is a request that holds a slot, and waits for approval.
type Ask struct {
	ID     uint64 `json:"id"`
	Worker string `json:"worker"`
}

// HasAsks reports whether any request waits for approval.
func (h Holdings) HasAsks() bool {
	for _, holding := range h {
		if len(holding.Asks) > 0 {
			return true
		}
	}
	return false
}

// A Holder is an old process, as the newest one knows it.
type Holder struct {
	Holdings Holdings `json:"holdings,omitempty"`
	Approved []uint64 `json:"approved,omitempty"` // the asks in Holdings that may proceed; see Inherit
}

type pendingAsk struct {
	Ask
	approved chan struct{}
}

type approver struct {
	exists context.Context
	notify func()
}

// Holdings returns the slots that this process holds, including inherited ones.
func (s *Applications) Holdings() Holdings {
	all := Holdings{}
	for _, a := range s.current.Load().list {
		h := Holding{Slots: map[string]int{}}
		a.mu.Lock()
		for worker, l := range a.workers {
			if l.active > 0 {
				h.Slots[worker] = l.active
			}
		}
		for _, ask := range a.asks {
			h.Asks = append(h.Asks, ask.Ask)
		}
		a.mu.Unlock()
		if len(h.Slots)+len(h.Asks) > 0 {
			all[a.name] = h
		}
	}
	return all
}

// RequireApproval makes requests wait in AwaitApproval until ctx is done. Each calls notify, which must not
// block, once it is part of the Holdings.
func (s *Applications) RequireApproval(ctx context.Context, notify func()) {
	s.approver.Store(&approver{ctx, notify})
}

// AwaitApproval reports whether a request that has acquired its slots for a worker may use them. It blocks
// only after RequireApproval, and at most for the timeout.
func (a *Application) AwaitApproval(worker string, timeout time.Duration) bool {
	by := a.set.approver.Load()
	if by == nil {
		return true
	}
	ask := pendingAsk{Ask{a.set.lastAsk.Add(1), worker}, make(chan struct{})}
	a.mu.Lock()
	a.asks = append(a.asks, ask)
	a.mu.Unlock()
	by.notify()
	isApproved := true
	select {
	case <-ask.approved:
	case <-by.exists.Done():
	case <-time.After(timeout):
		isApproved = false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asks = slices.DeleteFunc(a.asks, func(other pendingAsk) bool { return other.ID == ask.ID })
	return isApproved
}

// Approve lets the requests with the IDs proceed. It ignores those that no longer wait.
func (s *Applications) Approve(ids []uint64) {
	for _, a := range s.current.Load().list {
		a.mu.Lock()
		a.asks = slices.DeleteFunc(a.asks, func(ask pendingAsk) bool {
			isApproved := slices.Contains(ids, ask.ID)
			if isApproved {
				close(ask.approved)
			}
			return isApproved
		})
		a.mu.Unlock()
	}
}

// Inherit replaces the slots that are taken for old processes, and updates each holder's Approved. Calls
// must not overlap.
func (s *Applications) Inherit(holders []*Holder) {
	slots, waiting := map[string]map[string]int{}, map[string][]holderAsk{}
	for _, holder := range holders {
		earlier := holder.Approved
		holder.Approved = nil
		for name, h := range holder.Holdings {
			if slots[name] == nil {
				slots[name] = map[string]int{}
			}
			for worker, n := range h.Slots {
				slots[name][worker] += n
			}
			for _, ask := range h.Asks {
				if slices.Contains(earlier, ask.ID) {
					holder.Approved = append(holder.Approved, ask.ID)
				} else {
					waiting[name] = append(waiting[name], holderAsk{holder, ask})
				}
			}
		}
	}
	current := s.current.Load()
	for _, a := range current.list {
		a.inherit(slots[a.name])
	}
	for name, asks := range waiting {
		if a := current.byName[name]; a != nil { // otherwise the limit has been lifted
			asks = a.selectFitting(asks)
		}
		for _, ask := range asks {
			ask.holder.Approved = append(ask.holder.Approved, ask.ID)
		}
	}
}

type holderAsk struct {
	holder *Holder
	Ask
}

// inherit holds the given number of slots of each worker, even beyond the limits. It takes slots before it
// frees any, so that a waiting request gets none that has only moved to another worker.
func (a *Application) inherit(slots map[string]int) {
	var surplus []*Ticket
	next := map[string][]*Ticket{}
	a.mu.Lock()
	for worker, n := range slots {
		tickets := a.inherited[worker]
		for len(tickets) < n {
			t := &Ticket{queue: &a.Queue}
			a.attach(t, a.limitOf(worker), true)
			a.takeWorker(t)
			a.takeTotal(t)
			tickets = append(tickets, t)
		}
		next[worker] = tickets[:n:n]
	}
	for worker, tickets := range a.inherited {
		surplus = append(surplus, tickets[min(len(tickets), slots[worker]):]...)
	}
	a.inherited = next
	a.mu.Unlock()
	for _, t := range surplus {
		t.Release()
	}
}

// selectFitting returns the asks that can run besides the running requests. All asks are counted as used slots.
func (a *Application) selectFitting(asks []holderAsk) (fitting []holderAsk) {
	a.mu.Lock()
	defer a.mu.Unlock()
	waiting := map[*limit]int{&a.total: len(asks)}
	for _, ask := range asks {
		waiting[a.limitOf(ask.Worker)]++
	}
	hasRoom := func(l *limit) bool { return l.size == 0 || l.used-waiting[l] < l.size }
	for _, ask := range asks {
		if worker := a.limitOf(ask.Worker); hasRoom(&a.total) && hasRoom(worker) {
			waiting[&a.total]--
			waiting[worker]--
			fitting = append(fitting, ask)
		}
	}
	return fitting
}
