//go:build check

package scorecard

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/scoring"
)

const (
	// slowResponse is the time from which a response counts as slow.
	slowResponse = 2 * time.Second
	// finalPeriod is the end of an event in which no request may fail. Each shopper sends one in it.
	finalPeriod = visitInterval
	// releaseTime is how long a load balancer may need to serve a waiting request after its worker's return.
	releaseTime = 2 * time.Second
	// lastingOutage is the time from which an outage counts as lasting.
	lastingOutage = 30 * time.Second
)

// figures evaluates what the column's clients have seen of an event that ended at the given time.
func (c *column) figures(s *shop, ended time.Time) scoring.Figures {
	records := c.records()
	f := scoring.Figures{Requests: len(records), LostSessions: len(s.sessionLosses(records))}
	for _, r := range records {
		isWrongSite := s.isFromWrongSite(r)
		if isWrongSite {
			f.WrongSite++
		}
		switch {
		case r.IsFailed() || isWrongSite:
			f.Failed++
			if s.isAvoidable(r) {
				f.Avoidable++
			}
			if !s.event.isLasting {
				f.Recovery = max(f.Recovery, r.Sent.Sub(s.repaired))
				f.IsUnrecovered = ended.Sub(r.Sent) < finalPeriod
			}
		case isSlow(r):
			f.Slow++
		}
	}
	if s.event.isLasting {
		lost := s.workers[0].sessionEnds[0].to
		f.FailureTime = records.Between(lost.Add(lastingOutage), ended).Failed().Slowest()
		if f.FailureTime == 0 {
			s.t.Errorf("%s has failed no request late in the outage", c.name)
		}
	}
	for _, w := range c.webSockets {
		if w.isDropped {
			f.WebSockets++
		}
	}
	return f
}

// isAvoidable reports whether a load balancer could have saved a failed request by waiting. There are two
// exceptions. A POST whose connection to the worker has broken must not be repeated, and so gets 502 at
// once. And a client can give up before the worker is back, because a busy host delays a JVM's start.
func (s *shop) isAvoidable(r loadgen.Record) bool {
	if r.IsTimeout() {
		deadline := r.Sent.Add(patience - releaseTime)
		return deadline.After(s.repaired) && deadline.After(s.registered)
	}
	isInterrupted := r.Status == http.StatusBadGateway && !isSlow(r) && r.Sent.Before(s.repaired)
	return r.Request.Method != http.MethodPost || !isInterrupted
}

func (s *shop) isFromWrongSite(r loadgen.Record) bool {
	return r.Request.Host == shopSite && r.Worker != "" && s.findWorker(r.Worker) == nil
}

// sessionLosses returns, for each lost session, the first request that another worker has served while
// the session's own still had it.
func (s *shop) sessionLosses(records loadgen.Records) (losses loadgen.Records) {
	created := map[string]time.Time{} // the shoppers' sessions are older than all records
	lost := map[string]bool{}
	for _, r := range records {
		if r.NewSession != "" {
			created[r.NewSession] = r.Sent
		}
		_, route, _ := strings.Cut(r.Session, ".")
		owner := s.findWorker(route)
		hasMoved := r.IsServed() && owner != nil && r.Worker != route
		if hasMoved && !lost[r.Session] && owner.hasKeptSessions(period{created[r.Session], r.Sent.Add(r.Took)}) {
			lost[r.Session] = true
			losses = append(losses, r)
		}
	}
	return losses
}

// describeHarm returns a line for the first and the last request of each kind of harm, for the log.
func (c *column) describeHarm(s *shop) (text string) {
	describe := func(kind string, records loadgen.Records) {
		for i, r := range records {
			if i == 0 || i == len(records)-1 {
				line := strings.Join(strings.Fields(r.String()), " ")
				text += fmt.Sprintf("\n%s at %+.1f s: %.300s", kind, r.Sent.Sub(s.repaired).Seconds(), line)
			}
		}
	}
	records := c.records()
	describe("failed", records.Failed())
	if s.event.goals.NoAvoidableFailures {
		describe("avoidable", records.Failed().Where(s.isAvoidable))
	}
	describe("slow", records.Served().Where(isSlow))
	describe("lost", s.sessionLosses(records))
	return text
}

func isSlow(r loadgen.Record) bool { return r.Took > slowResponse }
