package incident

import (
	"slices"

	"github.com/quorate/quorate/internal/app/observation"
	"github.com/quorate/quorate/internal/base/counters"
	"github.com/quorate/quorate/internal/base/outcome"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// Counts describes a number of requests. Those that release 0.5.0 has recorded have the outcome
// Unknown and no latency, and have failed if their status was 5xx.
type Counts struct {
	Requests     uint64 `json:"requests"`
	Failed       uint64 `json:"failed"`        // see outcome.Kind.FailsUser
	ClientErrors uint64 `json:"client_errors"` // with a 4xx response
	Abandoned    uint64 `json:"abandoned"`     // whose clients disconnected before the response, however soon

	Outcomes  outcome.Counts         `json:"outcomes"`
	Latency   Latency                `json:"latency,omitzero"`
	Standouts []observation.Standout `json:"standouts,omitempty"`
	counters.Disruptions

	unknownAbandoned uint64 // the part of Abandoned whose outcome is unknown
}

// Latency describes how long the forwarded requests took.
type Latency struct {
	Slow    uint64                                  `json:"slow"`    // answered only after outcome.SlowAfter
	Buckets [len(counters.LatencyBounds) + 1]uint64 `json:"buckets"` // see counters.LatencyBounds
}

func countsOf(t *observation.Traffic) Counts {
	c := Counts{Requests: t.Requests, Failed: t.Outcomes.Sum(outcome.Kind.FailsUser), ClientErrors: t.ClientErrors, Abandoned: t.Abandoned,
		Outcomes: t.Outcomes, Latency: Latency{Slow: t.Slow}, Standouts: t.Standouts, Disruptions: t.Disruptions}
	copy(c.Latency.Buckets[:], t.Latency)
	if t.Outcomes.Total() == 0 && t.Requests > 0 {
		c.Outcomes[outcome.Unknown], c.Failed, c.unknownAbandoned = t.Requests, t.ServerErrors, t.Abandoned
	}
	return c
}

func (c *Counts) add(more Counts) {
	c.Requests += more.Requests
	c.Failed += more.Failed
	c.ClientErrors += more.ClientErrors
	c.Abandoned += more.Abandoned
	c.unknownAbandoned += more.unknownAbandoned
	c.Outcomes.Add(more.Outcomes)
	addDisruptions(&c.Disruptions, more.Disruptions)
	c.Latency.Slow += more.Latency.Slow
	for i, n := range more.Latency.Buckets {
		c.Latency.Buckets[i] += n
	}
	for _, s := range more.Standouts {
		i := slices.IndexFunc(c.Standouts, func(known observation.Standout) bool { return known.Worker == s.Worker })
		if i < 0 {
			c.Standouts = append(c.Standouts, s)
			continue
		}
		c.Standouts[i].Failed += s.Failed
		c.Standouts[i].Slow += s.Slow
		c.Standouts[i].SlowMillis += s.SlowMillis
	}
}

// confirmStandouts keeps the workers that account for much of a complete sum. On one replica and in
// one minute, a worker can stand out by chance.
func (c *Counts) confirmStandouts() {
	const minShare = 0.3
	failed := c.Outcomes.Sum(outcome.Kind.FailsUser)
	var confirmed []observation.Standout
	for _, s := range c.Standouts {
		// If no worker accepts a connection, the failure counts for whichever was tried last.
		own := s.Failed - min(s.Failed, c.Outcomes[outcome.NotConnected])
		if !isMany(own, failed, minShare) {
			s.Failed = 0
		}
		if !isMany(s.Slow, c.Latency.Slow, minShare) {
			s.Slow, s.SlowMillis = 0, 0
		}
		if s.Failed+s.Slow > 0 {
			confirmed = append(confirmed, s)
		}
	}
	slices.SortFunc(confirmed, func(x, y observation.Standout) int { return textfmt.Natural(x.Worker, y.Worker) })
	c.Standouts = confirmed
}

func share(part, whole uint64) float64 { return float64(part) / float64(max(whole, 1)) }

func isMany(part, whole uint64, minShare float64) bool {
	return part >= minErrors && share(part, whole) >= minShare
}

// symptom describes what is wrong with a minute's requests, or returns "".
func (c Counts) symptom(usualClientErrors float64, hasOutage bool) string {
	failed := c.Failed - c.Outcomes[outcome.Abandoned]
	gaveUp := c.Outcomes[outcome.Abandoned] + c.unknownAbandoned
	clientErrors := c.ClientErrors
	if hasOutage { // count only what the lack of a worker does not explain
		failed = c.Outcomes[outcome.WorkerError] + c.Outcomes[outcome.Incomplete] + c.Outcomes[outcome.ProxyError]
		gaveUp, clientErrors = 0, c.Outcomes[outcome.ClientError]
	}
	c.confirmStandouts()
	hasSlowWorker := slices.ContainsFunc(c.Standouts, func(s observation.Standout) bool { return s.Slow > 0 })
	switch {
	case isMany(failed, c.Requests, minFailedShare):
		return "many failed requests"
	case isMany(gaveUp, c.Requests, minAbandonedShare):
		return "many clients gave up before the response"
	case isMany(clientErrors, c.Requests, usualClientErrors+minClientErrorRise):
		return "many 4xx responses"
	case hasSlowWorker || isMany(c.Latency.Slow, c.Requests-c.Outcomes[outcome.Unknown], minSlowShare):
		return "many slow responses"
	}
	return ""
}
