package whatif

import (
	"strings"

	"github.com/quorate/quorate/internal/textfmt"
)

// An Assessment holds the findings about a change that is not refused.
type Assessment struct {
	Warnings   []string
	NeedsForce bool // only for a dry run: the change itself would be refused without --force
}

// Assess runs the checks for the kind of the change. Its error is the refusal.
func (c *Change) Assess() (a Assessment, err error) {
	hazards := c.findings(needsForce)
	if len(hazards) > 0 && !c.Force && !c.DryRun {
		return a, c.refuseWithoutForce(hazards)
	}
	if refusals := c.findings(refuses); len(refusals) > 0 {
		return a, refusals[0]
	}
	for _, x := range append(c.findings(warns), hazards...) {
		a.Warnings = append(a.Warnings, strings.Join(textfmt.NonEmpty(x.Detail, x.Hint), ". "))
	}
	if len(hazards) > 0 && !c.Force {
		a.NeedsForce = true
		a.Warnings = append(a.Warnings, "this change has the hazards above, so it requires --force")
	}
	return a, nil
}

// findings runs the checks that have the given verdict for the change.
func (c *Change) findings(v verdict) (list []finding) {
	for _, x := range checks {
		if x.on[c.Kind] == v {
			list = append(list, x.find(c)...)
		}
	}
	return list
}

func (c *Change) refuseWithoutForce(hazards []finding) error {
	override := "--force (force=true in the API) applies the change anyway"
	if len(hazards) > 1 && c.Kind == Settings { // the other kinds have no dry run
		override = "--dry-run lists further hazards, and " + override
	}
	refusal := *hazards[0]
	refusal.Hint += ". " + override
	return &refusal
}
