package fsm

import (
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
// It returns "" if there is none. A new field needs a case here, unless it is a shared setting.
func (c *Command) unsupportedField(version uint16) string {
	switch op := c.Op.definition(); {
	case c.marks.idle != 0 && version < drainIdleSchema:
		return "the idle time of a drain is new: " + upgradeAdvice
	case c.marks.isByTeam && version < teamHoldSchema:
		return "the team of a hold is new: " + upgradeAdvice
	case c.Config != nil && c.Config.Unlisted && version < UnlistedSchema:
		return "the origin of a static worker is new: " + upgradeAdvice
	case c.Config != nil && c.Config.IsTCP() && version < tcpSchema:
		return "TCP workers are new: " + upgradeAdvice
	case c.Rollout != nil && c.Rollout.ByListedNames && version < explicitSchema:
		return "a rollout that leaves out every listed name is new: " + upgradeAdvice
	case version < 9:
		return c.unsupportedFieldBefore9(version)
	case op.isTooNewFor(version):
		return op.tooNew
	case c.Settings != nil:
		return c.Settings.unsupportedField(version)
	}
	return ""
}

// notRaisedYet is the result of NotYet for a command that needs at most MinSchema.
const notRaisedYet = "the cluster has not yet upgraded its log schema, which it does once all replicas are running and upgraded"

// NotYet returns the reason why c must wait for a later schema version, or "" if c can be encoded in
// that of s, and has its intended effect there.
func (s *State) NotYet(c *Command) string {
	if why := c.unsupportedField(max(s.Schema(), MinSchema)); why != "" {
		return strings.TrimSuffix(why, upgradeAdvice) + finalizeAdvice
	}
	if c.unsupportedField(s.Schema()) != "" || c.isMisreadIn(s.Schema()) {
		return notRaisedYet
	}
	return ""
}
