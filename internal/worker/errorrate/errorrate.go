// Package errorrate judges applications by their failed requests, and compares error rates for outlier
// detection and rollouts.
package errorrate

import "math"

// Counts holds a number of requests and how many of them failed. The numbers are fractional after
// they have been weighted.
type Counts struct {
	Requests float64 `json:"n,omitempty"`
	Failures float64 `json:"f,omitempty"`
}

// Plus returns the sum of c and d.
func (c Counts) Plus(d Counts) Counts {
	return Counts{c.Requests + d.Requests, c.Failures + d.Failures}
}

// Times returns c with the weight k.
func (c Counts) Times(k float64) Counts { return Counts{c.Requests * k, c.Failures * k} }

// Rate returns the fraction of the requests that failed, or 0 if there are none.
func (c Counts) Rate() float64 {
	if c.Requests <= 0 {
		return 0
	}
	return min(max(c.Failures/c.Requests, 0), 1)
}

// logLikelihood returns the log-likelihood of the counts at their own error rate.
func (c Counts) logLikelihood() float64 {
	p := c.Rate()
	if p == 0 || p == 1 {
		return 0
	}
	return c.Requests * (p*math.Log(p) + (1-p)*math.Log(1-p))
}

const (
	// MinFailures is the number of failures below which no error rate counts as higher.
	MinFailures = 5
	// minSignificance is the G statistic above which two error rates differ, with p of about 0.0001.
	minSignificance = 15
)

// Exceeds reports whether the error rate of c is higher than that of the reference, and chance does
// not explain the difference. The more comparisons the caller makes, the more evidence is needed.
func (c Counts) Exceeds(reference Counts, comparisons float64) bool {
	g := 2 * (c.logLikelihood() + reference.logLikelihood() - c.Plus(reference).logLikelihood())
	return c.Failures >= MinFailures && c.Rate() > reference.Rate() && g >= minSignificance+2*math.Log(comparisons)
}
