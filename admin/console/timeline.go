package console

import (
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/admin/api"
)

// timeline is the graphical view of the events in a period.
type timeline struct {
	From, To time.Time
	Length   string // for example "1h"
	Lanes    []lane
	Ticks    []tick
	At       string    // horizontal position of the point in time being viewed
	TooMuch  bool      // the start of the period is missing because there were too many events
	Started  time.Time // when the observations start, if that is during the period
}

type lane struct {
	Name    string
	Row     int // a lane can have further rows, for bars that overlap
	Bars    []timelineBar
	Marks   []timelineMark
	Unknown string // width of the initial part without data; empty if there is none
}

// timelineBar is a condition that lasted for some time. X and Width are percentages.
type timelineBar struct{ X, Width, Class, Text, Title string }

// timelineMark is an event at a single point in time.
type timelineMark struct {
	X, Class, Title, At string
	more                int
}

type tick struct {
	X    string
	Time time.Time
}

// timelineLengths lists the selectable lengths, with their labels and numbers of axis ticks.
var timelineLengths = []struct {
	Name, Text string
	time.Duration
	ticks int
}{{"10m", "10 minutes", 10 * time.Minute, 5}, {"1h", "1 hour", time.Hour, 4}, {"6h", "6 hours", 6 * time.Hour, 6}, {"1d", "1 day", 24 * time.Hour, 4}, {"7d", "7 days", 7 * 24 * time.Hour, 7}}

// Lengths returns the selectable lengths of the timeline.
func (timeline) Lengths() any { return timelineLengths }

// timelineSteps is the number of steps per timeline. The timeline advances one step at a time, so
// it does not change on every update.
const timelineSteps = 60

// buildTimeline returns the timeline for a query. The default length is one hour, or ten minutes if
// the history is shorter than that.
func (q *request) buildTimeline(ask api.HistoryQuery, list *api.History) (t timeline, err error) {
	v := q.URL.Query()
	length := timelineLengths[1]
	if list.Earlier == "" && time.Since(list.Since) < timelineLengths[0].Duration {
		length = timelineLengths[0]
	}
	for _, l := range timelineLengths {
		if l.Name == v.Get("length") {
			length = l
		}
	}
	t.Length = length.Name
	t.To, ask.Until = q.endOfTimeline(length.Duration, v.Get("end"))
	t.From = t.To.Add(-length.Duration)
	ask.Since, ask.Limit = t.From.Format(time.RFC3339), api.MostHappenings
	past, err := q.History(ask)
	if err != nil { // the period ends before the history starts, so the timeline stays empty
		return t, nil
	}
	unread, unseen := "", ""
	t.TooMuch = past.Earlier != "" && past.Since.After(t.From)
	if t.TooMuch {
		unread = t.position(past.Since)
	}
	if len(past.Leaders) > 0 && past.Leaders[0].From.After(t.From) { // there is no leader data for the start of the period
		t.Started = past.Leaders[0].From
		unseen = t.position(t.Started)
	}
	t.Lanes = []lane{{Name: "Leader", Bars: t.buildBars(past.Leaders, "leader"), Unknown: unseen}}
	for i, row := range stackSpans(past.Lost) {
		t.Lanes = append(t.Lanes, lane{Name: "Unreachable", Row: i, Bars: t.buildBars(row, "bad"), Unknown: unseen})
	}
	t.Lanes = append(t.Lanes,
		lane{Name: "Operators", Marks: t.buildMarks(past.Events, "operator"), Unknown: unread},
		lane{Name: "Workers", Marks: t.buildMarks(past.Events, "worker"), Unknown: unread},
		lane{Name: "quorate", Marks: t.buildMarks(past.Events, "quorate"), Unknown: unread})
	for i := range length.ticks {
		at := t.From.Add(length.Duration * time.Duration(i) / time.Duration(length.ticks))
		t.Ticks = append(t.Ticks, tick{t.position(at), at})
	}
	t.At = "100%"
	if q.Then != nil {
		t.At = t.position(q.Then.Time)
	}
	return t, nil
}

// endOfTimeline returns the end of the timeline, both as a time and as an Until value for the
// history (empty for now). While the user drags the slider, the URL specifies the end so that the
// timeline stays in place.
func (q *request) endOfTimeline(length time.Duration, asked string) (time.Time, string) {
	step := length / timelineSteps
	now := time.Now().UTC().Truncate(step).Add(step)
	if q.Then == nil || (q.Then.Time.After(now.Add(-length)) && asked == "") {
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

// position returns the horizontal position of a time as a percentage.
func (t *timeline) position(at time.Time) string { return formatPercent(t.fraction(at)) }

func (t *timeline) fraction(at time.Time) float64 {
	return min(1, max(0, float64(at.Sub(t.From))/float64(t.To.Sub(t.From))))
}

func formatPercent(part float64) string { return strconv.FormatFloat(100*part, 'f', 2, 64) + "%" }

// timelineSlots is the number of marks or bars that fit side by side.
const timelineSlots = 300

// maxRows is the number of rows of a lane. The last one takes the bars that fit in no other.
const maxRows = 6

// stackSpans distributes spans, which are sorted by their start, over rows in which they do not overlap.
func stackSpans(spans []api.Span) (rows [][]api.Span) {
	for _, s := range spans {
		i := slices.IndexFunc(rows, func(row []api.Span) bool {
			end := row[len(row)-1].To
			return end != nil && !end.After(s.From)
		})
		if i < 0 && len(rows) < maxRows {
			rows = append(rows, nil)
		}
		if i < 0 {
			i = len(rows) - 1
		}
		rows[i] = append(rows[i], s)
	}
	return rows
}

// buildBars converts spans to bars. Unreachability bars that would cover each other are merged into
// the first.
func (t *timeline) buildBars(spans []api.Span, class string) (list []timelineBar) {
	type place struct{ from, to int }
	more := map[place]int{}
	at := map[place]int{} // index in list
	for _, s := range spans {
		to := t.To
		if s.To != nil {
			to = *s.To
		}
		here := place{int(t.fraction(s.From) * timelineSlots), int(t.fraction(to) * timelineSlots)}
		if i, taken := at[here]; taken && s.Name != "" && class == "bad" {
			more[here]++
			list[i].Text = s.Name + " and " + strconv.Itoa(more[here]) + " more"
			list[i].Title = list[i].Text
			continue
		}
		at[here] = len(list)
		b := timelineBar{X: t.position(s.From), Width: formatPercent(max(.002, t.fraction(to)-t.fraction(s.From))), Class: class, Text: s.Name, Title: s.Name + ": " + s.Detail}
		if s.Name == "" {
			b.Class = "bad"
			b.Text = "none"
			b.Title = "no leader: " + s.Detail
		}
		list = append(list, b)
	}
	return list
}

// buildMarks returns the marks for the events by one kind of author. Marks that would overlap are
// merged into the latest.
func (t *timeline) buildMarks(events []api.Happening, by string) (list []timelineMark) {
	last := -1
	for i := range events {
		h := eventRow{Happening: events[i]}
		isClusterEvent := h.Op == "LEADER" || h.Op == "LOST" || h.Op == "BACK"
		if h.By != by || isClusterEvent {
			continue
		}
		part := t.fraction(h.Time)
		if at := int(part * timelineSlots); at != last {
			last = at
			list = append(list, timelineMark{X: formatPercent(part), Class: h.Sign(), Title: h.String(), At: h.At})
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
