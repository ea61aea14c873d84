package console

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// The shares of failed requests from which a figure is shown in yellow and in red.
const (
	noticeableErrorShare = 0.01
	highErrorShare       = 0.05
)

// traffic returns the same statistics to all parts of a page. They are empty in a historical view.
func (q *request) traffic() *api.TrafficHistory {
	if q.cachedTraffic == nil {
		q.cachedTraffic = new(api.TrafficHistory)
		if q.At == "" {
			*q.cachedTraffic = q.Traffic(q.Context())
		}
	}
	return q.cachedTraffic
}

// Recent returns the last minute's traffic.
func (q *request) Recent() api.RecentTraffic { return q.traffic().Recent }

// failing returns the applications that the status reports as failing, affected or awaited, or nil in a historical view.
func (q *request) failing() []verdict {
	if q.At != "" {
		return nil
	}
	return verdictsOf(new(q.Status()))
}

func errorShare(r api.Rate) float64 {
	if r.Requests == 0 {
		return 0
	}
	return r.Errors / r.Requests
}

// errorClass returns the CSS class for an error rate, or "" if the rate is unremarkable.
func errorClass(r api.Rate) string {
	switch share := errorShare(r); {
	case share >= highErrorShare:
		return "bad"
	case share >= noticeableErrorShare:
		return "some"
	}
	return ""
}

// formatErrorShare formats the share of failed requests, such as "2.5%".
func formatErrorShare(r api.Rate) string {
	if r.Requests == 0 {
		return "–"
	}
	return formatRate(100*errorShare(r)) + "%"
}

// A linkedRate is a rate whose error figure links to the failed requests.
type linkedRate struct {
	api.Rate
	URL string
}

// Linked adds a link to a rate. The filter argument has alternating parameter names and values.
func (q *request) Linked(r api.Rate, filter ...string) linkedRate {
	return linkedRate{r, q.ErrorsURL(filter...)}
}

// ErrorsURL returns the URL of the list of failed requests.
func (q *request) ErrorsURL(filter ...string) string {
	return q.To("/requests", append(filter, "outcome", "failed")...)
}

// An outcomeRow describes the recent requests that have ended in one way.
type outcomeRow struct {
	Kind     outcome.Kind
	Requests uint64
	Percent  float64
}

// outcomeRows returns the outcomes that have occurred, the most frequent first.
func outcomeRows(counts outcome.Counts) (rows []outcomeRow) {
	for kind := range outcome.NumKinds {
		if n := counts[kind]; n > 0 {
			rows = append(rows, outcomeRow{kind, n, 100 * float64(n) / float64(counts.Total())})
		}
	}
	slices.SortStableFunc(rows, func(a, b outcomeRow) int { return cmp.Compare(b.Requests, a.Requests) })
	return rows
}

// counters returns the counters of all replicas, or nil in a historical view.
func (q *request) counters(of counters.Query) []counters.Replica {
	if q.At != "" {
		return nil
	}
	return q.Counters(q.Context(), of)
}
