package overload

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

const (
	// window is the number of seconds that the figures of a Usage cover. An application is overloaded for that
	// long after a request was rejected, or waited for at least longWait.
	window   = 10
	longWait = time.Second
)

// Usage describes the queue of an application on one replica, or on all. It is also the format of the admin API.
type Usage struct {
	Application string `json:"application"`     // the context path, with the hosts and the balancer of its item
	Context     string `json:"context"`         // the context path
	Alias       string `json:"alias,omitempty"` // one of the item's host names
	PerWorker   int    `json:"per_worker"`      // the limit for each worker; 0 if there is none
	Total       int    `json:"total"`           // the limit for all workers together; 0 if there is none

	InFlight         int   `json:"in_flight"`         // the requests in flight
	Queued           int   `json:"queued"`            // the requests that are waiting
	Rejected         int   `json:"rejected"`          // the requests that were rejected in the last 10 seconds
	RejectedSessions int   `json:"rejected_sessions"` // how many of them had a session
	LongestWait      int64 `json:"longest_wait_ms"`   // the longest wait in the last 10 seconds, in milliseconds

	UsablePerWorker int `json:"usable_per_worker,omitempty"` // what is left of `per_worker` while slots are kept for unreachable replicas
	UsableTotal     int `json:"usable_total,omitempty"`      // what is left of `total` while slots are kept for unreachable replicas

	SlowWorkers map[string]int `json:"slow_workers,omitempty"` // the slots of `total` that each worker with only long requests occupies, by route. Such a worker need not be in the state `slow`

	OverloadedSince time.Time `json:"overloaded_since,omitzero"` // present while the application is overloaded
}

// Add adds the figures of another replica.
func (u *Usage) Add(o Usage) {
	u.InFlight, u.Queued, u.LongestWait = u.InFlight+o.InFlight, u.Queued+o.Queued, max(u.LongestWait, o.LongestWait)
	u.Rejected, u.RejectedSessions = u.Rejected+o.Rejected, u.RejectedSessions+o.RejectedSessions
	u.UsablePerWorker, u.UsableTotal = lowestLimit(u.UsablePerWorker, o.UsablePerWorker), lowestLimit(u.UsableTotal, o.UsableTotal)
	if len(o.SlowWorkers) > 0 {
		slow := maps.Clone(o.SlowWorkers) // copies of a Usage share the map
		for worker, slots := range u.SlowWorkers {
			slow[worker] += slots
		}
		u.SlowWorkers = slow
	}
	if u.OverloadedSince.IsZero() || (o.IsOverloaded() && o.OverloadedSince.Before(u.OverloadedSince)) {
		u.OverloadedSince = o.OverloadedSince
	}
}

// IsOverloaded reports whether a request was recently rejected, or had to wait for long.
func (u Usage) IsOverloaded() bool { return !u.OverloadedSince.IsZero() }

// Wait returns LongestWait as a duration.
func (u Usage) Wait() time.Duration { return time.Duration(u.LongestWait) * time.Millisecond }

// String describes the figures.
func (u Usage) String() string {
	text := fmt.Sprintf("%d in flight (limit: %s), %d queued; in the last %ds, %d rejected (%d with a session), longest wait %s",
		u.InFlight, describeLimits(u.PerWorker, u.Total), u.Queued, window, u.Rejected, u.RejectedSessions, textfmt.Duration(u.Wait()))
	if u.UsablePerWorker > 0 || u.UsableTotal > 0 {
		text += "; only " + describeLimits(u.UsablePerWorker, u.UsableTotal) + " can be used, because the rest is kept for unreachable replicas"
	}
	if len(u.SlowWorkers) > 0 {
		text += "; slots held by workers with long requests: " + describeSlowWorkers(u.SlowWorkers)
	}
	return text
}

// describeSlowWorkers lists the workers with the most slots, as in "w2 (12), w1 (3)".
func describeSlowWorkers(slots map[string]int) string {
	const maxListed = 5
	names := slices.SortedFunc(maps.Keys(slots), func(a, b string) int { return cmp.Or(cmp.Compare(slots[b], slots[a]), cmp.Compare(a, b)) })
	var listed []string
	for _, name := range names[:min(len(names), maxListed)] {
		listed = append(listed, fmt.Sprintf("%s (%d)", name, slots[name]))
	}
	if len(names) > maxListed {
		listed = append(listed, fmt.Sprintf("and %d more", len(names)-maxListed))
	}
	return strings.Join(listed, ", ")
}

// slowWorkers returns the slots of the slow workers that have used up their reserve, while the total is
// scarce. a.mu must be held.
func (a *Application) slowWorkers() (slots map[string]int) {
	for worker, l := range a.workers {
		if a.isScarce() && a.isSlow(l) && l.active >= l.reserve {
			if slots == nil {
				slots = map[string]int{}
			}
			slots[worker] = l.active
		}
	}
	return slots
}

// recent holds what has become of an application's queued requests.
type recent struct {
	seconds     [window]second
	since, last time.Time // the first and the latest sign of the current overload
	rejected    int       // during that overload
}

