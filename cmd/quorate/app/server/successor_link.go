package server

import (
	"context"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/quorate/quorate/cmd/quorate/app/handover"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy"
)

const (
	// useInterval is how often an old process reports what it uses. While a request waits for approval, it is
	// askInterval, because the successor checks its limits only after a report.
	useInterval = 100 * time.Millisecond
	askInterval = 10 * time.Millisecond

	countersInterval = time.Second
)

// A successorLink carries the reports of an old process to the newest one.
type successorLink struct {
	*handover.Link
	s     *Server
	ready handover.Ready

	serving        context.Context // done once the successor has sent Serving
	confirmServing context.CancelFunc

	mu     sync.Mutex    // keeps the reports in order
	wake   chan struct{} // see reportSoon
	totals handover.Totals
}

func newSuccessorLink(s *Server, link *handover.Link) *successorLink {
	l := &successorLink{Link: link, s: s, wake: make(chan struct{}, 1)}
	l.serving, l.confirmServing = context.WithCancel(context.Background())
	return l
}

// sendStart lets the successor open its components. Its first scrape already has this process's counts.
func (l *successorLink) sendStart(start handover.Start) {
	start.InFlight = l.s.proxy.Table().Uses()
	start.Ejections = l.s.proxy.Table().Ejections()
	start.LastResorts = l.s.proxy.Table().LastResorts()
	m := handover.Message{Start: &start}
	m.Counters, l.totals = l.countersIncrease()
	l.report(m)
}

// report adds what this process uses to a message, and sends it. It reports whether a request waits for approval.
func (l *successorLink) report(m handover.Message) (isAsking bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m.InFlight = new(l.s.proxy.Table().Uses())
	m.Report = &handover.Report{Clients: l.s.proxy.Clients(), Slots: l.s.concurrency.Holdings()}
	l.Send(m)
	return m.Report.Slots.HasAsks()
}

// reportUse sends reports until ctx is canceled.
func (l *successorLink) reportUse(ctx context.Context) {
	for ctx.Err() == nil {
		interval := useInterval
		if l.report(handover.Message{}) {
			interval = askInterval
		}
		select {
		case <-ctx.Done():
		case <-l.wake:
		case <-time.After(interval):
		}
	}
}

// reportSoon makes reportUse send the next report now. It does not block.
func (l *successorLink) reportSoon() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// reportCounters sends the increase of the traffic counters until ctx is canceled. Gathering them is expensive,
// so it does nothing while no request or connection ends.
func (l *successorLink) reportCounters(ctx context.Context) {
	var last *proxy.Stats
	for range syncutil.Every(ctx, countersInterval) {
		if now := l.s.proxy.Stats(); last == nil || now != *last {
			last = &now
			l.sendCounters()
		}
	}
}

// sendCounters sends what the traffic counters have gained since the last call. Calls must not overlap.
func (l *successorLink) sendCounters() {
	if increase, totals := l.countersIncrease(); l.Send(handover.Message{Counters: increase}) {
		l.totals = totals
	}
}

func (l *successorLink) countersIncrease() ([]*dto.MetricFamily, handover.Totals) {
	families, err := l.s.old.counters.Include(l.s.trafficMetrics).Gather()
	if err != nil { // the next call includes the increase
		return nil, l.totals
	}
	return l.totals.Increase(families)
}
