package console

import (
	"cmp"
	"net/url"
	"slices"

	"github.com/quorate/quorate/admin/api"
)

// historyPage lists events and lets the user select the point in time that all pages show.
type historyPage struct {
	Question api.HistoryQuery
	Status   api.Status // status at the selected point in time
	Line     timeline
	Past     api.History
	Events   []eventRow
	Before   string // index or time of the previous event
}

// historyPageSize is the number of events per page.
const historyPageSize = 50

func (c *Console) loadHistory(q *request) (any, error) {
	p := historyPage{Question: parseHistoryFilter(q.URL.Query())}
	p.Question.Until, p.Question.Limit = q.At, historyPageSize
	var err error
	if p.Past, err = c.History(p.Question); err != nil {
		return nil, err
	}
	if p.Status, err = q.viewedStatus(); err != nil {
		return nil, err
	}
	for _, h := range p.Past.Events {
		if h.At != q.At {
			p.Before = h.At
			break
		}
	}
	p.Before = cmp.Or(p.Before, p.Past.Earlier)
	p.Events = q.eventRows(p.Past.Events)
	p.Line, err = q.buildTimeline(p.Question, &p.Past)
	return p, err
}

// People returns the options of the author filter.
func (historyPage) People() any {
	return []struct{ Value, Text string }{{"operator", "operators"}, {"worker", "workers"}, {"quorate", "quorate (automatic)"}}
}

// parseHistoryFilter reads the event filter from the query parameters.
func parseHistoryFilter(v url.Values) api.HistoryQuery {
	q := api.HistoryQuery{About: v.Get("about"), Loads: v.Get("loads") == "true"}
	if slices.Contains([]string{"operator", "worker", "quorate"}, v.Get("by")) {
		q.By = v.Get("by")
	}
	return q
}

// resolveMoment replaces a relative time in the URL, such as 10m, with an absolute one, so that all
// links refer to the same point in time. An invalid value is left for the page to report.
func (q *request) resolveMoment() {
	if q.At == "" {
		return
	}
	m, err := q.Moment(q.At)
	if err != nil {
		return
	}
	q.At, q.Then = m.At, &m
	v := q.URL.Query()
	v.Set("at", m.At)
	r, u := *q.Request, *q.URL
	u.RawQuery = v.Encode()
	r.URL = &u
	q.Request = &r
}
