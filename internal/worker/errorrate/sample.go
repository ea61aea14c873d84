package errorrate

import "github.com/quorate/quorate/internal/worker/outcome"

// A Sample counts requests by what they say about their application. Judge and the shipped alert read
// the same samples. Refusals and files are in none, so that they cannot hide an outage.
type Sample struct {
	OK, Failed uint64
	Undecided  uint64 // abandoned requests, which can be long polls
}

func (s Sample) total() uint64 { return s.OK + s.Failed + s.Undecided }

func (s Sample) plus(t Sample) Sample {
	return Sample{s.OK + t.OK, s.Failed + t.Failed, s.Undecided + t.Undecided}
}

func sampleOf(c outcome.Counts) Sample {
	abandoned := c[outcome.Abandoned]
	return Sample{OK: c.Sum(outcome.Kind.IsAnswered), Failed: c.Sum(outcome.Kind.FailsUser) - abandoned, Undecided: abandoned}
}

// SamplesOf divides requests into the primary ones and the rest. A 4xx response belongs to the rest,
// because a scanner gets it from a broken application too. A failure that a rule excuses is OK.
func SamplesOf(c *outcome.Classified) (primary, background Sample) {
	own, excused := c.Primary(), c.Excused()
	rest := c.Background
	rest.Add(c.Exempt.Since(excused))
	rest[outcome.Served] += excused.Total()
	rest[outcome.ClientError] += own[outcome.ClientError]
	own[outcome.ClientError] = 0
	return sampleOf(own), sampleOf(rest)
}
