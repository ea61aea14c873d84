package console

import (
	"strconv"
	"time"

	"github.com/quorate/quorate/admin"
)

// timeline is a time and what happened in it, from left to right.
type timeline struct {
	From, To time.Time
	Length   string // "1h"
	Lanes    []lane
	Ticks    []tick
	At       string    // where the moment is that is looked at
	TooMuch  bool      // the beginning was not looked at
	Started  time.Time // of the replica that answers, if it did not see the beginning
}

type lane struct {
	Name    string
	Bars    []bar
	Marks   []mark
	Unknown string // the width of what is not known; "" if all is
}

// bar is something that lasts. Places and widths are in percent.
type bar struct{ X, Width, Class, Text, Title string }

// mark is what happened at a moment.
type mark struct {
	X, Class, Title, At string
	more                int
}

type tick struct {
	X    string
	Time time.Time
}

// lengths are those that a timeline can have, with their names, and how many times are written below it.
var lengths = []struct {
	Name, Text string
	time.Duration
	ticks int
}{{"10m", "10 minutes", 10 * time.Minute, 5}, {"1h", "1 hour", time.Hour, 4}, {"6h", "6 hours", 6 * time.Hour, 6}, {"1d", "1 day", 24 * time.Hour, 4}, {"7d", "7 days", 7 * 24 * time.Hour, 7}}

// Lengths are the choices for the length of the timeline.
func (timeline) Lengths() any { return lengths }

// steps is how many parts a timeline has. It moves on by one of them, so that it stays the same for a while.
const steps = 60

// timeline is about an hour if nothing else is wanted, or less for a young history.
func (q *request) timeline(ask admin.PastQuestion, list *admin.Past) (t timeline, err error) {
	v := q.URL.Query()
	length := lengths[1]
	if list.Earlier == "" && time.Since(list.Since) < lengths[0].Duration {
		length = lengths[0]
	}
	for _, l := range lengths {
		if l.Name == v.Get("length") {
			length = l
		}
	}
	t.Length = length.Name
	t.To, ask.Until = q.endOfTimeline(length.Duration, v.Get("end"))
	t.From = t.To.Add(-length.Duration)
	ask.Since, ask.Limit = t.From.Format(time.RFC3339), admin.MostHappenings
	past, err := q.History(ask)
	if err != nil { // the history begins later than the line ends
		return t, nil
	}
	unread, unseen := "", ""
	if t.TooMuch = past.Earlier != "" && past.Since.After(t.From); t.TooMuch {
		unread = t.place(past.Since)
	}
	if len(past.Leaders) > 0 && past.Leaders[0].From.After(t.From) { // somebody or nobody led before
		t.Started = past.Leaders[0].From
		unseen = t.place(t.Started)
	}
	t.Lanes = []lane{
		{"Leader", t.bars(past.Leaders, "leader"), nil, unseen},
		{"Unreachable", t.bars(past.Lost, "bad"), nil, unseen},
		{"Operators", nil, t.marks(past.Events, "operator"), unread},
		{"Workers", nil, t.marks(past.Events, "worker"), unread},
		{"quorate", nil, t.marks(past.Events, "quorate"), unread},
	}
	for i := range length.ticks {
		at := t.From.Add(length.Duration * time.Duration(i) / time.Duration(length.ticks))
		t.Ticks = append(t.Ticks, tick{t.place(at), at})
	}
	t.At = "100%"
	if q.Then != nil {
		t.At = t.place(q.Then.Time)
	}
	return t, nil
}

// endOfTimeline returns where the line ends, and the same as a moment for the history: "" is now. While somebody moves
// along a line, its end is in the address.
func (q *request) endOfTimeline(length time.Duration, asked string) (time.Time, string) {
	step := length / steps
	now := time.Now().UTC().Truncate(step).Add(step)
	if q.Then == nil || q.Then.Time.After(now.Add(-length)) && asked == "" {
		return now, ""
	}
	end := q.Then.Time.UTC().Truncate(step).Add(length / 2)
	if s, err := strconv.ParseInt(asked, 10, 64); err == nil {
		if given := time.Unix(s, 0).UTC(); !q.Then.Time.After(given) && q.Then.Time.After(given.Add(-length)) {
			end = given
		}
	}
	if !end.Before(now) {
		return now, ""
	}
	return end, end.Format(time.RFC3339)
}

// place returns where a time is on the line, in percent.
func (t *timeline) place(at time.Time) string { return percent(t.part(at)) }

func (t *timeline) part(at time.Time) float64 {
	return min(1, max(0, float64(at.Sub(t.From))/float64(t.To.Sub(t.From))))
}

func percent(part float64) string { return strconv.FormatFloat(100*part, 'f', 2, 64) + "%" }

// places is how many marks or beginnings of bars fit beside each other.
const places = 300

// bars are what lasted. Of those that would cover each other only the first one is left.
func (t *timeline) bars(spans []admin.Span, class string) (list []bar) {
	type place struct{ from, to int }
	more := map[place]int{}
	at := map[place]int{} // in list
	for _, s := range spans {
		to := t.To
		if s.To != nil {
			to = *s.To
		}
		here := place{int(t.part(s.From) * places), int(t.part(to) * places)}
		if i, taken := at[here]; taken && s.Name != "" && class == "bad" {
			more[here]++
			list[i].Text = s.Name + " and " + strconv.Itoa(more[here]) + " more"
			list[i].Title = list[i].Text
			continue
		}
		at[here] = len(list)
		b := bar{X: t.place(s.From), Width: percent(max(.002, t.part(to)-t.part(s.From))), Class: class, Text: s.Name, Title: s.Name + ": " + s.Detail}
		if s.Name == "" {
			b.Class, b.Text, b.Title = "bad", "none", "no leader: "+s.Detail
		}
		list = append(list, b)
	}
	return list
}

// marks are what somebody did. Where they would cover each other, only the last one is left.
func (t *timeline) marks(events []admin.Happening, by string) (list []mark) {
	last := -1
	for i := range events {
		h := happening{Happening: events[i]}
		if h.By != by || h.Op == "LEADER" || h.Op == "LOST" || h.Op == "BACK" {
			continue
		}
		part := t.part(h.Time)
		if at := int(part * places); at != last {
			last = at
			list = append(list, mark{X: percent(part), Class: h.Sign(), Title: h.String(), At: h.At})
			continue
		}
		m := &list[len(list)-1]
		m.more++
		if h.Sign() == "bad" {
			m.Class = "bad"
		}
	}
	for i := range list {
		if m := &list[i]; m.more > 0 {
			m.Title += ", and " + strconv.Itoa(m.more) + " more"
		}
	}
	return list
}
