package tally

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/internal/counters"
)

// A Histogram is a sharded histogram of durations. Each shard holds the sum in nanoseconds, one
// word per bound and an overflow bucket, so 14 bounds fill one 128-byte line.
type Histogram struct {
	cells  cells
	bounds []time.Duration
	upper  []float64 // the bounds in seconds, as passed to NewHistogram
	sum    counters.DurationSum
}

// NewHistogram returns a histogram with the given number of shards, rounded up to a power of two.
// bounds are the buckets' inclusive upper bounds in seconds. Like Prometheus, it panics unless they
// are positive and ascending.
func NewHistogram(shards int, bounds ...float64) *Histogram {
	h := &Histogram{cells: newCells(shards, len(bounds)+2), upper: slices.Clone(bounds)}
	last := time.Duration(0)
	for _, b := range bounds {
		d := time.Duration(b*float64(time.Second) + 0.5)
		if d <= last {
			panic(fmt.Sprintf("tally: bounds %v: not positive and ascending", bounds))
		}
		h.bounds, last = append(h.bounds, d), d
	}
	return h
}

// Observe records d in a shard, which can be any int. A negative duration counts as 0, so that the
// sum never decreases if the clock is set back.
func (h *Histogram) Observe(shard int, d time.Duration) {
	d = max(d, 0)
	words := h.cells.shardWords(shard)
	bucket := 1 // buckets start at index 1, because words[0] holds the sum
	// Most requests are fast, so a linear search ends early.
	for _, b := range h.bounds {
		if d <= b {
			break
		}
		bucket++
	}
	words[bucket].Add(1)
	words[0].Add(int64(d))
}

// Value returns the number of observations, their sum, and the cumulative count for each bound.
// Unlike that of Metric, the sum wraps around at 292 years.
func (h *Histogram) Value() (count uint64, sum time.Duration, upTo []uint64) {
	upTo = make([]uint64, len(h.bounds))
	for i := range upTo {
		count += uint64(h.cells.sum(1 + i))
		upTo[i] = count
	}
	count += uint64(h.cells.sum(1 + len(h.bounds)))
	return count, time.Duration(h.cells.sum(0)), upTo
}

// Metric returns the histogram as a Prometheus metric, in seconds. It panics if labels do not match
// d.
func (h *Histogram) Metric(d *prometheus.Desc, labels ...string) prometheus.Metric {
	count, _, upTo := h.Value()
	seconds := h.sum.Seconds(func() int64 { return h.cells.sum(0) })
	buckets := make(map[float64]uint64, len(upTo))
	for i, n := range upTo {
		buckets[h.upper[i]] = n
	}
	return prometheus.MustNewConstHistogram(d, count, seconds, buckets, labels...)
}
