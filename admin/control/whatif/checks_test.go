package whatif

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/golden"
)

// between returns a change of the settings that leads from one state to another.
func between(before, after *fsm.State) *Change {
	return &Change{Kind: Settings, Before: before, after: after}
}

func hazardsBetween(before, after *fsm.State) []finding {
	c := between(before, after)
	return slices.Concat(unprotectedHosts(c), newMismatches(c), leftOutWorkers(c), openedRules(c))
}

func siteHazards(before, after *fsm.State) []finding {
	c := between(before, after)
	return slices.Concat(unprotectedHosts(c), newMismatches(c), leftOutWorkers(c))
}

func TestTableOfChecksIsCurrent(t *testing.T) {
	commands := []string{Settings: "`config apply`", AddWorker: "`workers add`", Withdrawal: "`drain`, `hold`", RolloutStart: "`rollout start`",
		RolloutStep: "`rollout promote`, `resume`, `finish`", SetLive: "`rollout set-live`", RollStart: "`roll`", Finalize: "`upgrade finalize`"}
	table := "| Finding | Refuses | Requires `--force` | Warns |\n|---|---|---|---|\n"
	for _, x := range checks {
		columns := map[verdict][]string{}
		for _, kind := range slices.Sorted(maps.Keys(x.on)) {
			columns[x.on[kind]] = append(columns[x.on[kind]], commands[kind])
		}
		table += "| " + x.what
		for _, v := range []verdict{refuses, needsForce, warns} {
			table += " | " + strings.Join(columns[v], ", ")
		}
		table += " |\n"
	}
	golden.Section(t, "../../../docs/checking-changes.md", "<!-- checks, generated from admin/control/whatif/checks.go -->", table)
}

func TestVerdictDecidesWhatAFindingMeans(t *testing.T) {
	found := func(effects ...string) func(*Change) (list []finding) {
		return func(*Change) (list []finding) {
			for _, effect := range effects {
				list = append(list, hazard("", effect+" is open", "Close "+effect))
			}
			return list
		}
	}
	const a, b = "after this change, a is open. Close a", "after this change, b is open. Close b"
	const override, required = "--force (force=true in the API) applies the change anyway", "this change has the hazards above, so it requires --force"
	one := check{find: found("a"), on: verdicts{Settings: needsForce}}
	two := check{find: found("a", "b"), on: verdicts{Settings: needsForce}}
	refusal := check{find: found("b"), on: verdicts{Settings: refuses}}
	warning := check{find: found("b"), on: verdicts{Settings: warns}}
	all := checks
	defer func() { checks = all }()
	for name, c := range map[string]struct {
		checks []check
		change Change
		hint   string // of the refusal
		want   Assessment
	}{
		"a check of another kind": {checks: []check{{find: found("a"), on: verdicts{AddWorker: refuses}}}},
		"a hazard":                {checks: []check{one}, hint: "Close a. " + override},
		"two hazards":             {checks: []check{two}, hint: "Close a. --dry-run lists further hazards, and " + override},
		"forced":                  {checks: []check{two}, change: Change{Force: true}, want: Assessment{Warnings: []string{a, b}}},
		"a dry run":               {checks: []check{one, warning}, change: Change{DryRun: true}, want: Assessment{[]string{b, a, required}, true}},
		"a forced dry run":        {checks: []check{one}, change: Change{DryRun: true, Force: true}, want: Assessment{Warnings: []string{a}}},
		"a forced refusal":        {checks: []check{one, refusal}, change: Change{DryRun: true, Force: true}, hint: "Close b"},
		"a warning":               {checks: []check{warning}, want: Assessment{Warnings: []string{b}}},
	} {
		checks = c.checks
		c.change.Kind = Settings
		got, err := c.change.Assess()
		if (err != nil) != (c.hint != "") || (err != nil && api.ErrorResponse(err).Hint != c.hint) || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v and the error %#v", name, got, err)
		}
	}
}