type second struct {
	at                         int64 // Unix time
	rejected, rejectedSessions int
	longest                    time.Duration
}

// Usage describes each application with a limit.
func (s *Applications) Usage() (list []Usage) {
	now := time.Now().Unix()
	for _, a := range s.current.Load().list {
		a.mu.Lock()
		u := Usage{Application: a.name, Context: a.context, Alias: a.alias, PerWorker: a.settings.PerWorker, Total: a.settings.Total,
			InFlight: a.total.used, Queued: a.length, OverloadedSince: a.since.UTC(),
			UsablePerWorker: a.usable.perWorker, UsableTotal: a.usable.total, SlowWorkers: a.slowWorkers()}
		for _, x := range a.seconds {
			if now-x.at < window && x.at <= now {
				u.Add(Usage{Rejected: x.rejected, RejectedSessions: x.rejectedSessions, LongestWait: x.longest.Milliseconds()})
			}
		}
		a.mu.Unlock()
		list = append(list, u)
	}
	return list
}

// Record counts a request that has left the queue after waiting for the given time, or was rejected.
func (a *Application) Record(waited time.Duration, session, rejected bool) {
	if waited > 0 {
		a.set.waits.WithLabelValues(a.context, a.alias).Observe(waited.Seconds())
	}
	if rejected {
		a.set.rejections.WithLabelValues(a.context, a.alias, strconv.FormatBool(session)).Inc()
	}
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	x := &a.seconds[uint64(now.Unix())%window]
	if x.at != now.Unix() {
		*x = second{at: now.Unix()}
	}
	if x.longest = max(x.longest, waited); rejected {
		x.rejected++
		a.rejected++
	}
	if rejected && session {
		x.rejectedSessions++
	}
	switch { // a request that could not even wait is part of the demand too
	case !rejected || waited > 0:
	case session:
		a.total.peak.Sessions++
	default:
		a.total.peak.Visitors++
		a.blocked = true
	}
	if !rejected && waited < longWait {
		return
	}
	if a.last = now; a.since.IsZero() {
		a.since = now.Add(-waited)
		a.set.log.Warn("application overloaded", "application", a.name, "per_worker", a.settings.PerWorker, "total", a.settings.Total, "queued", a.length)
	}
}

// noteRecovery ends an overload that has shown no sign for the given time.
func (a *Application) noteRecovery(calm time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.since.IsZero() && time.Since(a.last) >= calm {
		a.set.log.Info("application no longer overloaded", "application", a.name, "lasted", a.last.Sub(a.since).Round(time.Second), "rejected", a.rejected)
		a.since, a.rejected = time.Time{}, 0
	}
}

type metrics struct {
	waits      *prometheus.HistogramVec
	rejections *prometheus.CounterVec
}

func newMetrics() metrics {
	return metrics{
		prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "quorate_application_queue_duration_seconds", Buckets: []float64{0.005, 0.025, 0.1, 0.5, 1, 2.5, 5, 10, 30},
			Help: "Time for which queued requests waited for a slot of the application."}, []string{"context", "host"}),
		prometheus.NewCounterVec(prometheus.CounterOpts{Name: "quorate_application_rejected_requests_total",
			Help: "Requests that received 503 because the application was at its concurrency limit."}, []string{"context", "host", "session"}),
	}
}

// addSeries starts the series of an application at 0, so that rate() includes the first rejections.
func (m metrics) addSeries(context, host string) {
	m.waits.WithLabelValues(context, host)
	m.rejections.WithLabelValues(context, host, "true")
	m.rejections.WithLabelValues(context, host, "false")
}

var (
	slotsDesc  = prometheus.NewDesc("quorate_application_slots_in_use", "Requests of this replica that count towards the application's concurrency limits.", []string{"context", "host"}, nil)
	lengthDesc = prometheus.NewDesc("quorate_application_queue_length", "Requests that wait for a slot of the application.", []string{"context", "host"}, nil)
)

// Describe implements prometheus.Collector.
func (s *Applications) Describe(ch chan<- *prometheus.Desc) {
	s.waits.Describe(ch)
	s.rejections.Describe(ch)
	ch <- slotsDesc
	ch <- lengthDesc
}

// Collect implements prometheus.Collector.
func (s *Applications) Collect(ch chan<- prometheus.Metric) {
	s.waits.Collect(ch)
	s.rejections.Collect(ch)
	sums := map[appid.ID]Usage{} // the items of several balancers can have the same labels
	for _, u := range s.Usage() {
		id := appid.ID{Host: u.Alias, Path: fsm.Path(u.Context)}
		u.Add(sums[id])
		sums[id] = u
	}
	for id, u := range sums {
		ch <- prometheus.MustNewConstMetric(slotsDesc, prometheus.GaugeValue, float64(u.InFlight), string(id.Path), id.Host)
		ch <- prometheus.MustNewConstMetric(lengthDesc, prometheus.GaugeValue, float64(u.Queued), string(id.Path), id.Host)
	}
}
