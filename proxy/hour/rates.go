package hour

import (
	"math"
	"math/bits"
	"time"
)

// Durations are counted in logarithmic buckets, four per doubling, from 8 µs to two minutes. The
// first and last buckets also count the durations outside that range.
const (
	buckets = 4 * 24
	unit    = 2048 // in nanoseconds; the first bucket starts at 4*unit, about 8 µs
)

func bucketOf(took time.Duration) int {
	units := uint64(max(took, 0)) / unit
	if units < 4 {
		return 0
	}
	doublings := bits.Len64(units) - 3
	return min(4*doublings+int(units>>doublings)-4, buckets-1)
}

// lowerBound returns the lower bound of a bucket in seconds, which is also the upper bound of the
// previous bucket.
func lowerBound(bucket int) float64 {
	return float64(int64(unit*(4+bucket%4))<<(bucket/4)) / float64(time.Second)
}

// A Rate summarizes the traffic of one 15-second step.
type Rate struct {
	Requests, Errors float64 // per second
	P50, P99         float64 // latency in seconds; 0 if there were no requests
	Partial          bool    // some replica has no data for the step
}

// Rates merges the reports of several replicas into one Rate for each step of the last hour, oldest
// first. Request and error rates are summed, and quantiles are computed over all requests. A
// replica contributes nothing to the steps before its start.
func Rates(reports ...*Report) []Rate {
	rates := make([]Rate, Steps)
	for i := range rates {
		var sum stepTotal
		partial := false
		for _, r := range reports {
			if i < len(r.Steps) && !r.Steps[i].Missing {
				sum.add(&r.Steps[i])
			} else {
				partial = true
			}
		}
		rates[Steps-1-i] = sum.rate()
		rates[Steps-1-i].Partial = partial
	}
	return rates
}

// stepTotal is the sum of one step across replicas.
type stepTotal struct {
	errors, tunnels uint64
	timed           uint64 // the total number of requests in the latency histogram below
	times           [buckets]uint64
}

func (t *stepTotal) add(s *Step) {
	for i, n := range s.Times {
		t.times[i] += uint64(n)
		t.timed += uint64(n)
	}
	t.tunnels += uint64(s.Tunnels)
	t.errors += uint64(s.Errors)
}

func (t *stepTotal) rate() Rate {
	return Rate{
		Requests: round(float64(t.timed+t.tunnels)/Every.Seconds(), 1e3),
		Errors:   round(float64(t.errors)/Every.Seconds(), 1e3),
		P50:      round(t.quantile(0.5), 1e6),
		P99:      round(t.quantile(0.99), 1e6),
	}
}

// quantile estimates a latency quantile in seconds. The result lies in the correct bucket, so it is
// off by at most 25%.
func (t *stepTotal) quantile(share float64) float64 {
	left := share * float64(t.timed)
	for i, n := range t.times {
		if n > 0 && left <= float64(n) {
			return lowerBound(i) + (lowerBound(i+1)-lowerBound(i))*left/float64(n)
		}
		left -= float64(n)
	}
	return 0
}

// round rounds v to a multiple of 1/parts, which keeps API responses short.
func round(v, parts float64) float64 { return math.Round(v*parts) / parts }
