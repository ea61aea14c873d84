package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// The advice at the end of the reason why a command needs a later schema version. Apply and the codecs
// use the first, and NotYet replaces it with the second.
const (
	upgradeAdvice  = "upgrade all replicas first"
	finalizeAdvice = "once all replicas are upgraded, run `quorate upgrade finalize`"
)

// unsupportedField describes the first field of e that the entry's schema version cannot represent.
// It returns "" if there is none.
func (e *Entry) unsupportedField() string {
	for i := range e.Commands {
		if why := e.Commands[i].unsupportedField(e.Schema); why != "" {
			return why
		}
	}
	return ""
}

// unsupportedField describes the first field of c that the given schema version cannot represent.
// It returns "" if there is none.
func (c *Command) unsupportedField(version uint16) string {
	switch op := c.Op.definition(); {
	case version < 9:
		return c.unsupportedFieldBefore9(version)
	case op.isTooNewFor(version):
		return op.tooNew
	case c.Settings != nil:
		return c.Settings.unsupportedField(version)
	}
	return ""
}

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

// notRaisedYet is the result of NotYet for a command that needs at most AutomaticSchema.
const notRaisedYet = "the cluster has not yet upgraded its log schema, which it does once all replicas are running and upgraded"

// NotYet returns the reason why c must wait for a later schema version, or "" if c can be encoded in
// that of s, and has its intended effect there.
func (s *State) NotYet(c *Command) string {
	if why := cmp.Or(s.headerPatternNotYet(c.Settings), c.unsupportedField(max(s.Schema(), AutomaticSchema))); why != "" {
		return strings.TrimSuffix(why, upgradeAdvice) + finalizeAdvice
	}
	if c.unsupportedField(s.Schema()) != "" || c.isMisreadIn(s.Schema()) {
		return notRaisedYet
	}
	return ""
}

// isMisreadIn reports whether a schema version can encode c, but gives it another meaning. Versions
// before 5 ignore the number of workers to keep, and those before 3 take an asterisk in a rule literally.
func (c *Command) isMisreadIn(version uint16) bool {
	if c.Op == OpDrain || c.Op == OpHold {
		return version < 5 && c.keep() > 0
	}
	hasAsterisk := func(r Rule) bool { return strings.HasSuffix(r.PathPrefix, "*") || slices.Contains(r.Hosts, "*") }
	return version < 3 && c.Settings != nil && slices.ContainsFunc(c.Settings.Rules, hasAsterisk)
}
