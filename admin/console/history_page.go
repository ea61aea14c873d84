package console

import (
	"cmp"
	"net/url"
	"slices"

	"github.com/quorate/quorate/admin"
)

// timePage shows what happened, and moves all pages to another moment.
type timePage struct {
	Question admin.PastQuestion
	Status   admin.Status // at the moment that is looked at
	Line     timeline
	Past     admin.Past
	Events   []happening
	Before   string // the moment of the event before
}

// rowsOfTime is how many rows the list has. The link below it leads on.
const rowsOfTime = 50

func (c *Console) time(q *request) (any, error) {
	p := timePage{Question: asked(q.URL.Query())}
	p.Question.Until, p.Question.Limit = q.At, rowsOfTime
	var err error
	if p.Past, err = c.History(p.Question); err != nil {
		return nil, err
	}
	if q.At == "" {
		p.Status = c.Status()
	} else if p.Status, err = c.StatusAt(q.At); err != nil {
		return nil, err
	}
	for _, h := range p.Past.Events {
		if h.At != q.At {
			p.Before = h.At
			break
		}
	}
	p.Before, p.Events = cmp.Or(p.Before, p.Past.Earlier), q.happenings(p.Past.Events)
	p.Line, err = q.timeline(p.Question, &p.Past)
	return p, err
}

// People are those whom the list can be limited to.
func (timePage) People() any {
	return []struct{ Value, Text string }{{"operator", "operators"}, {"worker", "workers"}, {"quorate", "quorate (automatic)"}}
}

// asked reads what the list is about from the address.
func asked(v url.Values) admin.PastQuestion {
	q := admin.PastQuestion{About: v.Get("about"), Loads: v.Get("loads") == "true"}
	if slices.Contains([]string{"operator", "worker", "quorate"}, v.Get("by")) {
		q.By = v.Get("by")
	}
	return q
}

// settle puts a moment that does not move in place of the one in the address: 10m means another one each time. If there is
// no such moment, the page says so.
func (q *request) settle() {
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
