package incident

import (
	"slices"

	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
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

	unknownAbandoned   uint64         // the part of Abandoned whose outcome is unknown
	background, exempt outcome.Counts // the parts of Outcomes in these classes
}

// Latency describes how long the forwarded requests took.
type Latency struct {
	Slow    uint64                                  `json:"slow"`    // answered only after outcome.SlowAfter
	Buckets [len(counters.LatencyBounds) + 1]uint64 `json:"buckets"` // see counters.LatencyBounds
}

func countsOf(t *observation.Traffic) Counts {
	c := Counts{Requests: t.Requests, Failed: t.Outcomes.Sum(outcome.Kind.FailsUser), ClientErrors: t.ClientErrors, Abandoned: t.Abandoned,
		Outcomes: t.Outcomes, Latency: Latency{Slow: t.Slow}, Standouts: t.Standouts, Disruptions: t.Disruptions,
		background: t.Background, exempt: t.Exempt}
	copy(c.Latency.Buckets[:], t.Latency)
	if t.Outcomes.Total() == 0 && t.Requests > 0 {
		c.Outcomes[outcome.Unknown] = t.Requests
		c.Failed = t.ServerErrors
		c.unknownAbandoned = t.Abandoned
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
	c.background.Add(more.background)
	c.exempt.Add(more.exempt)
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

// judge returns the verdict on a minute's requests. During an outage, it counts only the failures that
// the lack of a worker does not explain.
func (c *Counts) judge(hasOutage bool) errorrate.Verdict {
	m := errorrate.Minute{Requests: outcome.Classified{All: c.Outcomes, Background: c.background, Exempt: c.exempt}}
	unknown := &m.Unclassified
	if !hasOutage {
		unknown.Failed = c.Failed - c.Outcomes.Sum(outcome.Kind.FailsUser)
		unknown.Undecided = c.unknownAbandoned
	}
	unknown.OK = c.Outcomes[outcome.Unknown] - min(c.Outcomes[outcome.Unknown], unknown.Failed+unknown.Undecided)
	for kind := range outcome.NumKinds {
		hasOtherCause := kind == outcome.WorkerError || kind == outcome.Incomplete || kind == outcome.ProxyError
		if hasOutage && kind.FailsUser() && !hasOtherCause {
			m.Requests.Move(kind, outcome.Served)
		}
	}
	return errorrate.Judge(&m)
}

// symptom describes what is wrong with a minute's requests, or returns "".
func (c Counts) symptom(usualClientErrors float64, hasOutage bool) string {
	verdict, clientErrors := c.judge(hasOutage), c.ClientErrors
	if hasOutage { // count only what the lack of a worker does not explain
		clientErrors = c.Outcomes[outcome.ClientError]
	}
	c.confirmStandouts()
	hasSlowWorker := slices.ContainsFunc(c.Standouts, func(s observation.Standout) bool { return s.Slow > 0 })
	switch {
	case verdict.Level != errorrate.Fine && (verdict.Cause == outcome.Abandoned || verdict.Cause == outcome.Hung):
		return "many clients gave up before the response"
	case verdict.Level != errorrate.Fine:
		return "many failed requests"
	case isMany(clientErrors, c.Requests, usualClientErrors+minClientErrorRise):
		return "many 4xx responses"
	case hasSlowWorker || isMany(c.Latency.Slow, c.Requests-c.Outcomes[outcome.Unknown], minSlowShare):
		return "many slow responses"
	}
	return ""
}
