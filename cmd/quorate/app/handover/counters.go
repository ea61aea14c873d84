package handover

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// Only the newest process serves metrics. An old process sends it the increase of its traffic counters, which
// include those that it has inherited itself. The counters thus continue across restarts, and count each
// request once. Histograms and summaries are treated as several counters, and gauges are left out.

// seriesRetention is how long a series that only old processes have outlasts its last increase. That is as
// long as the series of an application outlast it.
const seriesRetention = 80 * time.Second

// Counters holds the sums of what old processes have counted. It is safe for concurrent use.
type Counters struct {
	gathering sync.Mutex // keeps the values of this process in order

	mu     sync.Mutex
	series map[string]*inheritedSeries // by seriesKey
}

type inheritedSeries struct {
	family    *dto.MetricFamily // without metrics
	metric    *dto.Metric       // for the labels and the bounds
	values    []float64
	increased time.Time
	own       []float64 // the last values of this process's series; nil if there was none
}

// Add adds the Counters of a message.
func (c *Counters) Add(increase []*dto.MetricFamily) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.series == nil {
		c.series = map[string]*inheritedSeries{}
	}
	for _, family := range increase {
		empty := withoutMetrics(family)
		for _, m := range family.Metric {
			key, values := seriesKey(family, m), valuesOf(m)
			s := c.series[key]
			if s == nil {
				s = &inheritedSeries{family: empty, metric: m, values: make([]float64, len(values))}
				c.series[key] = s
			}
			s.values, s.increased = addValues(s.values, values, 1), time.Now()
		}
	}
}

// Include returns a Gatherer that adds the inherited counts to the metrics of this process, among which must
// be all that old processes send.
func (c *Counters) Include(own prometheus.Gatherer) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		c.gathering.Lock()
		defer c.gathering.Unlock()
		families, err := own.Gather()
		if err != nil {
			return families, err
		}
		return c.addTo(families), nil
	})
}

// addTo adds the inherited series. It forgets one whose counterpart in this process has ended or started again,
// as when a worker is removed, because Prometheus takes all that remains after a decrease for an increase.
func (c *Counters) addTo(families []*dto.MetricFamily) []*dto.MetricFamily {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.series) == 0 {
		return families
	}
	byName, isAdded := map[string]*dto.MetricFamily{}, map[string]bool{}
	for _, family := range families {
		byName[family.GetName()] = family
		for i, m := range family.Metric {
			key, own := seriesKey(family, m), valuesOf(m)
			if s := c.series[key]; s != nil && own != nil && !hasStartedAgain(s.own, own) {
				family.Metric[i] = withValues(m, addValues(own, s.values, 1))
				s.own, isAdded[key] = own, true
			} else if s != nil {
				delete(c.series, key)
			}
		}
	}
	for key, s := range c.series {
		if isAdded[key] {
			continue
		}
		family := byName[s.family.GetName()]
		if s.own != nil || time.Since(s.increased) > seriesRetention || (family != nil && !isCompatible(family, s)) {
			delete(c.series, key)
			continue
		}
		if family == nil {
			family = withoutMetrics(s.family)
			byName[family.GetName()], families = family, append(families, family)
		}
		family.Metric = append(family.Metric, withValues(s.metric, s.values))
	}
	slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return families
}

// isCompatible reports whether a series, which can come from another release, has the form of those in a family.
func isCompatible(family *dto.MetricFamily, s *inheritedSeries) bool {
	return formOf(family, family.Metric[0]) == formOf(s.family, s.metric)
}

// Totals are the values of the counters that a process has sent so far. nil means none.
type Totals map[string][]float64

// Increase returns the Counters for a message, and the totals once it has been sent.
func (sent Totals) Increase(now []*dto.MetricFamily) (increase []*dto.MetricFamily, next Totals) {
	next = Totals{}
	for _, family := range now {
		changed := withoutMetrics(family)
		for _, m := range family.Metric {
			key, values := seriesKey(family, m), valuesOf(m)
			if values == nil {
				continue
			}
			next[key] = values
			if before := sent[key]; before != nil && !hasStartedAgain(before, values) {
				values = addValues(values, before, -1)
			}
			if slices.ContainsFunc(values, func(v float64) bool { return v != 0 }) {
				changed.Metric = append(changed.Metric, withValues(m, values))
			}
		}
		if len(changed.Metric) > 0 {
			increase = append(increase, changed)
		}
	}
	return increase, next
}

func hasStartedAgain(before, now []float64) bool { return before != nil && now[0] < before[0] }

func withoutMetrics(family *dto.MetricFamily) *dto.MetricFamily {
	return &dto.MetricFamily{Name: family.Name, Help: family.Help, Type: family.Type}
}

// seriesKey identifies a series. Those with the same key have the same number of values.
func seriesKey(family *dto.MetricFamily, m *dto.Metric) string {
	key := formOf(family, m)
	for _, label := range m.Label {
		key += "\xff" + label.GetValue()
	}
	return key
}

// formOf describes the name, the type, the label names and the buckets of a series.
func formOf(family *dto.MetricFamily, m *dto.Metric) string {
	form := fmt.Append(nil, family.GetName(), int(family.GetType()))
	for _, label := range m.Label {
		form = append(append(form, ' '), label.GetName()...)
	}
	for _, bucket := range m.Histogram.GetBucket() {
		form = fmt.Append(form, " ", bucket.GetUpperBound())
	}
	return string(form)
}

// valuesOf returns the numbers of a metric that only grow, starting with its count. It returns nil for a gauge.
func valuesOf(m *dto.Metric) []float64 {
	switch {
	case m.Counter != nil:
		return []float64{m.Counter.GetValue()}
	case m.Summary != nil:
		return []float64{float64(m.Summary.GetSampleCount()), m.Summary.GetSampleSum()}
	case m.Histogram != nil:
		values := []float64{float64(m.Histogram.GetSampleCount()), m.Histogram.GetSampleSum()}
		for _, bucket := range m.Histogram.Bucket {
			values = append(values, float64(bucket.GetCumulativeCount()))
		}
		return values
	}
	return nil
}

// withValues is the inverse of valuesOf. It returns a new metric with the labels and the buckets of m.
func withValues(m *dto.Metric, values []float64) *dto.Metric {
	out := &dto.Metric{Label: m.Label}
	switch {
	case m.Counter != nil:
		out.Counter = &dto.Counter{Value: new(values[0])}
	case m.Summary != nil:
		out.Summary = &dto.Summary{SampleCount: new(uint64(values[0])), SampleSum: new(values[1])}
	case m.Histogram != nil:
		out.Histogram = &dto.Histogram{SampleCount: new(uint64(values[0])), SampleSum: new(values[1])}
		for i, bucket := range m.Histogram.Bucket {
			out.Histogram.Bucket = append(out.Histogram.Bucket, &dto.Bucket{UpperBound: bucket.UpperBound, CumulativeCount: new(uint64(values[2+i]))})
		}
	}
	return out
}

// addValues returns a + factor × b.
func addValues(a, b []float64, factor float64) []float64 {
	sum := slices.Clone(a)
	for i := range sum {
		sum[i] += factor * b[i]
	}
	return sum
}
