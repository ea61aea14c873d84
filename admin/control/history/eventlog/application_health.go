package eventlog

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/textfmt"
)

// unhealthySet holds the latest OUTLIER, EJECTED or FAILING event of each application that is unhealthy
// on a worker.
type unhealthySet map[deployment]api.Event

type deployment struct{ route, context, alias string }

func deploymentOf(e *api.Event) deployment { return deployment{e.Route, e.Context, e.Alias} }

// observeApplications emits an event for each change in the health of an application on a worker.
func (o *observer) observeApplications(v *View, tell func(api.Event)) {
	current := unhealthySet{}
	for _, u := range v.Unhealthy {
		e := api.Event{Op: strings.ToUpper(u.State), Route: string(u.Route), Context: string(u.Context), Alias: u.Alias, Detail: u.Reason, Time: v.At}
		if old := o.unhealthy[deploymentOf(&e)]; old.Op == e.Op {
			e = old
		} else {
			tell(e)
		}
		current[deploymentOf(&e)] = e
	}
	for _, old := range slices.SortedFunc(maps.Values(o.unhealthy), func(a, b api.Event) int {
		return cmp.Or(cmp.Compare(a.Route, b.Route), cmp.Compare(a.Context, b.Context))
	}) {
		if _, still := current[deploymentOf(&old)]; !still && v.Registered(fsm.JVMRoute(old.Route)) { // see observeRemovals
			tell(api.Event{Op: "CLEARED", Route: old.Route, Context: old.Context, Alias: old.Alias,
				Detail: "no longer " + strings.ToLower(old.Op) + " after " + textfmt.Duration(v.At.Sub(old.Time))})
		}
	}
	o.unhealthy = current
}

// observeOverloads emits an event for each application whose overload has started or ended.
func (o *observer) observeOverloads(v *View, tell func(api.Event)) {
	lists := func(list []overload.Usage, u overload.Usage) bool {
		return slices.ContainsFunc(list, func(other overload.Usage) bool { return other.Application == u.Application })
	}
	for _, u := range v.Overloaded {
		if !lists(o.overloaded, u) {
			tell(api.Event{Op: "OVERLOAD", Context: u.Context, Alias: u.Alias, Detail: u.String()})
		}
	}
	for _, u := range o.overloaded {
		if !lists(v.Overloaded, u) {
			tell(api.Event{Op: "RELIEVED", Context: u.Context, Alias: u.Alias, Detail: "after " + textfmt.Duration(v.At.Sub(u.OverloadedSince))})
		}
	}
	o.overloaded = v.Overloaded
}
