package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

const (
	maxGridTiles      = 12
	failingErrorRatio = 0.05 // the share of 5xx responses from which the headline reports failures
)

// clientHealth is the top of the overview. It shows whether clients are being served.
type clientHealth struct {
	health
	Tiles []applicationTile // worst first; can be truncated
	More  int               // number of omitted applications
}

// applicationTile is an application in the health grid.
type applicationTile struct {
	*application
	rank         int // 0 is the worst
	State, Class string
}

func newClientHealth(workers []admin.Worker, traffic *admin.TrafficHistory) clientHealth {
	var h clientHealth
	var down []string
	for _, a := range applicationsOn(groupIntoFleets(workers)) {
		tile := applicationTile{a, 2, "Available", "good"}
		if a.Takes == 0 {
			tile = applicationTile{a, 0, "Unavailable", "bad"}
			down = append(down, a.Alias+a.Path)
		} else if a.Takes < a.Total {
			tile = applicationTile{a, 1, "Reduced capacity", "some"}
		}
		h.Tiles = append(h.Tiles, tile)
	}
	slices.SortStableFunc(h.Tiles, func(a, b applicationTile) int { return cmp.Compare(a.rank, b.rank) })
	total := len(h.Tiles)
	h.Tiles, h.More = h.Tiles[:min(total, maxGridTiles)], max(0, total-maxGridTiles)
	var now admin.Rate
	if n := len(traffic.All); n > 0 {
		now = traffic.All[n-1]
	}
	switch {
	case len(down) > 0:
		shown := min(len(down), 3)
		h.health = health{"Outage", "bad", "no worker accepts new sessions for " + joinNames(down[:shown], len(down)-shown) + "."}
	case now.Errors > 0 && now.Errors >= failingErrorRatio*now.Requests:
		h.health = health{"Requests are failing", "bad", fmt.Sprintf("%.0f%% of the latest responses were 5xx errors.", 100*now.Errors/now.Requests)}
	case total == 0:
		h.health = health{"No applications", "some", "no worker has registered an application."}
	default:
		h.health = health{"Serving clients", "good", formatPlural(total, "application is", "applications are") + " available."}
	}
	return h
}

// Reason names the first workers that accept no new sessions for the application, with the causes.
func (t applicationTile) Reason() string {
	var causes []string
	for _, cell := range t.cells {
		if cell.Takes == cell.Total() {
			continue
		}
		for _, w := range cell.Workers {
			if !w.Usable && w.Status != "up" {
				causes = append(causes, w.Route+" is "+w.Status)
			} else if i := slices.IndexFunc(w.Contexts, func(c admin.Context) bool { return c.Path == t.Path && c.Effective != enabled }); i >= 0 {
				causes = append(causes, strings.ToLower(w.Contexts[i].Effective)+" on "+w.Route)
			}
		}
	}
	slices.SortFunc(causes, textfmt.Natural)
	shown := min(len(causes), 2)
	return joinNames(causes[:shown], len(causes)-shown)
}
