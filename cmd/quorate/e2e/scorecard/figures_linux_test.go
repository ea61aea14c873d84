//go:build check

package scorecard

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/testutil/loadgen"
	"github.com/quorate/quorate/internal/testutil/scoring"
)

const (
	// slowResponse is the time from which a response counts as slow.
	slowResponse = 2 * time.Second
	// finalPeriod is the end of an event in which no request may fail. Each shopper sends one in it.
	finalPeriod = visitInterval
)

// figures evaluates what the column's clients have seen of an event that ended at the given time.
func (c *column) figures(s *shop, ended time.Time) scoring.Figures {
	records := c.records()
	f := scoring.Figures{Requests: len(records), LostSessions: s.countLostSessions(records)}
	for _, r := range records {
		isWrongSite := s.isFromWrongSite(r)
		if isWrongSite {
			f.WrongSite++
		}
		switch {
		case r.IsFailed() || isWrongSite:
			f.Failed++
			f.Recovery = max(f.Recovery, r.Sent.Sub(s.repaired))
			f.IsUnrecovered = ended.Sub(r.Sent) < finalPeriod
		case r.Took > slowResponse:
			f.Slow++
		}
	}
	for _, w := range c.webSockets {
		if w.isDropped {
			f.WebSockets++
		}
	}
	return f
}

func (s *shop) isFromWrongSite(r loadgen.Record) bool {
	return r.Request.Host == shopSite && r.Worker != "" && s.findWorker(r.Worker) == nil
}

// countLostSessions counts the sessions that another worker has served while their own still had them.
func (s *shop) countLostSessions(records loadgen.Records) int {
	created := map[string]time.Time{} // the shoppers' sessions are older than all records
	lost := map[string]bool{}
	for _, r := range records {
		if r.NewSession != "" {
			created[r.NewSession] = r.Sent
		}
		_, route, _ := strings.Cut(r.Session, ".")
		owner := s.findWorker(route)
		hasMoved := r.IsServed() && owner != nil && r.Worker != route
		if hasMoved && owner.hasKeptSessions(period{created[r.Session], r.Sent.Add(r.Took)}) {
			lost[r.Session] = true
		}
	}
	return len(lost)
}

// describeFailures returns a line for the first and the last failed request, for the log.
func (c *column) describeFailures(repaired time.Time) (text string) {
	failed := c.records().Failed()
	for i, r := range failed {
		if i == 0 || i == len(failed)-1 {
			text += fmt.Sprintf("\n%+.1f s: %.330s", r.Sent.Sub(repaired).Seconds(), strings.Join(strings.Fields(r.String()), " "))
		}
	}
	return text
}
