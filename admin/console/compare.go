package console

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// comparison is what differs between two moments, and all that happened between them.
type comparison struct {
	admin.Changes
	Shown   bool // loads are among the changes
	Took    string
	Groups  []changed
	More    int // changes that are not shown
	Between []happening
	Earlier string // the moment before which more happened than is shown
}

// changed is what has changed of one worker, or of what all have in common.
type changed struct {
	Name string // "" is what all have in common
	Rows []difference
}

type difference struct {
	admin.Difference
	Cause *happening
}

// Class is the colour of a change.
func (d difference) Class() string {
	return map[string]string{"added": "good", "removed": "bad"}[d.Change]
}

// Between is what the form for two moments has in its fields.
func (q *request) Between(from, to string) any { return struct{ From, To string }{from, to} }

// mostDifferences is how many changes the page shows. The API has all.
const mostDifferences = 500

func (c *Console) compare(q *request) (any, error) {
	if old, ok := q.Body.(*comparison); ok {
		return old, nil // the page stays open, and "now" was when it was opened
	}
	v := q.URL.Query()
	from := v.Get("from")
	if from == "" {
		from = cmp.Or(q.At, "1h")
	}
	p := &comparison{Shown: v.Get("loads") == "true"}
	var err error
	if p.Changes, err = c.Changes(from, v.Get("to"), p.Shown); err != nil {
		return nil, err
	}
	p.Took = textfmt.Duration(p.To.Time.Sub(p.From.Time))
	for i, d := range p.Changes.Changes {
		if i == mostDifferences {
			p.More = len(p.Changes.Changes) - i
			break
		}
		if n := len(p.Groups); n == 0 || p.Groups[n-1].Name != d.Route {
			p.Groups = append(p.Groups, changed{Name: d.Route})
		}
		row := difference{Difference: d}
		if d.Cause != nil {
			row.Cause = &happening{*d.Cause, q}
		}
		g := &p.Groups[len(p.Groups)-1]
		g.Rows = append(g.Rows, row)
	}
	past, err := c.History(admin.PastQuestion{Until: p.To.At, Since: p.From.Time.Add(time.Millisecond).Format(time.RFC3339Nano), Loads: p.Shown})
	p.Between, p.Earlier = q.happenings(past.Events), past.Earlier
	return p, err
}
