package proxy

import (
	"cmp"
	"slices"
	"strconv"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/tally"
)

var descContext = newDesc("context_request_duration_seconds", "Time from receiving the request headers to the end of the response, for requests forwarded to a worker.", "context", "host", "code")

var (
	descAppRequests = newDesc("application_requests_total", "Requests to the application, including those that the replica has answered itself.", "context", "host", "code")
	descAppOutcomes = newDesc("application_outcomes_total", "Requests to the application by how they ended, and whether that is a failure.", "context", "host", "outcome", "failed")
	descAppJudged   = newDesc("application_judged_requests_total", "Requests to the application by what they say about it: ok, failed, or undecided if they can be long polls.", "context", "host", "class", "result")
	descAppDuration = newDesc("application_request_duration_seconds", "Latency of the application's forwarded requests, unless a rule exempts them.", "context", "host")
)

// Each application adds Prometheus series. The paths beyond maxContexts share one label, and the
// applications beyond maxApplications share one label for each path.
const (
	maxContexts     = 1000
	maxApplications = 2 * maxContexts
	otherLabel      = "other" // cannot collide with a context path, which starts with a slash
)

// applicationTotals holds the exported counters of a contextStats.
type applicationTotals[T uint64 | float64] struct {
	responses, local, nanoseconds [len(codes)]T
	exemptNanoseconds             [len(codes)]T
	latency                       [len(counters.LatencyBounds) + 1]T
	outcomes                      [outcome.NumKinds]T
	judged                        [len(judgedClasses)][len(judgedResults)]T
}

// The label values of descAppJudged.
var (
	judgedClasses = [...]string{"primary", "background"}
	judgedResults = [...]string{"ok", "failed", "undecided"}
)

// seriesValues holds the values of the series with one pair of labels.
type seriesValues applicationTotals[float64]

// applicationSeries holds the series of the last scrape. Each scrape adds the increase of the counters, so a
// series does not decrease when a counter wraps around, or when an application stops sharing its label.
type applicationSeries struct {
	mu      sync.Mutex
	byLabel map[appid.ID]*seriesValues
}

func (s *applicationSeries) collect(ch chan<- prometheus.Metric, all map[appid.ID]*contextStats) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.update(all)
	for label, v := range s.byLabel {
		v.collect(ch, tally.Label(string(label.Path)), tally.Label(label.Host))
	}
}

// update brings the series up to date. An application that has its own label keeps it.
func (s *applicationSeries) update(all map[appid.ID]*contextStats) {
	next, paths := map[appid.ID]*seriesValues{}, map[fsm.Path]bool{}
	var unlabeled []appid.ID
	for id, c := range all {
		if v := s.byLabel[id]; v != nil {
			next[id], paths[id.Path] = v, true
			v.addIncrease(c)
		} else {
			unlabeled = append(unlabeled, id)
		}
	}
	slices.SortFunc(unlabeled, appid.ID.Compare)
	room := maxApplications - len(next)
	for _, id := range unlabeled {
		label := id
		switch {
		case !paths[id.Path] && len(paths) >= maxContexts:
			label = appid.ID{Path: otherLabel}
		case room <= 0:
			label.Host = otherLabel
		default:
			room--
		}
		next[label] = cmp.Or(next[label], s.byLabel[label], new(seriesValues))
		paths[label.Path] = true
		next[label].addIncrease(all[id])
	}
	s.byLabel = next
}

// addIncrease adds what c has counted since the last scrape.
func (v *seriesValues) addIncrease(c *contextStats) {
	increase := func(last *uint64, now uint64) float64 {
		n := now - *last
		*last = now
		return float64(n)
	}
	for i := range codes {
		v.responses[i] += increase(&c.exported.responses[i], c.responses[i].Load())
		v.local[i] += increase(&c.exported.local[i], c.local[i].Load())
		v.nanoseconds[i] += increase(&c.exported.nanoseconds[i], uint64(c.duration[i].Load()))
		v.exemptNanoseconds[i] += increase(&c.exported.exemptNanoseconds[i], uint64(c.exemptDuration[i].Load()))
	}
	for i := range v.latency {
		v.latency[i] += increase(&c.exported.latency[i], c.latency[i].Load())
	}
	requests := c.meter.Classified()
	for i, n := range requests.All {
		v.outcomes[i] += increase(&c.exported.outcomes[i], n)
	}
	primary, background := errorrate.SamplesOf(&requests)
	for class, s := range [...]errorrate.Sample{primary, background} {
		for result, n := range [...]uint64{s.OK, s.Failed, s.Undecided} {
			v.judged[class][result] += increase(&c.exported.judged[class][result], n)
		}
	}
}

func (v *seriesValues) collect(ch chan<- prometheus.Metric, path, host string) {
	total := 0.0
	for class := 1; class < len(codes); class++ {
		n, seconds := v.responses[class], v.nanoseconds[class]/1e9
		total += seconds
		seconds += v.exemptNanoseconds[class] / 1e9
		if n > 0 {
			ch <- prometheus.MustNewConstSummary(descContext, uint64(n), seconds, nil, path, host, codes[class])
		}
		// The 5xx series starts at 0, so that rate() includes the first errors.
		if all := n + v.local[class]; all > 0 || class == 5 {
			ch <- prometheus.MustNewConstMetric(descAppRequests, prometheus.CounterValue, all, path, host, codes[class])
		}
	}
	for i, n := range v.outcomes {
		if kind := outcome.Kind(i); n > 0 || kind == outcome.WorkerError {
			ch <- prometheus.MustNewConstMetric(descAppOutcomes, prometheus.CounterValue, n, path, host, kind.String(), strconv.FormatBool(kind.FailsUser()))
		}
	}
	// These series all start at 0, because the alert compares them with each other.
	for i, class := range judgedClasses {
		for j, result := range judgedResults {
			ch <- prometheus.MustNewConstMetric(descAppJudged, prometheus.CounterValue, v.judged[i][j], path, host, class, result)
		}
	}
	var count uint64
	buckets := make(map[float64]uint64, len(counters.LatencyBounds))
	for i, bound := range counters.LatencyBounds {
		count += uint64(v.latency[i])
		buckets[bound] = count
	}
	count += uint64(v.latency[len(counters.LatencyBounds)])
	ch <- prometheus.MustNewConstHistogram(descAppDuration, count, total, buckets, path, host)
}
