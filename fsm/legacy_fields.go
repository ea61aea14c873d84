package fsm

import (
	"slices"
	"strings"
)

// This file has an effect only up to schema version 8. Apply and the codecs return its texts, so they
// must not change.

// unsupportedFieldBefore9 is unsupportedField for the schema versions before 9.
func (c *Command) unsupportedFieldBefore9(version uint16) string {
	op := c.Op.definition()
	isTooNew := op.isTooNewFor(version)
	switch {
	case isTooNew && op.tooNewPrecedesPage:
		return op.tooNew
	case c.Page != "" && version < 3:
		return "the page of an application is new: " + upgradeAdvice
	case isTooNew:
		return op.tooNew
	case c.marks.isForOneVersion && version < commandMarksSchema:
		return "stopping one version of a context is new: " + upgradeAdvice
	case c.marks != (commandMarks{}) && version < commandMarksSchema:
		return "the origin of a drain or hold is new: " + upgradeAdvice
	case c.Settings != nil:
		return c.Settings.unsupportedField(version)
	case c.Rollout != nil && c.Rollout.Unnamed && version < sitesSchema:
		return "a rollout beside other sites is new: " + upgradeAdvice
	case c.Rollout != nil && c.Rollout.Deadline != 0 && version < versionsSchema:
		return "the deadline of a rollout is new: " + upgradeAdvice
	case c.Rollout != nil && c.Rollout.ReusesWorkers && version < versionsSchema:
		return "a rollout that reuses workers is new: " + upgradeAdvice
	case version < overruleSchema && c.skipsJudgement():
		return "skipping the judgement is new: " + upgradeAdvice
	case version < balancersSchema && c.hasRollBalancer():
		return "the balancer of a rolling deployment is new: " + upgradeAdvice
	case c.Token != nil && c.Token.Balancer != "" && version < deployTokenSchema:
		return "a stored token with the deploy role is new: " + upgradeAdvice
	case c.ACME != nil && acmeRecordFields.unsupportedField(c.ACME, version) != "":
		return "the challenge dns-01 is new: " + upgradeAdvice
	case c.Config != nil && c.Config.Zone != "" && version < zonesSchema:
		return "the zone of a worker is new: " + upgradeAdvice
	case c.Config != nil && c.Config.KeepsBalancer && version < 5:
		return "KeepBalancer is new: " + upgradeAdvice
	case c.Config != nil && c.Config.Fixed && version < 3:
		return "A fixed worker needs this version of quorate on all replicas"
	}
	return ""
}

// hasRollBalancer reports whether c names the balancer of a rolling deployment.
func (c *Command) hasRollBalancer() bool {
	change := rollChangePayload.get(c)
	return change != nil && (change.roll.Balancer != "" || change.roll.ToBalancer != "")
}

// isMisreadIn reports whether a schema version can encode c, but gives it another meaning. Versions
// before 5 ignore the number of workers to keep, and those before 3 take an asterisk in a rule literally.
func (c *Command) isMisreadIn(version uint16) bool {
	keepsWorkers := (c.Op == OpDrain || c.Op == OpHold) && c.keep() > 0
	isPattern := func(r Rule) bool { return strings.HasSuffix(r.PathPrefix, "*") || slices.Contains(r.Hosts, "*") }
	hasPattern := c.Settings != nil && slices.ContainsFunc(c.Settings.Rules, isPattern)
	return (version < 5 && keepsWorkers) || (version < 3 && hasPattern)
}
