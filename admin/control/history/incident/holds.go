package incident

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/fsm"
)

// A Hold is a drain or hold that was in effect at the start of the period. Unlike a change, it is listed
// however old it is, because it can have been forgotten.
type Hold struct {
	Route   string    `json:"route,omitempty"` // empty for an application on all workers
	Alias   string    `json:"alias,omitempty"`
	Context string    `json:"context,omitempty"` // empty for a whole worker
	Mode    string    `json:"mode"`              // drain or hold
	By      string    `json:"by"`
	Reason  string    `json:"reason,omitempty"`
	Since   time.Time `json:"since"`
}

// holds returns the holds from before the period, oldest first. If there are too many, those that can concern
// an affected application take precedence.
func (b *builder) holds(affected []Application) (list []Hold, omitted int) {
	list = []Hold{}
	if len(b.states) == 0 {
		return list, 0
	}
	add := func(route fsm.JVMRoute, alias string, path fsm.Path, h fsm.Hold) {
		since := time.UnixMilli(h.Since).UTC()
		if h.Mode != fsm.HoldNone && since.Before(b.From) && b.isSelected(string(route), alias, string(path)) {
			list = append(list, Hold{string(route), alias, string(path), h.Mode.String(), h.By, h.Reason, since})
		}
	}
	state := b.states[0]
	for _, h := range state.AppHolds() {
		add("", h.Alias, h.Path, h.Hold)
	}
	isUnrelated := map[string]int{}
	for _, i := range state.EffectiveIntents() {
		add(i.Route, "", "", i.Hold)
		for _, h := range i.Contexts {
			add(i.Route, h.Alias, h.Path, h.Hold)
		}
		n := state.Node(i.Route)
		if n == nil || !slices.ContainsFunc(affected, func(a Application) bool { return history.HasApplication(n, a.id) }) {
			isUnrelated[string(i.Route)] = 1
		}
	}
	slices.SortStableFunc(list, func(x, y Hold) int { return x.Since.Compare(y.Since) })
	return keepFirst(list, maxHolds, func(x, y Hold) int { return cmp.Compare(isUnrelated[x.Route], isUnrelated[y.Route]) })
}
