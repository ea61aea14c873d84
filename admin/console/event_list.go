package console

import (
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin"
)

// happening is one thing that happened, with its links. The template "happened" makes a table of some.
type happening struct {
	admin.Happening
	q *request
}

func (q *request) happenings(list []admin.Happening) (out []happening) {
	for _, h := range list {
		out = append(out, happening{h, q})
	}
	return out
}

// Lately is what happened last to a worker, a replica or an application, or "" to all. The template "lately" shows it on any
// page: {{template "lately" ($.Lately "app-1")}}.
func (q *request) Lately(about string) lately {
	const most = 8
	past, err := q.History(admin.PastQuestion{Until: q.At, About: about, Limit: most})
	if err != nil {
		q.Log.Debug("history not readable", "error", err)
	}
	return lately{q.happenings(past.Events[:min(most, len(past.Events))]), q.To("/time", "about", about)}
}

type lately struct {
	Events []happening
	All    string // address of the page with all
}

// Then is the address of the page Time at that moment.
func (h happening) Then() string {
	return h.q.To("/time", "at", h.At, "about", h.q.URL.Query().Get("about"))
}

// Current says that the reader looks at that moment.
func (h happening) Current() bool { return h.At == h.q.At }

// URL is the address of a worker's page.
func (h happening) URL(route string) string { return h.q.Worker(route) }

// Key finds a row again at another place.
func (h happening) Key() string {
	return strings.Join([]string{h.At, h.What, names(h.Workers, h.MoreWorkers), names(h.Contexts, h.MoreContexts), h.Peer}, " ")
}

// Times is how often it happened, if that is more than once for each name.
func (h happening) Times() int {
	if h.Events > max(1, len(h.Workers)+h.MoreWorkers)*max(1, len(h.Contexts)+h.MoreContexts) {
		return h.Events
	}
	return 0
}

// Everywhere says that it is about an application on all workers.
func (h happening) Everywhere() bool { return len(h.Workers) == 0 && len(h.Contexts) > 0 }

// Short is the detail, cut if it is long.
func (h happening) Short() string {
	const most = 200
	if r := []rune(h.Detail); len(r) > most {
		return string(r[:most]) + "…"
	}
	return h.Detail
}

// Sign says how users fare with it: good, some, bad, or "" if they do not notice.
func (h happening) Sign() string {
	switch h.Op {
	case "LOST", "EXPIRE", "GAP", "MISSING":
		return "bad"
	case "STOP", "DISABLE", "DRAIN", "HOLD", "REMOVE", "DROP", "EVICT", "BAR":
		return "some"
	case "BACK", "ENABLE", "RELEASE", "CONFIG":
		return "good"
	}
	switch h.What {
	case "went out of service", "no leader":
		return "bad"
	case "came into service":
		return "good"
	}
	return ""
}

// String is a sentence: /shop stopped on app-1, app-2 · ops (command line).
func (h happening) String() string {
	var b strings.Builder
	workers := names(h.Workers, h.MoreWorkers) + h.Peer
	if h.Everywhere() {
		workers = "all workers"
	}
	if len(h.Contexts) > 0 {
		b.WriteString(names(h.Contexts, h.MoreContexts) + " " + h.What + " on " + workers)
	} else {
		b.WriteString(workers + " " + h.What)
	}
	if h.Detail != "" {
		b.WriteString(": " + h.Short())
	}
	return strings.TrimSpace(b.String()) + " · " + h.Who
}

func names(first []string, more int) string {
	text := strings.Join(first, ", ")
	if more > 0 {
		text += " and " + strconv.Itoa(more) + " more"
	}
	return text
}
