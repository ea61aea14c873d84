package deploy

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
)

// selectAway returns the group's workers among those that are held and not registered. It warns about
// those that could belong to it. The records are the result of findRecords.
func (i *holdTarget) selectAway(g *cmdutil.Globals, away []api.Away, records map[string]api.Worker) (names []string) {
	unknown := map[string][]string{} // by the missing fact
	for _, a := range away {
		hasOtherHold := i.Path != "" && a.Context != i.Path
		if i.group.zone != "" && hasOtherHold {
			continue // it may never have had the application
		}
		record, hasRecord := records[a.Route]
		a.Domain = cmp.Or(a.Domain, record.Domain)
		switch {
		case hasRecord && i.group.balancer != "" && !strings.EqualFold(record.Balancer, i.group.balancer):
		case i.group.zone != "" && a.Zone == "":
			unknown["zone"] = append(unknown["zone"], a.Route)
		case i.group.domain != "" && a.Domain == "" && !hasRecord && !hasOtherHold:
			unknown["domain"] = append(unknown["domain"], a.Route)
		case !i.group.includes(a.Domain, a.Zone):
		case i.group.balancer != "" && !hasRecord:
			unknown["balancer"] = append(unknown["balancer"], a.Route)
		default:
			names = append(names, a.Route)
		}
	}
	for _, fact := range []string{"zone", "domain", "balancer"} {
		if workers := slices.Compact(unknown[fact]); workers != nil {
			g.PrintWarning("not released, because they are not registered and have no known " + fact + ": " + strings.Join(workers, ", ") +
				". Release them by name, or repeat the command when they have registered")
		}
	}
	return names
}

// findRecords returns, by name, how absent workers were registered while they were drained or held. The list of
// workers lacks their balancer, and has their domain for only a few minutes.
func (w workerGroup) findRecords(ctx context.Context, g *cmdutil.Globals, away []api.Away) map[string]api.Worker {
	records := map[string]api.Worker{}
	latestFirst := func(a, b api.Away) int { return b.Hold.Since.Compare(a.Hold.Since) }
	for _, a := range slices.SortedFunc(slices.Values(away), latestFirst) {
		_, hasRecord := records[a.Route]
		needsRecord := w.balancer != "" || (w.domain != "" && a.Domain == "")
		if hasRecord || !needsRecord {
			continue
		}
		for _, past := range workersAt(ctx, g, a.Hold.Since) {
			if _, hasLater := records[past.Route]; !hasLater {
				records[past.Route] = past
			}
		}
	}
	return records
}

// workersAt returns the workers at an earlier time, or nil if the replica's history cannot provide them.
func workersAt(ctx context.Context, g *cmdutil.Globals, t time.Time) []api.Worker {
	list, _, err := api.ListWorkers.Call(ctx, g.Client, api.AtRequest{At: history.Moment{Time: t}.String()})
	if err != nil {
		return nil
	}
	return list.Workers
}
