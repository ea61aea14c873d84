package clusterstatus

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy/route"
)

const maxOpenRuleProblems = 5

// openRuleCostPerSecond is the work per second that the status spends on open rules, which is about 1% of a core.
const openRuleCostPerSecond = 2000

// OpenRules is the result of a search for access rules that do not protect.
type OpenRules struct {
	list        []whatif.OpenRule
	settings    *fsm.Settings
	from, until time.Time // the period in which changes of the workers cause no new search
}

// FindOpenRules returns the previous result, which can be nil, while it is valid, and otherwise a new one. The result of a
// short search is not reused at all.
func FindOpenRules(t *route.Table, now time.Time, previous *OpenRules) *OpenRules {
	settings := t.State().Settings()
	if previous != nil && settings == previous.settings && !now.Before(previous.from) && now.Before(previous.until) {
		return previous
	}
	list, cost := whatif.OpenRules(t)
	return &OpenRules{list, settings, now, now.Add(time.Duration(cost/openRuleCostPerSecond) * time.Second)}
}

// openRuleProblems reports the access rules that never take effect, or that clients can avoid.
func openRuleProblems(a *analysis) (list []api.Problem) {
	if a.OpenRules == nil {
		return nil
	}
	all := a.OpenRules.list
	for _, x := range all[:min(len(all), maxOpenRuleProblems)] {
		list = append(list, api.Problem{Code: problem.AccessRuleOpen, Key: fmt.Sprint(x.Rule, x.Key), Summary: fmt.Sprintf("shared.rules[%d].%s does not protect", x.Rule, x.Key),
			Detail: x.Effect, Remedy: x.MarkdownRemedy() + "."})
	}
	return list
}
