package console

import (
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
)

// maxGridTiles is the number of applications that the overview shows.
const maxGridTiles = 8

// clientHealth is the top of the overview. It shows whether clients are being served.
type clientHealth struct {
	health
	Recent         api.Rate
	Grid           []*application // worst first; can be truncated
	Total, Healthy int            // numbers of applications
}

// clientHealthCache shares the summary of a worker list between requests for up to a second. A browser
// requests the overview and then, immediately, its live updates.
type clientHealthCache struct {
	mu      sync.Mutex
	first   *api.Worker // identifies the list, which is never modified
	expires time.Time
	summary clientHealth
}

func (c *clientHealthCache) get(list *api.Workers, recent api.RecentTraffic, failing []verdict) clientHealth {
	var first *api.Worker
	if len(list.Workers) > 0 {
		first = &list.Workers[0]
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if first == nil || first != c.first || !time.Now().Before(c.expires) {
		c.first, c.expires = first, time.Now().Add(time.Second)
		c.summary = newClientHealth(applicationsOn(groupIntoFleets(list.Workers), list, recent, failing), recent.All)
	}
	return c.summary
}

// newClientHealth summarizes the applications. There can be tens of thousands, so it selects the worst
// ones without sorting them all.
func newClientHealth(apps []*application, recent api.Rate) clientHealth {
	h := clientHealth{Recent: recent, Total: len(apps)}
	var names [appHealthy][]string
	for _, a := range apps {
		if a.State == appHealthy {
			h.Healthy++
		} else {
			names[a.State] = append(names[a.State], a.Alias+a.Path)
		}
		if len(h.Grid) < maxGridTiles || worstFirst(a, h.Grid[maxGridTiles-1]) < 0 {
			i, _ := slices.BinarySearchFunc(h.Grid, a, worstFirst)
			h.Grid = slices.Insert(h.Grid, i, a)[:min(len(h.Grid)+1, maxGridTiles)]
		}
	}
	for i, a := range h.Grid {
		h.Grid[i] = new(*a) // a copy, so that a cached summary does not retain all applications
	}
	for state, text := range [...]string{appDown: "down", appFailing: "failing", appUnhealthy: "unhealthy", appAffected: "affected", appDegraded: "degraded", appClosed: "in maintenance mode"} {
		switch n := len(names[state]); {
		case n == 1:
			h.Rest += names[state][0] + " is " + text + ". "
		case n > 3:
			h.Rest += formatNumber(n) + " applications are " + text + ". "
		case n > 1:
			h.Rest += firstNames(names[state]) + " are " + text + ". "
		}
	}
	switch down := len(names[appDown]); {
	case h.Total == 0:
		h.health = health{"No applications", "some", "Clients cannot be served until a worker registers one."}
	case down == h.Total:
		h.Word, h.Colour = "Clients are not being served", "bad"
	case down > 0 || len(names[appFailing]) > 0 || len(names[appUnhealthy]) > 0:
		h.Word, h.Colour = "Some clients are not being served", "bad"
	case len(names[appClosed]) > 0:
		h.Word, h.Colour = "Some clients are not being served", "some"
	case len(names[appAffected]) > 0:
		h.Word, h.Colour = "Some clients may not have been served", "some"
	case h.Healthy < h.Total:
		h.Word, h.Colour = "Clients are being served", "some"
	default:
		h.health = health{"Clients are being served", "good", "All applications are healthy."}
	}
	return h
}

// addProblems corrects the headline for the problems that no listed application shows, such as an expired
// certificate.
func (h *clientHealth) addProblems(problems []api.Problem) {
	var unlisted []string
	for _, p := range problems {
		isListed := h.Colour == "bad" && p.Context != ""
		if problem.For(p.Code, p.Cause).FailsClients() && !isListed {
			unlisted = append(unlisted, p.Brief())
		}
	}
	if len(unlisted) == 0 {
		return
	}
	if h.Healthy == h.Total {
		h.Rest = ""
	}
	if h.Colour != "bad" {
		h.Word, h.Colour = "Some clients are not being served", "bad"
	}
	h.Rest = firstNames(unlisted) + ". " + h.Rest
}
