package console

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// eventRow is a row of the event table that the "happened" template renders.
type eventRow struct {
	api.Happening
	q *request
}

func (q *request) eventRows(list []api.Happening) (out []eventRow) {
	for _, h := range list {
		out = append(out, eventRow{h, q})
	}
	slices.SortStableFunc(out, func(a, b eventRow) int { return b.ListedAt().Compare(a.ListedAt()) })
	return out
}

// ListedAt returns the time at which the row is listed. For a group of events this is the time of
// the first one, so that causes precede their effects. For a repeated event it is the latest time.
func (h eventRow) ListedAt() time.Time {
	if h.Times() > 0 || h.Began.IsZero() {
		return h.Time
	}
	return h.Began
}

// Lasted reports whether the row's last event happened noticeably after the listed time.
func (h eventRow) Lasted() bool { return h.Time.Sub(h.ListedAt()) >= time.Second }

// Lately returns the recent events for the worker or application that its argument names. Any page can
// show them with {{template "lately" ($.Lately "app-1")}}.
func (q *request) Lately(about string) recentEvents {
	return q.listRecent(api.HistoryQuery{Until: q.At, About: about})
}

// LastDay is like Lately for all events. For the present, it looks back only a day, so that the overview
// costs the same however long a quiet history is.
func (q *request) LastDay() recentEvents {
	if q.At != "" {
		return q.Lately("")
	}
	since := time.Now().Add(-24 * time.Hour).Truncate(time.Hour) // equal queries share their result
	return q.listRecent(api.HistoryQuery{Since: since.UTC().Format(time.RFC3339)})
}

func (q *request) listRecent(ask api.HistoryQuery) recentEvents {
	ask.Limit = 8
	past, err := q.History(ask)
	if err != nil {
		q.Log.Debug("failed to read the history", "error", err)
	}
	return recentEvents{q.eventRows(past.Events[:min(ask.Limit, len(past.Events))]), q.To("/time", "about", ask.About)}
}

type recentEvents struct {
	Events []eventRow
	All    string // URL of the full list
}

// Then returns the URL of the History page at the time of the event.
func (h eventRow) Then() string {
	return h.q.To("/time", "at", h.At, "about", h.q.URL.Query().Get("about"))
}

// Current reports whether the event is at the point in time being viewed.
func (h eventRow) Current() bool { return h.At == h.q.At }

// URL returns the URL of a worker's page.
func (h eventRow) URL(route string) string { return h.q.Worker(route) }

// Key identifies the row across live updates.
func (h eventRow) Key() string {
	return strings.Join([]string{h.At, h.What, textfmt.AndMore(h.Workers, h.MoreWorkers), textfmt.AndMore(h.Contexts, h.MoreContexts), h.Peer}, " ")
}

// Times returns the number of events that the row combines if the same event occurred more than
// once, and 0 otherwise.
func (h eventRow) Times() int {
	if h.Events > max(1, len(h.Workers)+h.MoreWorkers)*max(1, len(h.Contexts)+h.MoreContexts) {
		return h.Events
	}
	return 0
}

// Sign classifies the effect on clients as "good", "some" or "bad", or returns "" if there is none.
func (h eventRow) Sign() string {
	return map[string]string{api.KindFailure: "bad", api.KindWithdrawal: "some", api.KindAvailability: "good"}[h.Kind]
}
