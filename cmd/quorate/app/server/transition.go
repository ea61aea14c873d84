package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/cmd/quorate/app/sharedsettings"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// The finalization of an upgrade from 0.8.0 starts the explicit routing. This file collects what that changes. See
// transition.go in package route.

const topicAffected = "affected-requests"

// maxRoutingChanges limits each of the two kinds of changes: those for recent requests, and the possible ones.
const maxRoutingChanges = 20

// affectedRequests is a replica's response to topicAffected.
type affectedRequests struct {
	Observed time.Duration
	Requests []proxy.AffectedRequests
}

func (s *Server) affectedRequests() affectedRequests {
	return affectedRequests{min(s.proxy.Uptime(), proxy.TransitionMemory), s.proxy.AffectedRequests()}
}

// collectRoutingChanges returns what a finalization of the state changes, or nil if that starts no new routing.
func (o operator) collectRoutingChanges(ctx context.Context, now *fsm.State) (*admin.RoutingChanges, error) {
	if now.RoutesExplicitly() {
		return nil, nil
	}
	reports, missing := queryAll[affectedRequests](ctx, o.replica, topicAffected, nil)
	if len(missing) > 0 {
		m := missing[0]
		return nil, &admin.Refused{Detail: fmt.Sprintf("%s did not report its recent requests (%s): try again", m.Replica, m.Error)}
	}
	return mergeRoutingChanges(reports, append(proxy.TableOf(now).PossibleChanges(), openRuleChanges(now)...)), nil
}

// openRuleChanges lists the stored access rules that will not protect after the finalization either. No request changes,
// but these settings can no longer be applied everywhere.
func openRuleChanges(now *fsm.State) (list []route.Change) {
	for _, x := range sharedsettings.OpenRulesAfterUpgrade(now) {
		list = append(list, route.Change{Host: x.DeniedHost, Path: cmp.Or(x.Path, now.Settings().Rules[x.Rule].PathPrefix), ByRule: true,
			Effect: x.Effect + ". Such a rule is refused if its hosts or paths are replaced, or if it is applied to a new cluster",
			Remedy: x.Remedy() + "."})
	}
	return list
}

// mergeRoutingChanges sums the requests of all replicas, and adds the possible changes that none has observed.
func mergeRoutingChanges(reports []affectedRequests, possible []route.Change) *admin.RoutingChanges {
	var all []proxy.AffectedRequests
	observed := proxy.TransitionMemory
	for _, report := range reports {
		observed = min(observed, report.Observed)
		for _, x := range report.Requests {
			isSame := func(known proxy.AffectedRequests) bool {
				return known.Change == x.Change || (x.ByRule && known.Effect == x.Effect)
			}
			if i := slices.IndexFunc(all, isSame); i >= 0 {
				all[i].Requests += x.Requests
			} else {
				all = append(all, x)
			}
		}
	}
	slices.SortFunc(all, func(a, b proxy.AffectedRequests) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Path, b.Path))
	})
	possible = slices.DeleteFunc(possible, func(change route.Change) bool {
		return slices.ContainsFunc(all, func(x proxy.AffectedRequests) bool { return x.Effect == change.Effect })
	})
	out := &admin.RoutingChanges{List: []admin.RoutingChange{}, ObservedSeconds: int64(observed.Seconds())}
	add := func(change route.Change, requests int) {
		out.List = append(out.List, admin.RoutingChange{Host: textfmt.Plain(change.Host), Path: textfmt.Plain(change.Path),
			Effect: change.Effect, Remedy: change.Remedy, Requests: requests})
	}
	for _, x := range all[:min(len(all), maxRoutingChanges)] {
		add(x.Change, x.Requests)
	}
	for _, change := range possible[:min(len(possible), maxRoutingChanges)] {
		add(change, 0)
	}
	out.Omitted = len(all) + len(possible) - len(out.List)
	return out
}
